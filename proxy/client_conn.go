package proxy

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/internal/cpucache"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/internal/ratelimit"
	"github.com/quorate/quorate/proxy/wire"
)

// A clientConn is a connection from a client. One goroutine at a time serves it, from accept to
// close. An idle connection holds no exchange and no buffer.
type clientConn struct {
	l         *listener
	conn      *wire.Conn
	x         *exchange // the current request; nil while the connection is idle
	tuning    *Tuning   // the settings from which peer.Trusted was computed
	peer      forwarded.Peer
	requests  int64
	pinned    pinnedConns
	noData    bool // the last read found no data in the socket or in the TLS buffer
	turn      goroutines.Turn
	spot      parking.Spot
	idleSince time.Time     // when the last request completed
	idle      atomic.Bool   // no request has started, so the connection can be closed
	lastUsed  atomic.Int64  // idleSince in Unix ns, for other goroutines; 0 before the first request
	reclaimed atomic.Bool   // see closeAfterRequest
	excluded  atomic.Bool   // see exclude
	in, out   atomic.Uint64 // bytes already added to the metrics

	local       netip.Addr   // the socket's local address; other goroutines use arrivedOn
	established atomic.Int64 // when local and peer.Addr were set, in nanoseconds since Proxy.started; 0 until then

	acceptedInDrain bool                   // accepted during a graceful shutdown
	overLimit       bool                   // over the connection limit; it is refused and closed
	admission       ratelimit.Admission    // how the connection is counted for its client; Dropped if it is not
	h2              atomic.Pointer[h2Conn] // nil for HTTP/1
}

// parkAfter is the idle time after which a keep-alive connection is parked, which frees its goroutine.
// Parking happens between parkAfter and twice that. It costs several system calls, so busy
// connections are spared. But it must not happen much later either: a burst of clients that then go
// idle would hold many stacks at the same time.
const parkAfter = time.Second

// serve handles requests until the connection ends, and then closes it. It returns early if it
// parks the connection (see parkAfter) or a request. The rested argument is true if the connection
// has just been resumed.
func (c *clientConn) serve(rested bool) {
	for ; ; rested = false {
		if h := c.h2.Load(); h != nil {
			h.serve()
			return
		}
		begun, idles := c.awaitRequest(rested)
		switch {
		case idles:
			c.park(c.idleSince, c.l.p.tuning.Load().Timeouts.Idle)
			return
		case !begun:
			c.close()
			return
		case !c.serveRequest():
			return
		}
	}
}

// park makes serve resume when the client sends data, or shortly after a timeout that started at the
// given time. A timeout of 0 means none.
func (c *clientConn) park(since time.Time, timeout time.Duration) {
	wait := parking.Wait{Input: c.conn}
	if timeout > 0 {
		wait.Until = since.Add(timeout + timeout/16)
	}
	c.l.p.parking.Park(&c.spot, (*parkedConn)(c), wait)
}

// A parkedConn is the goroutines.Job that resumes an idle connection.
type parkedConn clientConn

func (c *parkedConn) Run() {
	c.spot.Leave()
	(*clientConn)(c).serve(true)
}

// Take implements wire.Buffers. It acquires an exchange only when there is data to read.
func (c *clientConn) Take() []byte {
	if c.x == nil {
		c.x = c.l.p.getExchange()
	}
	return c.x.req.buf
}

// Give implements wire.Buffers. It releases the exchange if there was no data after all.
func (c *clientConn) Give() {
	c.l.p.exchanges.Put(c.x) // the exchange was never used, so it needs no reset
	c.x, c.noData = nil, true
}

