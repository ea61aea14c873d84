package proxy

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/route"
)

// Tunnels, gRPC streams and server-sent event streams stay open indefinitely. They therefore do not count towards
// connection or concurrency limits, and a graceful shutdown closes them instead of waiting for them.
// It waits only for the tunnels of TCP listeners.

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

	tunnels tunnel.Group
}

// each calls f for every stream. The stream's request keeps running, so f can read only x.timing.start,
// x.peer.Socket, x.facts.Client, x.trip.tunnel, and the worker and context in x.result.
func (s *streamSet) each(f func(x *exchange)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for x := range s.open {
		f(x)
	}
}

// beginStream registers a stream, and frees its slots for other requests.
func (w *roundTrip) beginStream() {
	x := w.x
	w.streaming, x.result.streamed = true, true
	x.running.await(awaitsStream)
	w.addStreams(1)
	if w.c != nil {
		w.u.pool.Detach(w.c)
	}
	x.slots.release()
	if w.tunnel != nil {
		w.tunnelCount().Add(1)
	}
	s := &x.p.streams
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[x] = struct{}{}
}

// tunnelCount returns the counter of the open tunnels of the same kind as w.tunnel.
func (w *roundTrip) tunnelCount() *atomic.Int64 {
	if w.tunnel.TCP {
		return &w.x.p.stats.tcpTunnels
	}
	return &w.x.p.stats.upgraded
}

func (w *roundTrip) addStreams(n int32) {
	w.u.node.AddStreams(int64(n))
	if x := w.x; !x.grpc && !x.attempt.decision.Exempt { // a silent call may be hung
		w.applicationStats().meter.AddStreams(n)
	}
}

// dropRouting keeps a stream from retaining an old routing table and its rules. It does nothing until the
// client has the response headers, because a retry or an error page needs the rules.
func (w *roundTrip) dropRouting() {
	x := w.x
	if x.response.hasSentHeaders() || w.tunnel != nil {
		x.attempt.decision.DropTable()
		x.matched.Count()
		x.unlogged = x.hidesSuccess()
		x.matched = route.Matched{}
	}
}

// endStream undoes beginStream. Call it before the worker's connection is released.
func (w *roundTrip) endStream() {
	if !w.streaming {
		return
	}
	x := w.x
	w.streaming = false
	w.addStreams(-1)
	s := &x.p.streams
	s.mu.Lock()
	delete(s.open, x)
	s.mu.Unlock()
	if w.tunnel != nil {
		w.tunnelCount().Add(-1)
		w.tunnel.Release()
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
		case x.trip.tunnel != nil:
			x.trip.tunnel.GoAway()
		default:
			x.spot.Wake() // the request then calls eventStreamMustClose or callMustClose
		}
	})
}

// abortTunnels aborts every open tunnel.
func (p *Proxy) abortTunnels() {
	p.streams.each(func(x *exchange) {
		if x.trip.tunnel != nil {
			x.trip.tunnel.Shutdown()
		}
	})
}

// abortTCPTunnels aborts the tunnels of TCP listeners.
func (p *Proxy) abortTCPTunnels() {
	p.streams.each(func(x *exchange) {
		if x.trip.tunnel != nil && x.trip.tunnel.TCP {
			x.trip.tunnel.Shutdown()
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
func (w *roundTrip) eventStreamMustClose() bool {
	x := w.x
	return w.streaming && x.req.method == "GET" && x.p.streamMustClose(x)
}
