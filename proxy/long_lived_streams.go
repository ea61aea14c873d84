package proxy

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// Tunnels and server-sent event streams stay open indefinitely. They therefore do not count towards a
// worker's connection limit, and a graceful shutdown closes them instead of waiting for them.

const (
	// tunnelGrace is how long a tunnel stays open after goAway. A WebSocket has this long to reach a frame
	// boundary; other protocols cannot be notified, and have this long to finish their work.
	tunnelGrace = 4 * time.Second
	// closeHandshakeTimeout is how long a WebSocket stays open after its client was sent a Close frame.
	closeHandshakeTimeout = time.Second
)

var errStreamClosed = errors.New("event stream closed for a graceful shutdown")

// isEventStream reports whether the response r, parsed from b, has the media type text/event-stream.
func isEventStream(r *http1.Response, b []byte) bool {
	for i := range r.Fields {
		if f := &r.Fields[i]; f.ID == http1.ContentType {
			mediaType, _, _ := strings.Cut(bytesconv.UnsafeString(f.Value.Of(b)), ";")
			return strings.EqualFold(strings.TrimSpace(mediaType), "text/event-stream")
		}
	}
	return false
}

// A streamSet holds the requests whose response is a tunnel or an event stream.
type streamSet struct {
	mu   sync.Mutex
	open map[*exchange]struct{}

	cutoff atomic.Int64 // streams that started before this time must close; nanoseconds since Proxy.started

	checkMu sync.Mutex // acquired after mu
	toCheck []*tunnel  // tunnels that checkTunnels has not seen yet

	checking []*tunnel // used only by checkTunnels
}

// each calls f for every stream. The stream's request keeps running, so f can read only x.timing.start,
// x.peer.Socket and x.tunnel.
func (s *streamSet) each(f func(x *exchange)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for x := range s.open {
		f(x)
	}
}

// beginStream registers a stream, and frees the pool slot of the worker's connection for other
// requests.
func (x *exchange) beginStream() {
	x.streaming = true
	x.upstream.node.AddStreams(1)
	x.upstream.pool.Detach(x.upstreamConn)
	if x.tunnel != nil {
		x.p.stats.upgraded.Add(1)
	}
	s := &x.p.streams
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[x] = struct{}{}
}

// endStream undoes beginStream. Call it before the worker's connection is released.
func (x *exchange) endStream() {
	if !x.streaming {
		return
	}
	x.streaming = false
	x.upstream.node.AddStreams(-1)
	s := &x.p.streams
	s.mu.Lock()
	delete(s.open, x)
	s.mu.Unlock()
	if x.tunnel != nil {
		x.p.stats.upgraded.Add(-1)
		x.tunnel.mu.Lock()
		defer x.tunnel.mu.Unlock()
		x.tunnel.ended = true
	}
}

// closeStreams closes the tunnels and event streams whose requests started before cutoff, which is
// measured from the Proxy's creation (p.started).
func (p *Proxy) closeStreams(cutoff time.Duration) {
	p.streams.cutoff.Store(int64(cutoff))
	p.closeDueStreams()
}

func (p *Proxy) closeDueStreams() {
	p.streams.each(func(x *exchange) {
		switch {
		case !p.streamMustClose(x):
		case x.tunnel != nil:
			x.tunnel.goAway()
		default:
			x.spot.Wake() // the request then calls eventStreamMustClose
		}
	})
}

// abortTunnels aborts every open tunnel.
func (p *Proxy) abortTunnels() {
	p.streams.each(func(x *exchange) {
		if x.tunnel != nil {
			x.tunnel.abort(errTunnelShutdown)
		}
	})
}

func (p *Proxy) streamMustClose(x *exchange) bool {
	drain, _ := p.shutdown.addresses.get(x.peer.Socket)
	return int64(x.timing.start.Sub(p.started)) < p.streams.cutoff.Load() || x.timing.start.Before(drain.streamsBefore)
}

// eventStreamMustClose reports whether the response is an event stream that a shutdown has to close. That
// applies only to GET: an EventSource discards an incomplete event and reconnects, whereas a stream in
// response to a POST is a finite result that the client cannot resume.
func (x *exchange) eventStreamMustClose() bool {
	return x.streaming && x.req.method == "GET" && x.p.streamMustClose(x)
}

// goAway starts closing the tunnel. Any goroutine can call it.
func (t *tunnel) goAway() {
	if !t.deadline.CompareAndSwap(0, int64(time.Since(t.p.started)+tunnelGrace)) {
		return
	}
	t.scheduleChecks()
	if t.frames != nil {
		t.worker.Wake() // wake the direction that reads from the worker, so that it calls sendClose
	}
}

func (t *tunnel) goingAway() bool { return t.deadline.Load() != 0 }

func (t *tunnel) isOverdue() bool {
	return t.goingAway() && int64(time.Since(t.p.started)) >= t.deadline.Load()
}

// sendClose sends the client a Close frame if the worker's output is at a frame boundary. The client's
// Close frame in reply is forwarded, so the worker also sees a normal closing handshake. The direction
// that reads from the worker calls it before each read after goAway. It returns false if the tunnel is broken.
func (t *tunnel) sendClose() bool {
	// Resume undoes the Wake from goAway. It would also undo a concurrent abort, so check for an
	// abort afterwards.
	t.worker.Resume()
	if t.isAborted() {
		return false
	}
	if !t.frames.atBoundary() || t.frames.closed {
		return true
	}
	t.frames.closed = true
	_, err := t.client.Write(goingAwayFrame)
	t.deadline.Store(int64(time.Since(t.p.started) + closeHandshakeTimeout))
	return err == nil
}