// awaitRequest waits for the first bytes of a request. It returns begun = true if they have
// arrived, or idles = true if the connection should be parked. If both are false, the caller must
// close the connection.
func (c *clientConn) awaitRequest(rested bool) (begun, idles bool) {
	if c.x != nil {
		return true, false // the request's first bytes are already buffered, for example by pipelining
	}
	c.turn.Yield()
	cpucache.Prefetch(c)
	cpucache.Prefetch(c.conn)
	p := c.l.p
	t := p.tuning.Load()
	rests := !rested && c.requests > 0 && t.keepsIdleLongerThan(2*p.clients.parkAfter)
	if rests {
		c.conn.Arm(c.idleSince, p.clients.parkAfter, 2*p.clients.parkAfter)
	} else {
		c.setIdleDeadline(t)
	}
	c.idle.Store(true)
	if p.isPastDrainGrace() || p.isAborting() {
		return false, false
	}
	c.noData = false
	n, err := c.conn.ReadIdle(c)
	c.turn.Helped(!c.noData)
	for rests && n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && c.idle.Load() {
		if c.noData {
			return false, true
		}
		// The deadline expired before the socket was read, so the connection may not be idle. Read
		// again.
		c.conn.Arm(time.Now(), p.clients.parkAfter, 2*p.clients.parkAfter)
		n, err = c.conn.ReadIdle(c)
	}
	if !c.idle.CompareAndSwap(true, false) && n > 0 {
		// A request arrived just as a shutdown interrupted the idle connection. Serve the request.
		c.l.clearInterrupt(c)
	}
	if n == 0 || err != nil {
		c.countBytes(c.l.p.stats.nextShard())
		if c.x != nil {
			c.Give()
		}
		return false, false
	}
	c.x.req.buffered = n
	return true, false
}

// keepsIdleLongerThan reports whether the idle timeout lets a client connection stay open for longer than d.
func (t *Tuning) keepsIdleLongerThan(d time.Duration) bool {
	return t.Timeouts.Idle <= 0 || t.Timeouts.Idle > d
}

// setIdleDeadline sets the deadline by which the client must start its next request.
func (c *clientConn) setIdleDeadline(t *Tuning) {
	wait, now := t.Timeouts.Idle, c.idleSince
	if c.requests == 0 {
		wait, now = t.Timeouts.Header, time.Now()
	}
	if c.overLimit {
		wait = min(wait, time.Second)
	}
	if wait > 0 {
		c.conn.Arm(now, wait, wait+wait/16)
	} else {
		c.conn.SetReadDeadline(time.Time{})
	}
}

// serveRequest reads one request and responds to it. It reports whether the caller should serve the
// next request, which is false if the connection was closed or the request was parked.
func (c *clientConn) serveRequest() bool {
	x, p := c.x, c.l.p
	c.requests++
	if t := p.tuning.Load(); c.tuning != t {
		c.tuning = t
		c.peer.Trusted = t.trusts(c.peer.Addr)
	}
	x.tuning = c.tuning
	x.peer = &c.peer
	x.l = c.l
	x.pinned = &c.pinned
	x.h1.client = c
	x.h1.conn = c.conn
	x.downstream = &x.h1
	x.h1.chunked, x.h1.noBody = false, false
	switch {
	case c.overLimit && c.l.h2c && http2.IsPreface(x.req.buf[:x.req.buffered]):
		c.refuseH2()
		return c.finishLastRequest(x, false)
	case c.overLimit:
		c.refuseOverLimit(x)
		return c.finishLastRequest(x, true)
	}
	if !c.readHeaders(x) {
		if c.h2.Load() != nil {
			c.x = nil
			p.putExchange(x)
			return true
		}
		return c.finishLastRequest(x, true)
	}
	x.h1.http10 = x.req.Minor == 0
	x.client.closing = x.h1.lastRequest()
	if limit := x.tuning.Limits.RequestsPerConnection; limit > 0 && c.requests >= int64(limit) {
		x.client.closing = true
	}
	if p.keepAliveDisabled(c.local) || c.reclaimed.Load() {
		x.client.closing = true
	}
	x.serve()
	return c.afterRequest(x)
}

