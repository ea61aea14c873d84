package proxy

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/internal/base/panics"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/wire"
)

// A tunnelDirection copies one direction of a tunnel. It has a goroutine and a buffer only while data
// is flowing, and is parked otherwise.
type tunnelDirection struct {
	pooledBuffer
	t                *tunnel
	from, to         tunnelEnd
	sender, receiver string        // the parties at those ends, as the access log names them
	frames           *frameScanner // nil except for the direction from a WebSocket worker to its client
	moved            int64
	spot             parking.Spot
	quiet            bool      // messages are rare, so the direction is parked after each one
	lastRead         time.Time // when the last such message arrived
}

// Run implements goroutines.Job. It propagates EOF as a half-close, and aborts the tunnel on any
// error.
func (d *tunnelDirection) Run() {
	t := d.t
	err := d.copy()
	if err == errParking {
		t.p.parking.Park(&d.spot, d, parking.Wait{Input: d.from, Until: t.idleDeadline()})
		return
	}
	d.spot.Leave()
	if why, ok := err.(*tunnelError); ok {
		t.abort(why)
	} else if err != io.EOF {
		t.abort(&tunnelError{d.sender, err})
	} else if first, err := t.halfClose(), d.to.CloseWrite(); first && err != nil { // after both EOFs, nothing is left to abort
		t.abort(&tunnelError{d.receiver, err})
	}
	if t.copying.Add(-1) == 0 {
		t.request.Wake()
	}
}

// copy moves data until it pauses, in which case the result is errParking, or until EOF or an error.
// An error that is not a *tunnelError comes from the sender.
func (d *tunnelDirection) copy() (err error) {
	t := d.t
	defer func() {
		if e := recover(); e != nil {
			panics.Report(t.p.log, panics.Proxy, e, "request", t.requestID)
			err = errTunnelPanicked
		}
	}()
	movedBefore := d.startInterval()
	for {
		if t.isAborted() || d.frames != nil && t.goingAway() && !t.sendClose() {
			return errTunnelShutdown
		}
		n, err := d.read()
		switch {
		case n > 0:
			if err := d.forward(n); err != nil {
				return err
			}
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case t.idleTimedOut():
			return errTunnelIdle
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
func (d *tunnelDirection) startInterval() int64 {
	if !d.quiet {
		d.from.SetReadDeadline(parking.Earliest(time.Now().Add(maxPollInterval), d.t.idleDeadline()))
	}
	return d.moved
}

// read returns the length of the data in the buffer that still has to be forwarded.
func (d *tunnelDirection) read() (int, error) {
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
func (d *tunnelDirection) Consume(b []byte) int {
	t := d.t
	if len(b) == bufferSize || t.goingAway() || t.isAborted() {
		return 0
	}
	t.recordActivity()
	n := d.to.TryWrite(b)
	if d.frames != nil {
		d.frames.scan(b[:n], false)
	}
	d.moved += int64(n)
	return n
}

// forward writes the first n bytes of the buffer, and releases the buffer.
func (d *tunnelDirection) forward(n int) (err error) {
	d.t.recordActivity()
	full := n == bufferSize
	if d.frames != nil {
		n = d.frames.scan(d.buf.up[:n], d.t.goingAway())
	}
	d.moved += int64(n)
	if n > 0 {
		_, err = d.to.Write(d.buf.up[:n])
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
func (d *tunnelDirection) splice() error {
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
			d.t.recordActivity()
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

// A pooledBuffer implements wire.Buffers. It holds a buffer only while there is data in it.
type pooledBuffer struct{ buf *ioBuffers }

func (l *pooledBuffer) Take() []byte {
	if l.buf == nil {
		l.buf = ioBufferPool.Get().(*ioBuffers)
	}
	return l.buf.up
}

func (l *pooledBuffer) Give() {
	if l.buf != nil {
		ioBufferPool.Put(l.buf)
		l.buf = nil
	}
}
