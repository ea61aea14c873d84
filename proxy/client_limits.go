package proxy

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/internal/ratelimit"
	"github.com/quorate/quorate/proxy/route"
)

// clientLimits holds the state of the limits that apply to each client.
type clientLimits struct {
	// Clients can invent any number of header values, so those have a table of their own.
	byAddress, byHeader ratelimit.Table
	connections         ratelimit.Connections
	slowUploads         atomic.Int64 // request bodies that are exempt from the minimum rate
}

// refuseByRateLimit responds with 429 to a request that exceeds its rate limit, and reports whether
// it did.
func (p *Proxy) refuseByRateLimit(x *exchange) bool {
	l := x.matched.RateLimit()
	if l == nil {
		return false
	}
	wait := p.takeToken(x, l)
	if wait == 0 {
		return false
	}
	p.stats.countLocalResponse(localRateLimit)
	x.reportRestriction(restrictRate, l.Rule)
	x.result.cause = l.Exceeded
	x.body.init()
	x.writeLocalResponse(429, "Too many requests.", false, "Retry-After: "+strconv.Itoa(int((wait+time.Second-1)/time.Second)))
	return true
}

// takeToken counts the request against l. It returns 0, or how long the client must wait.
func (p *Proxy) takeToken(x *exchange, l *route.RateLimit) (wait time.Duration) {
	now, counted := x.timing.start.Sub(p.started), false
	for i := 0; l.Header != "" && i < len(x.req.Fields); i++ {
		// Count every line of a repeated header, because the worker can use any of them.
		f := &x.req.Fields[i]
		if f.Value.Len() > 0 && !f.Listed && strings.EqualFold(x.req.text(f.Name), l.Header) {
			if wait, counted = p.limits.byHeader.Take(l.Limit, f.Value.Of(x.req.buf), now), true; wait > 0 {
				break
			}
		}
	}
	if counted {
		return wait
	}
	client := ratelimit.ClientOf(cmp.Or(x.origin.Addr, x.peer.Addr)) // the clients that a proxy hides share its bucket
	return p.limits.byAddress.Take(l.Limit, client[:], now)
}

var errTooManyClientConns = errors.New("the client's connections exceed traffic.limits.connections_per_client")

// admitClient applies the limit on connections per client, once c.peer is known. It returns false
// if the connection must be closed without a response. A trusted proxy is exempt, because its
// connections carry the requests of many clients.
func (c *clientConn) admitClient() bool {
	p, limit := c.l.p, c.tuning.Limits.ConnectionsPerClient
	if limit == 0 || c.peer.Trusted || c.overLimit {
		return true
	}
	if c.admission = p.limits.connections.Open(ratelimit.ClientOf(c.peer.Addr), limit); c.admission != ratelimit.Served {
		p.stats.countLocalResponse(localRateLimit)
		c.overLimit = true
	}
	return c.admission != ratelimit.Dropped
}

// releaseClient reverses admitClient.
func (c *clientConn) releaseClient() {
	if c.admission != ratelimit.Dropped {
		c.l.p.limits.connections.Close(ratelimit.ClientOf(c.peer.Addr), c.admission)
	}
}