// afterRequest parks the request if it is waiting. Otherwise it closes the connection, or prepares it
// for the next request. Its result is that of serveRequest.
func (c *clientConn) afterRequest(x *exchange) bool {
	if x.isParking() {
		x.park()
		return false
	}
	c.idleSince = x.timing.ended
	c.lastUsed.Store(c.idleSince.UnixNano())
	c.countBytes(x.shard)
	if x.client.tunnelled || x.client.broken {
		return c.finishLastRequest(x, false)
	}
	if x.client.closing {
		// The client may still be sending, unless it declared this request its last and no further
		// data has arrived.
		if !x.client.lingering {
			declaredLast := x.req.Close || x.h1.http10
			x.client.lingering = !declaredLast || x.req.buffered > x.body.raw || c.conn.Stale()
		}
		return c.finishLastRequest(x, true)
	}
	rest := copy(x.req.buf, x.req.buf[x.body.raw:x.req.buffered])
	if rest == 0 {
		c.x = nil
		x.p.putExchange(x)
		return true
	}
	x.reset()
	x.req.buffered = rest
	x.req.restoreBuf()
	return true
}

// finishLastRequest releases x after the connection's last request, and closes the connection. If the
// orderly argument is true, it performs a lingering close where needed, so that the client can read
// the response. It always returns false.
func (c *clientConn) finishLastRequest(x *exchange, orderly bool) bool {
	linger := x.client.lingering
	orderly = orderly && !x.client.broken && !x.client.tunnelled
	c.x = nil
	x.p.putExchange(x)
	if orderly {
		c.l.lingerIf(c.conn, linger)
	}
	c.close()
	return false
}

// countBytes adds the bytes transferred since the last call to the metrics.
func (c *clientConn) countBytes(shard int) {
	in, out := c.conn.ReadBytes(), c.conn.Written()
	counts := c.l.p.stats.counts
	// Concurrent HTTP/2 streams can call Swap in any order. A single difference can then be
	// negative, but the sum is correct.
	counts.Add(shard, countReceived, int64(in-c.in.Swap(in)))
	counts.Add(shard, countSent, int64(out-c.out.Swap(out)))
}

// readHeaders reads and parses the request headers, and reports whether there is a request to
// handle. If not, any error response has been sent, or the connection has switched to HTTP/2.
func (c *clientConn) readHeaders(x *exchange) bool {
	p := c.l.p
	limits := http1.Limits{Line: x.tuning.Limits.RequestLineBytes, Header: x.tuning.Limits.HeaderBytes}
	for first := true; ; first = false {
		if c.l.h2c && c.requests == 1 && http2.IsPreface(x.req.buf[:x.req.buffered]) {
			if x.req.buffered >= len(http2.Preface) {
				c.startH2(x.req.buf[:x.req.buffered])
				return false
			}
		} else {
			n, bad := x.req.Parse(x.req.buf[:x.req.buffered], limits)
			// An HTTP/2-only listener refuses HTTP/1, except for quorate's own health check. That
			// request is small, so incomplete headers (n == 0) are refused too.
			if !c.l.h1 && (n == 0 || !isOwnHealthCheck(x)) {
				bad = errOnlyHTTP2
			} else if bad != nil && bad.Status == 505 {
				if !c.l.h2c && http2.IsPreface(x.req.buf[:x.req.buffered]) {
					bad = errNoCleartextHTTP2
				}
			}
			if bad != nil {
				x.refuse(refuseHeaders(&p.cfg, bad))
				return false
			}
			if n > 0 {
				x.req.headerLen = n
				return true
			}
		}
		if x.req.buffered == len(x.req.buf) {
			x.req.grow(2 * x.req.buffered)
		}
		if first {
			if d := x.tuning.Timeouts.Header; d > 0 {
				c.conn.SetReadDeadline(time.Now().Add(d))
			} else {
				c.conn.SetReadDeadline(time.Time{})
			}
		}
		k, err := c.conn.Read(x.req.buf[x.req.buffered:])
		x.req.buffered += k
		if k > 0 {
			continue
		}
		if errors.Is(err, os.ErrDeadlineExceeded) && x.req.Started() && !p.isAborting() {
			x.refuse(refuseHeaders(&p.cfg, errHeaderTimeout))
			return false
		}
		x.client.broken = true
		return false
	}
}

var errOnlyHTTP2 = &http1.Error{Status: 505, Reason: "this listener accepts HTTP/2 only"}

