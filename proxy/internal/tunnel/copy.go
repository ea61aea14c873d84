package tunnel

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/wire"
)

const (
	bufferSize           = 16 << 10
	minSplice, maxSplice = 32 << 10, 1 << 20 // the bounds of one call of splice(2)
	minSplicedMessage    = 4 << 10           // copying is cheaper for shorter ones
)

// A direction checks within these bounds whether data is still flowing.
const minPollInterval, maxPollInterval = 250 * time.Millisecond, 500 * time.Millisecond

var errParking = errors.New("the direction is parked until more data arrives")

// A direction copies one direction of a tunnel. It is parked while no data is flowing.
type direction struct {
	buf              *[bufferSize]byte // nil unless it holds data
	t                *Tunnel
	from, to         End
	sender, receiver string        // the parties at those ends, as the access log names them
	frames           *frameScanner // nil except for the direction from a WebSocket worker to its client
	moved            int64
	spot             parking.Spot
	active           sync.Mutex // held by run, so that the opposite direction can wait for the result of a write
	isComplete       bool       // all data has been forwarded, and then EOF
	quiet            bool       // messages are rare, so the direction is parked after each one
	nextErr          error      // the result of the next read, if that has been made in advance
	lastRead         time.Time  // when the last such message arrived
}

// Run implements goroutines.Job.
func (d *direction) Run() {
	t := d.t
	err := d.run()
	if err == errParking {
		d.park()
		return
	}
	d.spot.LeaveForGood()
	d.end(err)
	if t.copying.Add(-1) == 0 {
		t.Request.WakeHere()
	}
}

// run calls copy, and records whether the receiver of a TCP connection accepts no more data.
func (d *direction) run() error {
	d.active.Lock()
	defer d.active.Unlock()
	err := d.copy()
	why, isAttributed := err.(*tunnelError)
	if isAttributed && d.t.TCP && oserr.Is(why.err, syscall.EPIPE, syscall.ECONNRESET) {
		d.t.failedWrite.Store(why)
	}
	return err
}

func (d *direction) opposite() *direction {
	if d == &d.t.toWorker {
		return &d.t.toClient
	}
	return &d.t.toWorker
}

// isActive reports whether a call of run is in progress.
func (d *direction) isActive() bool {
	isFree := d.active.TryLock()
	if isFree {
		d.active.Unlock()
	}
	return !isFree
}

// isEOFCertain reports whether the EOF that d has read is known to be a FIN. The kernel reports a reset only once,
// so a read also finds EOF if a write of the opposite direction has got that report.
func (d *direction) isEOFCertain() bool {
	return !d.t.TCP || (!d.opposite().isActive() && d.t.failedWrite.Load() == nil)
}

// hiddenReset returns the error of a write that has got the sender's reset, or nil. If the sender's connection is
// broken, it waits for the opposite direction, which then either fails to write or is parked.
func (d *direction) hiddenReset() *tunnelError {
	if d.isEOFCertain() {
		return nil
	}
	other := d.opposite()
	from, isConn := d.from.(*wire.Conn)
	if isConn && from.Broken() {
		other.active.Lock()
		defer other.active.Unlock()
	}
	why := d.t.failedWrite.Load()
	if why == nil || !oserr.Is(why.err, syscall.ECONNRESET) {
		return nil
	}
	return why
}

// end handles the result of run. It propagates EOF as a half-close, and aborts the tunnel after an error.
func (d *direction) end(err error) {
	t := d.t
	why, isAttributed := err.(*tunnelError)
	// Many clients of other protocols than HTTP close TLS connections without close_notify.
	isEOF := err == io.EOF || (t.TCP && err == io.ErrUnexpectedEOF)
	if isAttributed {
		t.firstToEnd.CompareAndSwap(nil, &why.by)
	} else {
		t.firstToEnd.CompareAndSwap(nil, &d.sender)
	}
	switch {
	case isAttributed && why == t.failedWrite.Load():
		// A server that rejects a client often explains that, and closes without reading the rest. The other
		// direction still forwards that explanation.
		t.halfClose()
	case isAttributed:
		t.abort(why)
	case !isEOF:
		t.abort(&tunnelError{d.sender, err})
	default:
		d.forwardEOF()
	}
}

// start parks a quiet direction without a first read, unless crypto/tls may have buffered its data.
func (d *direction) start() {
	from, isConn := d.from.(*wire.Conn)
	if d.quiet && isConn && from.TLS() == nil {
		d.park()
	} else {
		d.t.group.Goroutines.Serve(d)
	}
}

func (d *direction) park() {
	d.t.group.Parking.Park(&d.spot, d, parking.Wait{Input: d.from, Until: d.t.idleDeadline()})
}

func (d *direction) forwardEOF() {
	reset := d.hiddenReset()
	if reset != nil {
		d.t.abort(reset)
		return
	}
	d.isComplete = true
	isFirst := d.t.halfClose()
	if d.t.TCP && !isFirst && d.t.failedWrite.Load() == nil {
		return // the connections are about to be closed
	}
	err := d.to.CloseWrite()
	if isFirst && err != nil { // after both EOFs, nothing is left to abort
		d.t.abort(&tunnelError{d.receiver, err})
	}
}

