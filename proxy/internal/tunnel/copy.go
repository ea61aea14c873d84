package tunnel

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/panics"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/wire"
)

const (
	bufferSize           = 16 << 10
	minSplice, maxSplice = 32 << 10, 1 << 20 // the bounds of one call of splice(2)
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
	isComplete       bool      // all data has been forwarded, and then EOF
	quiet            bool      // messages are rare, so the direction is parked after each one
	lastRead         time.Time // when the last such message arrived
}

// Run implements goroutines.Job. It propagates EOF as a half-close, and aborts the tunnel on any
// error.
func (d *direction) Run() {
	t := d.t
	err := d.copy()
	if err == errParking {
		t.group.Parking.Park(&d.spot, d, parking.Wait{Input: d.from, Until: t.idleDeadline()})
		return
	}
	d.spot.Leave()
	// Many clients of other protocols close TLS connections without close_notify.
	isEOF := err == io.EOF || (t.TCP && err == io.ErrUnexpectedEOF)
	if why, ok := err.(*tunnelError); ok {
		t.abort(why)
	} else if isEOF {
		d.forwardEOF()
	} else {
		t.abort(&tunnelError{d.sender, err})
	}
	if t.copying.Add(-1) == 0 {
		t.Request.Wake()
	}
}

func (d *direction) forwardEOF() {
	d.isComplete = true
	isFirst := d.t.halfClose()
	err := d.to.CloseWrite()
	if isFirst && err != nil { // after both EOFs, nothing is left to abort
		d.t.abort(&tunnelError{d.receiver, err})
	}
}

// recordActivity is called before data is forwarded.
func (d *direction) recordActivity() {
	t := d.t
	if isFromClient := d == &t.toWorker; t.TCP && t.clientSpokeLast.Load() != isFromClient {
		t.clientSpokeLast.Store(isFromClient)
	}
	t.recordActivity()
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
	return n, nil
}

// Consume implements wire.Consumer. It is the fast path of forward, for data that can be written
// without blocking.
func (d *direction) Consume(b []byte) int {
	t := d.t
	if len(b) == bufferSize || t.GoingAway() || t.isAborted() {
		return 0
	}
	d.recordActivity()
	n := d.to.TryWrite(b)
	if d.frames != nil {
		d.frames.scan(b[:n], false)
	}
	d.moved += int64(n)
	return n
}

// forward writes the first n bytes of the buffer, and releases the buffer.
func (d *direction) forward(n int) (err error) {
	d.recordActivity()
	full := n == bufferSize
	if d.frames != nil {
		n = d.frames.scan(d.buf[:n], d.t.GoingAway())
	}
	d.moved += int64(n)
	if n > 0 {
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
// splicing is unsupported or the data has paused. For a WebSocket it moves only the current frame's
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
		n, ok, lost, err := in.Splice(out, limit)
		d.moved += n
		if d.frames != nil {
			d.frames.payload -= uint64(n)
		}
		if n > 0 {
			d.recordActivity()
		}
		switch {
		case lost: // the bytes in the pipe could not be written, so the stream cannot continue
			return &tunnelError{d.receiver, err}
		case d.t.isAborted():
			return d.t.aborted.Load()
		case !ok || errors.Is(err, os.ErrDeadlineExceeded):
			return nil // release the pipe for other connections
		case err != nil:
			return err
		case n < limit:
			return io.EOF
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
