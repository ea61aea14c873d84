package proxy

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/wire"
)

// client is a client's connection. From accept to close one goroutine at a time serves it. While
// the connection is idle, nothing else is kept for it.
type client struct {
	l        *listener
	conn     *wire.Conn
	x        *exchange // the request that is being read or answered; nil while the connection is idle
	t        *Tuning   // the settings by which peer.Trusted was found
	peer     forwarded.Peer
	requests int
	logins   logins
	dry      bool // the last look found nothing, not even inside TLS
	turn     goroutines.Turn
	now      time.Time     // when the last request ended
	idle     atomic.Bool   // no byte of a request is there: the connection may be closed
	in, out  atomic.Uint64 // bytes that are in the metrics

	late    bool                   // it came while draining
	surplus bool                   // over the limit: the client is told so, and the connection closed
	h2      atomic.Pointer[h2Conn] // nil: it speaks HTTP/1
}

// A connection that is idle for restAfter to twice that gets a new goroutine to wait in. The stack
// of the old one has grown to 4 KB or more, and the runtime halves a stack only while less than a
// quarter of it is in use, which the waiting frames exceed. The new goroutine waits in 2 KB. This
// costs 25 µs, mostly to be woken, so clients that ask all the time are spared. It must not come
// late, either: when a crowd of clients comes and then is idle, there would be large stacks all at
// once, and a process returns late the memory that it once had.
const restAfter = time.Second

// serve answers requests until the connection ends, and closes it. It returns earlier if a new
// goroutine waits for the next request, see restAfter. rested: this is the new goroutine, and
// something has come.
func (c *client) serve(rested bool) {
	for ; ; rested = false {
		if h := c.h2.Load(); h != nil {
			h.serve(rested)
			return
		}
		begun, idles := c.await(rested)
		if idles {
			c.l.p.serving.Add(1)
			go c.rest()
			return
		}
		if !begun || !c.answer() {
			c.close()
			return
		}
	}
}

// rest waits for the next request as long as a connection may be idle, then serves it.
func (c *client) rest() {
	defer c.l.p.serving.Done()
	c.arm(c.l.p.tuning.Load())
	if c.conn.Wait() != nil {
		c.close()
		return
	}
	c.serve(true)
}

// Take and Give are wire.Buffers: a buffer is held only when there is something to read.
func (c *client) Take() []byte {
	if c.x == nil {
		c.x = c.l.p.take()
	}
	return c.x.in
}

// Give puts the buffer back when there was nothing to read.
func (c *client) Give() {
	c.l.p.pool.Put(c.x) // as it was
	c.x, c.dry = nil, true
}

// await waits for the beginning of a request. begun: it is there; if not, the connection ends.
// idles: there is none yet, and a new goroutine is to wait for it.
func (c *client) await(rested bool) (begun, idles bool) {
	if c.x != nil {
		return true, false // it came together with the last one
	}
	c.turn.Yield()
	p := c.l.p
	t := p.tuning.Load()
	rests := !rested && c.requests > 0 && (t.Timeouts.Idle <= 0 || t.Timeouts.Idle > 2*p.rest)
	if rests {
		c.conn.Arm(c.now, p.rest, 2*p.rest)
	} else {
		c.arm(t)
	}
	c.idle.Store(true)
	if p.draining.Load() && p.graceOver.Load() || p.isCut() {
		return false, false
	}
	c.dry = false
	n, err := c.conn.ReadIdle(c)
	c.turn.Helped(!c.dry)
	for rests && n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && c.idle.Load() {
		if c.dry {
			return false, true
		}
		c.conn.Arm(time.Now(), p.rest, 2*p.rest) // the time was over before the first look
		n, err = c.conn.ReadIdle(c)
	}
	if !c.idle.CompareAndSwap(true, false) && n > 0 {
		// The connection was interrupted as an idle one while a request came. The request is
		// answered.
		c.l.interrupted(c)
	}
	if n == 0 || err != nil {
		c.account(c.l.p.stats.place())
		if c.x != nil {
			c.Give()
		}
		return false, false
	}
	c.x.n = n
	return true, false
}