// copy moves data until it pauses, in which case the result is errParking, or until EOF or an error.
// An error that is not a *tunnelError comes from the sender.
func (d *direction) copy() (err error) {
	t := d.t
	defer func() {
		if e := recover(); e != nil {
			panics.Report(t.group.Log, panics.Proxy, e, "request", t.requestID)
			err = errPanicked
		}
	}()
	movedBefore := d.startInterval()
	for {
		if t.isAborted() {
			return errShutdown
		}
		if d.frames != nil && t.GoingAway() {
			if !t.sendClose() {
				return errShutdown
			}
		}
		n, err := d.read()
		switch {
		case n > 0:
			if err := d.forward(n); err != nil {
				return err
			}
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case t.idleTimedOut() && t.TCP:
			return errIdleTCP
		case t.idleTimedOut():
			return errIdle
		case d.quiet:
			return errParking
		default:
			d.quiet = d.moved == movedBefore
			movedBefore = d.startInterval()
		}
	}
}

// startInterval sets the read deadline at which copy next checks whether data is still flowing, and
// returns the bytes moved so far. A deadline for each message would cost more.
func (d *direction) startInterval() int64 {
	if !d.quiet {
		d.from.SetReadDeadline(parking.Earliest(time.Now().Add(maxPollInterval), d.t.idleDeadline()))
	}
	return d.moved
}

// read returns the length of the data in the buffer that still has to be forwarded.
func (d *direction) read() (int, error) {
	if err := d.nextErr; err != nil {
		d.nextErr = nil
		return 0, err
	}
	if !d.quiet {
		return d.from.ReadEach(d)
	}
	n, err := d.from.TryRead(d.Take())
	if n == 0 {
		d.Give()
		return 0, err
	}
	now := time.Now()
	d.quiet, d.lastRead = now.Sub(d.lastRead) >= minPollInterval, now
	d.startInterval()
	if d.quiet && d.t.TCP && n < bufferSize {
		var more int
		more, d.nextErr = d.from.TryRead(d.buf[n:]) // lets the last data and the FIN share a packet
		n += more
	}
	return n, nil
}

// Consume implements wire.Consumer. It is the fast path of forward, for data that can be written
// without blocking.
func (d *direction) Consume(b []byte) int {
	t := d.t
	if len(b) == bufferSize || t.GoingAway() || t.isAborted() {
		return 0
	}
	d.t.recordActivity()
	n := d.to.TryWrite(b)
	if d.frames != nil {
		d.frames.scan(b[:n], false)
	}
	d.moved += int64(n)
	return n
}

// forward writes the first n bytes of the buffer, and releases the buffer.
func (d *direction) forward(n int) (err error) {
	d.t.recordActivity()
	full := n == bufferSize
	if d.frames != nil {
		n = d.frames.scan(d.buf[:n], d.t.GoingAway())
	}
	d.moved += int64(n)
	if to, isConn := d.to.(*wire.Conn); isConn && d.nextErr == io.EOF && d.isEOFCertain() {
		_, err = to.WriteMore(d.buf[:n])
	} else if n > 0 {
		_, err = d.to.Write(d.buf[:n])
	}
	d.Give()
	switch {
	case err != nil:
		return &tunnelError{d.receiver, err}
	case full: // a full buffer suggests a bulk transfer that is worth splicing
		return d.splice()
	}
	return nil
}

// splice moves data with splice(2). It returns nil if the caller should resume copying, because
// splicing is unsupported, or the data has paused or become small. For a WebSocket it moves only the current frame's
// payload, because the scanner must see every frame header.
func (d *direction) splice() error {
	in, isConn := d.from.(*wire.Conn)
	out, areConns := d.to.(*wire.Conn)
	if !isConn || !areConns {
		return nil
	}
	for {
		limit := int64(maxSplice)
		if d.frames != nil {
			limit = int64(min(d.frames.payload, maxSplice))
		}
		if limit < minSplice {
			return nil
		}
		in.Arm(time.Now(), minPollInterval, maxPollInterval)
		pipe, err := wire.AwaitPipe(in, out, limit)
		if pipe == nil && (err == nil || errors.Is(err, os.ErrDeadlineExceeded)) {
			return nil
		}
		if err != nil {
			return err
		}
		n := pipe.Len()
		d.t.recordActivity()
		err = pipe.Drain()
		d.moved += int64(n - pipe.Len())
		pipe.Close()
		if d.frames != nil {
			d.frames.payload -= uint64(n)
		}
		switch {
		case err != nil:
			return &tunnelError{d.receiver, err}
		case n < minSplicedMessage:
			return nil
		}
	}
}

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// Take and Give implement wire.Buffers.
func (d *direction) Take() []byte {
	if d.buf == nil {
		d.buf = buffers.Get().(*[bufferSize]byte)
	}
	return d.buf[:]
}

func (d *direction) Give() {
	if d.buf != nil {
		buffers.Put(d.buf)
		d.buf = nil
	}
}