var errHeaderTimeout = &http1.Error{Status: 408, Reason: "timed out reading the request headers"}

// setUp determines the client's address and, on a TLS listener, performs the handshake. It returns
// false if the connection must be closed.
func (c *clientConn) setUp() bool {
	l := c.l
	t := l.p.tuning.Load()
	c.tuning = t
	var deadline time.Time
	if d := t.Timeouts.Header; d > 0 {
		deadline = time.Now().Add(d)
	}
	var h wire.ProxyHeader
	var rest []byte
	if l.proxied {
		from := c.conn.Socket().RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if !t.trusts(from.WithZone("")) {
			l.logProxyHeaderError(from, errUntrustedProxy)
			return false
		}
		var err error
		if h, rest, err = c.conn.ProxyHeader(deadline); err != nil {
			l.logProxyHeaderError(from, err)
			return false
		}
		if l.tcp != nil && h.Local && len(rest) == 0 {
			if rest, err = c.readAfterLocalHeader(); err != nil {
				return false
			}
			c.conn.SetReadDeadline(deadline)
		}
	}
	c.setPeer(h, t)
	if !c.admitClient() {
		return false
	}
	if l.tcp != nil && c.refusalOfTCP() != nil {
		return true
	}
	if l.tls == nil {
		if len(rest) > 0 {
			x := l.p.getExchange()
			x.req.buffered = copy(x.req.buf, rest)
			c.x = x
		}
		return true
	}
	return c.handshake(rest, deadline)
}

var errUntrustedProxy = errors.New("the address is not in traffic.trusted_proxies")

// logProxyHeaderError logs, at most once a minute, that a connection lacked a valid and trusted
// PROXY header. EOF is not logged, because TCP health checks connect without sending anything.
func (l *listener) logProxyHeaderError(from netip.Addr, err error) {
	if !errors.Is(err, io.EOF) && onceAMinute(&l.proxyErrorLogged) {
		l.p.log.Info("connections without a valid PROXY header are closed", "listener", l.label, "from", from, "error", err)
	}
}

// setPeer fills in c.peer from the PROXY header h, or from the socket if h names no client.
func (c *clientConn) setPeer(h wire.ProxyHeader, t *Tuning) {
	named := h.Client.IsValid()
	socket, remote := c.conn.Addrs()
	if !named {
		h.Client, h.Server = remote, socket
	}
	c.local = socket.Addr().Unmap()
	a := h.Client.Addr().Unmap().WithZone("")
	c.peer = forwarded.Peer{
		Addr:    a,
		Address: a.String(),
		Trusted: t.trusts(a),
		Named:   named,
		// If the client connected to port 443 of a front-end proxy, that proxy terminated TLS.
		Secure: c.l.tls != nil || h.TLS || (named && h.Server.Port() == 443),
		Port:   h.Client.Port(),
		Local:  netip.AddrPortFrom(h.Server.Addr().Unmap().WithZone(""), h.Server.Port()),
		Socket: c.local,
	}
	c.established.Store(max(1, int64(time.Since(c.l.p.started))))
}

var errTooManyConns = errors.New("the number of connections exceeds traffic.limits.connections")

// refuseOverLimit responds to a connection that exceeds the total limit or its client's limit.
func (c *clientConn) refuseOverLimit(x *exchange) {
	x.req.method = "GET"
	if bytes.HasPrefix(x.req.buf[:x.req.buffered], []byte("HEAD ")) {
		x.req.method = "HEAD"
	}
	r := &local.Response{Status: 503, Message: "Too many connections.", Headers: []string{"Retry-After: 1"}, Close: true, Cause: errTooManyConns, Outcome: outcome.ProxyError}
	if c.admission == ratelimit.Refused {
		r.Status = 429
		r.Cause = errTooManyClientConns
		r.Outcome = outcome.Refused
	}
	x.refuse(r)
}

var errNoCleartextHTTP2 = &http1.Error{Status: 505, Reason: "HTTP/2 without ALPN needs a listener without TLS that has h2 in its protocols"}
