package proxy

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/internal/local"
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

// checkRateLimit responds with 429 to a request that exceeds its rate limit.
func checkRateLimit(x *exchange) *local.Response {
	if x.isRefresh() { // the original request has been counted
		return nil
	}
	return applyRateLimit(x, x.p, false)
}

// explainRateLimit reads the bucket of a running replica without taking a token.
func explainRateLimit(x *exchange, _ *Inspection) *local.Response {
	if p := x.p.cfg.running; p != nil {
		return applyRateLimit(x, p, true)
	}
	return nil
}

func applyRateLimit(x *exchange, p *Proxy, dryRun bool) *local.Response {
	l := x.matched.RateLimit()
	if l == nil {
		return nil
	}
	wait := p.limits.takeToken(x, l, x.timing.start.Sub(p.started), dryRun)
	if wait == 0 {
		return nil
	}
	x.reportRestriction(restrictRate, l.Rule)
	retryAfter := "Retry-After: " + strconv.Itoa(int((wait+time.Second-1)/time.Second))
	return &local.Response{Status: 429, Message: "Too many requests.", Headers: []string{retryAfter}, Reason: local.RateLimit, Cause: l.Exceeded}
}

// takeToken counts the request against l. It returns 0, or how long the client must wait.
func (c *clientLimits) takeToken(x *exchange, l *route.RateLimit, now time.Duration, dryRun bool) (wait time.Duration) {
	counted := false
	for i := 0; l.Header != "" && i < len(x.req.Fields); i++ {
		// Count every line of a repeated header, because the worker can use any of them.
		f := &x.req.Fields[i]
		if f.Value.Len() > 0 && !f.Listed && strings.EqualFold(x.req.text(f.Name), l.Header) {
			wait = c.byHeader.Take(l.Limit, f.Value.Of(x.req.buf), now, dryRun)
			counted = true
			if wait > 0 {
				break
			}
		}
	}
	if counted {
		return wait
	}
	client := ratelimit.ClientOf(cmp.Or(x.origin.Addr, x.peer.Addr)) // the clients that a proxy hides share its bucket
	return c.byAddress.Take(l.Limit, client[:], now, dryRun)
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
		p.stats.countLocalResponse(local.RateLimit)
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
