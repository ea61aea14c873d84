package proxy

import "github.com/quorate/quorate/proxy/wire"

// Long bodies are moved with splice(2) if both connections are plain TCP, in pieces of at most
// maxSplice so that deadlines advance with the transfer. All other bodies are copied.
const (
	minSplice = 32 << 10
	maxSplice = 1 << 20
)

// canSplice reports whether the response body passes unchanged between two plain TCP connections.
func (w *roundTrip) canSplice() bool {
	return w.x.response.directConn() != nil && w.c.TLS() == nil
}

// openPipe returns a pipe for the next n bytes of the response body, or nil if they should be copied.
// After a pause, the data must go through read, which restarts the response timeout.
func (w *roundTrip) openPipe(n int64) *wire.Pipe {
	if n < minSplice || w.quiet || !w.canSplice() {
		return nil
	}
	return wire.OpenPipe(w.c.Conn, w.x.response.directConn())
}

// fillPipe adds up to n body bytes to pipe if they have already arrived, and returns their number.
func (w *roundTrip) fillPipe(pipe *wire.Pipe, n int64) int {
	added := pipe.TryFill(n)
	w.left -= int64(added)
	w.x.result.sent += int64(added)
	return added
}

// drainPipe sends any buffered output to the client, followed by the contents of pipe.
func (w *roundTrip) drainPipe(pipe *wire.Pipe) error {
	x := w.x
	defer x.noteIfStalled(x.p.seconds.Load())
	if err := x.response.flushOutput(pipe.Len() > 0); err != nil {
		return err
	}
	return pipe.Drain()
}
