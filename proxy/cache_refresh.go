package proxy

import (
	"time"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/wire"
)

// A refresh is the downstream of a request that only the cache needs, for stale-while-revalidate. It behaves like a
// client that discards the response, and leaves after maxRefreshTime.
type refresh struct {
	x    *exchange
	peer forwarded.Peer
	name string // of the original request's protocol
}

const maxRefreshTime = time.Minute

// beginRefresh sends a copy of the request in the background.
func (x *exchange) beginRefresh() {
	p := x.p
	copied := p.getExchange()
	r := &refresh{x: copied, peer: *x.peer, name: x.downstream.protocol()}
	copied.downstream, copied.peer = r, &r.peer
	copied.tuning, copied.l = x.tuning, x.l
	if x.req.headerLen > len(copied.req.buf) {
		copied.req.grow(x.req.headerLen)
	}
	copied.req.buffered = copy(copied.req.buf, x.req.buf[:x.req.headerLen])
	copied.req.headerLen, _ = copied.req.Parse(copied.req.buf[:copied.req.buffered], http1.Limits{}) // it has been parsed before
	shard := x.shard
	p.stats.counts.Add(shard, countInFlight, 1) // a shutdown must wait for the goroutine, even before it has begun
	go func() {
		defer p.stats.counts.Add(shard, countInFlight, -1)
		copied.serve()
		r.afterResume()
	}()
}

func (x *exchange) isRefresh() bool {
	_, isRefresh := x.downstream.(*refresh)
	return isRefresh
}

func (r *refresh) afterResume() {
	x := r.x
	if x.isParking() {
		x.park()
		return
	}
	x.p.putExchange(x)
}

func (r *refresh) disconnected() bool {
	return time.Since(r.x.timing.start) >= maxRefreshTime || r.x.p.shutdown.stopping.Load()
}

func (r *refresh) WriteBody([]byte, bool) error {
	if r.disconnected() {
		return errClientGone
	}
	return nil
}

// WriteHeaders empties x.out, which has held the request.
func (r *refresh) WriteHeaders(*http1.Response, []byte, int64, bool) error {
	r.x.out = r.x.out[:0]
	return nil
}

func (r *refresh) protocol() string                                 { return r.name }
func (r *refresh) multiplexed() bool                                { return false }
func (r *refresh) bufferedBody() (int, bool)                        { return 0, false }
func (r *refresh) readBody([]byte) (int, error)                     { return 0, errClientGone }
func (r *refresh) interrupt()                                       {}
func (r *refresh) resume()                                          {}
func (r *refresh) source() parking.Source                           { return nil }
func (r *refresh) writeContinue() error                             { return nil }
func (r *refresh) writeInformational(*http1.Response, []byte) error { return nil }
func (r *refresh) withdraw() bool                                   { return false }
func (r *refresh) end(*http1.Chunked) error                         { return nil }
func (r *refresh) abort()                                           {}
func (r *refresh) spliceConn() *wire.Conn                           { return nil }

func (r *refresh) switchProtocols(*http1.Response, []byte) (tunnel.End, wire.Socket) {
	panic("a refresh has requested no upgrade")
}