// arm sets the time in which the client has to begin a request.
func (c *client) arm(t *Tuning) {
	wait, now := t.Timeouts.Idle, c.now
	if c.requests == 0 {
		wait, now = t.Timeouts.Header, time.Now()
	}
	if c.surplus {
		wait = min(wait, time.Second)
	}
	if wait > 0 {
		c.conn.Arm(now, wait, wait+wait/16)
	} else {
		c.conn.SetReadDeadline(time.Time{})
	}
}

// answer reads one request to its end, and answers it. It returns whether the connection can be
// used for another.
func (c *client) answer() bool {
	x, p := c.x, c.l.p
	c.requests++
	if t := p.tuning.Load(); c.t != t {
		c.t = t
		c.peer.Trusted = t.trusts(c.peer.Addr)
	}
	x.t, x.peer, x.l, x.logins = c.t, &c.peer, c.l, &c.logins
	x.h1.conn, x.down = c.conn, &x.h1
	x.h1.chunked, x.h1.none = false, false
	switch {
	case c.surplus && c.l.h2c && http2.IsPreface(x.in[:x.n]):
		c.refuseH2()
		return c.end(x, false)
	case c.surplus:
		c.turnAway(x)
		return c.end(x, true)
	}
	if !c.readHead(x) {
		if c.h2.Load() != nil {
			c.x = nil
			p.give(x)
			return true
		}
		return c.end(x, true)
	}
	x.h1.old = x.req.Minor == 0
	x.closing = x.req.Close || x.h1.old && !x.req.KeepAlive
	if limit := x.t.Limits.RequestsPerConnection; limit > 0 && c.requests >= limit {
		x.closing = true
	}
	if p.draining.Load() {
		x.closing = true
	}
	p.run(x)
	c.now = x.ended
	c.account(x.shard)
	if x.tunnelled || x.broken {
		return c.end(x, false)
	}
	if x.closing {
		// The client may still be sending, unless it said itself that this was its last request,
		// and nothing of a further one is there.
		x.lingering = x.lingering || !x.req.Close && !x.h1.old || x.n > x.body.raw || c.conn.Stale()
		return c.end(x, true)
	}
	rest := copy(x.in, x.in[x.body.raw:x.n])
	if rest == 0 {
		c.x = nil
		p.give(x)
		return true
	}
	x.clear()
	x.n = rest
	return true
}

// end puts the exchange back and, if orderly, lets the client read its answer. serve closes the
// connection.
func (c *client) end(x *exchange, orderly bool) bool {
	linger := x.lingering
	orderly = orderly && !x.broken && !x.tunnelled
	c.x = nil
	x.p.give(x)
	if orderly {
		c.l.lingerFor(c.conn, linger)
	}
	return false
}

// account adds the connection's bytes to the metrics.
func (c *client) account(shard int) {
	in, out, counts := c.conn.ReadBytes(), c.conn.Written(), c.l.p.stats.counts
	counts.Add(shard, countReceived, int64(in-c.in.Swap(in))) // streams may swap in any order: the sum is right
	counts.Add(shard, countSent, int64(out-c.out.Swap(out)))
}

