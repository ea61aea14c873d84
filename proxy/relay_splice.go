package proxy

import (
	"errors"
	"os"
	"time"

	"github.com/quorate/quorate/proxy/wire"
)

// Long bodies are moved with splice(2) if both connections are plain TCP, in pieces of at most
// maxSplice so that deadlines advance with the transfer. All other bodies are copied.
const (
	minSplice = 32 << 10
	maxSplice = 1 << 20
)

// canSplice reports whether the response body passes unchanged between two plain TCP connections.
func (w *roundTrip) canSplice() bool {
	return w.x.downstream.spliceConn() != nil && w.c.TLS() == nil && !w.x.response.compression.Active()
}

// openPipe returns a pipe for the next n bytes of the response body, or nil if they should be copied.
// After a pause, the data must go through read, which restarts the response timeout.
func (w *roundTrip) openPipe(n int64) *wire.Pipe {
	if n < minSplice || w.quiet || !w.canSplice() {
		return nil
	}
	return wire.OpenPipe(w.c.Conn, w.x.downstream.spliceConn())
}

// fillPipe adds up to n body bytes to pipe if they have already arrived, and returns their number.
func (w *roundTrip) fillPipe(pipe *wire.Pipe, n int64) int {
	added := pipe.TryFill(n)
	w.left -= int64(added)
	w.x.result.sent += int64(added)
	return added
}

// drainPipe sends any buffered output to the client, followed by the contents of pipe.
func (x *exchange) drainPipe(pipe *wire.Pipe) error {
	x.client.moreFollows = pipe.Len() > 0 && len(x.out) > 0
	if err := x.downstream.WriteBody(nil, true); err != nil {
		return err
	}
	return pipe.Drain()
}

// writeAndSplice sends the start of a body with a known length. If at least minSplice bytes remain, it
// also splices the data that has already arrived.
func (w *roundTrip) writeAndSplice(start []byte) error {
	x, pipe := w.x, w.openPipe(w.left)
	if pipe == nil {
		return x.response.write(start, w.left > 0)
	}
	defer pipe.Close()
	x.client.moreFollows = w.fillPipe(pipe, w.left) > 0
	if err := x.response.write(start, false); err != nil {
		return err
	}
	return x.drainPipe(pipe)
}

// spliceResponse moves up to n body bytes with splice(2). ok is false if the connections do not
// support that. On an error, it has already aborted the response.
func (p *Proxy) spliceResponse(x *exchange, w *roundTrip, n int64) (moved int64, ok bool, err error) {
	if !w.canSplice() {
		return 0, false, nil
	}
	to, since := x.downstream.spliceConn(), time.Now()
	for moved < n {
		x.setUpstreamDeadline(w.c, time.Now(), since.Add(w.timeout))
		k, ok, fromClient, err := w.c.Splice(to, n-moved)
		if !ok {
			return moved, moved > 0, nil
		}
		moved += k
		x.result.sent += k
		if k > 0 {
			since = time.Now()
		}
		switch {
		case err == nil && k == 0:
			x.response.abort("worker", errTruncated)
			return moved, true, errTruncated
		case err == nil && x.timing.expired(time.Now()):
			x.response.abort(closerOf(errRequestTimeout), errRequestTimeout)
			return moved, true, errRequestTimeout
		case err == nil:
		case fromClient:
			x.response.abort("client", err)
			return moved, true, err
		case !errors.Is(err, os.ErrDeadlineExceeded):
			x.response.abort("worker", err)
			return moved, true, err
		default:
			if err := w.checkBodyProgress(since); err != nil {
				x.response.abort(closerOf(err), err)
				return moved, true, err
			}
			if time.Since(since) >= minPollInterval { // let read park the request
				w.since, w.quiet = since, true
				return moved, true, nil
			}
		}
	}
	return moved, true, nil
}