// readHead reads until the head is complete. False: the connection ends. If there was something to
// answer, it has been answered.
func (c *client) readHead(x *exchange) bool {
	p := c.l.p
	limits := http1.Limits{Line: x.t.Limits.RequestLineBytes, Header: x.t.Limits.HeaderBytes}
	for first := true; ; first = false {
		if c.l.h2c && c.requests == 1 && http2.IsPreface(x.in[:x.n]) {
			if x.n >= len(http2.Preface) {
				c.beginH2(x.in[:x.n])
				return false
			}
		} else {
			n, bad := x.req.Parse(x.in[:x.n], limits)
			if !c.l.h1 && (n == 0 || !x.isCheck()) { // a check is small, and comes in one piece
				bad = errOnlyHTTP2
			}
			if bad != nil {
				p.refuseHead(x, bad)
				return false
			}
			if n > 0 {
				x.head = n
				x.start = time.Now()
				return true
			}
		}
		if x.n == len(x.in) {
			x.growIn(2 * x.n)
		}
		if first {
			if d := x.t.Timeouts.Header; d > 0 {
				c.conn.SetReadDeadline(time.Now().Add(d))
			} else {
				c.conn.SetReadDeadline(time.Time{})
			}
		}
		k, err := c.conn.Read(x.in[x.n:])
		x.n += k
		if k > 0 {
			continue
		}
		if errors.Is(err, os.ErrDeadlineExceeded) && x.req.Started() && !p.isCut() {
			x.start = time.Now()
			p.refuseHead(x, lateHead)
			return false
		}
		x.broken = true
		return false
	}
}

var errOnlyHTTP2 = &http1.Error{Status: 505, Reason: "this listener accepts HTTP/2 only"}

var lateHead = &http1.Error{Status: 408, Reason: "timed out reading the request headers"}

// open finds out the client's address, and does the TLS handshake if the listener has TLS. False:
// the connection is to be closed.
func (c *client) open() bool {
	l := c.l
	t := l.p.tuning.Load()
	c.t = t
	var deadline time.Time
	if d := t.Timeouts.Header; d > 0 {
		deadline = time.Now().Add(d)
	}
	var h wire.ProxyHeader
	var rest []byte
	if l.proxied {
		from := c.conn.Socket().RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if !t.trusts(from.WithZone("")) {
			l.refuseFront(from, errStranger)
			return false
		}
		var err error
		if h, rest, err = c.conn.ProxyHeader(deadline); err != nil {
			l.refuseFront(from, err)
			return false
		}
	}
	c.know(h, t)
	if l.tls == nil {
		if len(rest) > 0 {
			x := l.p.take()
			x.n = copy(x.in, rest)
			c.x = x
		}
		return true
	}
	return c.handshake(rest, deadline)
}

var errStranger = errors.New("the address is not in traffic.trusted_proxies")

// refuseFront logs why a connection is closed whose PROXY header does not count. Balancers that only
// look whether the port is open send nothing.
func (l *listener) refuseFront(from netip.Addr, err error) {
	if !errors.Is(err, io.EOF) && onceAMinute(&l.refused) {
		l.p.log.Info("connections without a valid PROXY header are closed", "listener", l.label, "from", from, "error", err)
	}
}

// know finds out whose connection this is. h names the client if a proxy has sent a PROXY header.
func (c *client) know(h wire.ProxyHeader, t *Tuning) {
	tcp, named := c.conn.Socket(), h.Client.IsValid()
	if !named {
		h.Client, h.Server = tcp.RemoteAddr().(*net.TCPAddr).AddrPort(), tcp.LocalAddr().(*net.TCPAddr).AddrPort()
	}
	a := h.Client.Addr().Unmap().WithZone("")
	c.peer = forwarded.Peer{
		Addr:    a,
		Address: a.String(),
		Trusted: t.trusts(a),
		Named:   named,
		// Plain bytes of a client that has connected to port 443: TLS has ended in front.
		Secure: c.l.tls != nil || h.TLS || named && h.Server.Port() == 443,
		Port:   h.Client.Port(),
		Local:  netip.AddrPortFrom(h.Server.Addr().Unmap().WithZone(""), h.Server.Port()),
	}
}

var errCrowded = errors.New("the number of connections exceeds traffic.limits.connections")

// turnAway tells a client that there are too many connections.
func (c *client) turnAway(x *exchange) {
	x.start = time.Now()
	c.l.p.stats.counts.Add(x.shard, countInFlight, 1)
	defer c.l.p.account(x)
	x.method = "GET"
	if strings.HasPrefix(view(x.in[:x.n]), "HEAD ") {
		x.method = "HEAD"
	}
	x.identify()
	x.lingering = true
	x.cause = errCrowded
	x.answer(503, "Too many connections.", true, "Retry-After: 1")
}
