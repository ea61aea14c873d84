package proxy

import (
	"errors"
	"io"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// allowedUpgrade returns the protocol to which the request may upgrade, or "" to treat it as an
// ordinary request. An upgrade requires HTTP/1.1, no body, and a protocol listed in a rule's
// upgrade_protocols, or else in upstream.upgrade.protocols. h2c, HTTP and TLS are never allowed.
func (p *Proxy) allowedUpgrade(x *exchange) string {
	r := &x.req
	if r.Upgrade.Len() == 0 || r.UpgradeBad || r.Length != 0 || r.Minor == 0 {
		return ""
	}
	token := bytesconv.UnsafeString(r.Upgrade.Of(x.clientBuf))
	for i := range len(token) { // accept only a single protocol name, optionally with a version
		if c := token[i]; !isAlnum(c) && strings.IndexByte("!#$%&'*+-.^_`|~/", c) < 0 {
			return ""
		}
	}
	name, _, _ := strings.Cut(token, "/")
	if strings.EqualFold(name, "h2c") || strings.EqualFold(name, "http") || strings.EqualFold(name, "tls") {
		return ""
	}
	allowed, refusal := x.tuning.upstream.Upgrade.Protocols, restrictUpgrade
	if protocols, ok := x.matched.UpgradeProtocols(); ok {
		allowed, refusal = protocols, restrictRuleUpgrade
	}
	if route.AllowsUpgrade(allowed, token) {
		return token
	}
	x.reportRestriction(refusal, token)
	return ""
}

// runTunnel copies bytes in both directions after a 101 response. It returns when both ends have
// closed, either end fails, upstream.upgrade.idle_timeout expires, or this replica shuts down. The
// request counts as in flight until then.
func (p *Proxy) runTunnel(x *exchange, w *roundTrip) {
	c, head := w.c, w.headerLen
	x.beginStream()
	x.tunnelled, x.closing = true, true
	client, tcp := x.downstream.switchProtocols(&x.resp, x.rewriteResponse(&x.resp, x.upstreamBuf, w.u))
	x.out = append(x.out, x.upstreamBuf[head:x.upstreamBufLen]...)
	x.sent += int64(x.upstreamBufLen - head)
	tcp.SetKeepAlive(true) // detects a client that has vanished
	p.stats.upgraded.Add(1)
	defer p.stats.upgraded.Add(-1)
	if _, err := client.Write(x.out); err != nil {
		x.closedBy, x.cause = "client", err
		return
	}
	behind := x.clientBuf[x.body.raw:x.clientBufLen] // bytes that the client sent without waiting for the 101 response
	if len(behind) > 0 {
		if _, err := c.Write(behind); err != nil {
			x.closedBy, x.cause = "worker", err
			return
		}
	}
	t := &tunnel{p: p, client: client, worker: c.Conn, idle: x.tuning.upstream.Upgrade.IdleTimeout, hostTimeout: w.u.hostTimeout}
	t.started, t.local = x.start, x.peer.Socket
	if strings.EqualFold(x.upgrade, "websocket") {
		t.frames = new(frameScanner)
		t.frames.scan(x.upstreamBuf[head:x.upstreamBufLen], false)
	}
	t.recordActivity()
	for _, c := range []tunnelEnd{client, c.Conn} {
		c.SetReadDeadline(time.Time{}) // clear the request's deadline
	}
	p.tunnels.add(t)
	defer p.tunnels.remove(t)
	x.releaseBuffers()
	if p.isAborting() {
		return
	}
	if p.streamMustClose(t.started, t.local) {
		t.goAway()
	}
	var wg sync.WaitGroup
	wg.Go(func() { t.copyOneWay(c.Conn, client, nil) })
	x.sent += t.copyOneWay(client, c.Conn, t.frames)
	wg.Wait()
	if t.goingAway() {
		x.closedBy = "quorate"
	}
}

// A tunnelEnd is one end of a tunnel: a connection or an HTTP/2 stream.
type tunnelEnd interface {
	ReadIdle(wire.Buffers) (int, error)
	Write([]byte) (int, error)
	CloseWrite() error
	SetReadDeadline(time.Time) error
	Interrupt()
	Lost(time.Duration) bool
}

// A tunnel joins a client and a worker after a protocol upgrade.
type tunnel struct {
	p       *Proxy
	client  tunnelEnd
	worker  *wire.Conn
	started time.Time     // the start of the request
	local   netip.Addr    // the address to which the client connected
	frames  *frameScanner // tracks the worker's WebSocket frames; nil for other protocols
	// deadline is when abortDead aborts a tunnel that is closing, in nanoseconds since Proxy.born.
	// It is 0 until goAway is called.
	deadline     atomic.Int64
	idle         time.Duration // the idle timeout; 0 disables it
	hostTimeout  time.Duration // see upstream.hostTimeout
	lastActivity atomic.Int64  // when data last arrived, in Unix nanoseconds
	aborted      atomic.Bool
}

// abort interrupts both directions.
func (t *tunnel) abort() {
	t.aborted.Store(true)
	t.client.Interrupt()
	t.worker.Interrupt()
}

// copyOneWay copies one direction of the tunnel and returns the number of bytes. It propagates EOF
// as a half-close, and aborts the tunnel on any error. The frames argument is nil except for the
// direction from a WebSocket worker to its client.
func (t *tunnel) copyOneWay(to, from tunnelEnd, frames *frameScanner) (moved int64) {
	var b pooledBuffer
	for {
		if frames != nil && t.goingAway() && !t.sendClose() {
			t.abort()
			return moved
		}
		t.setIdleDeadline(from)
		n, err := from.ReadIdle(&b)
		if n > 0 {
			t.recordActivity()
			full := n == len(b.buf.up)
			if frames != nil {
				n = frames.scan(b.buf.up[:n], t.goingAway())
			}
			moved += int64(n)
			var failed error
			if n > 0 {
				_, failed = to.Write(b.buf.up[:n])
			}
			b.Give()
			if failed != nil {
				t.abort()
				return moved
			}
			if full { // the read filled the buffer, which suggests a bulk transfer worth splicing
				k, ok, err := t.splice(to, from, frames)
				moved += k
				if !ok {
					continue
				}
				if err != nil {
					t.abort()
					return moved
				}
				to.CloseWrite()
				return moved
			}
		}
		switch {
		case err == nil:
		case err == io.EOF:
			if to.CloseWrite() != nil {
				t.abort()
			}
			return moved
		case errors.Is(err, os.ErrDeadlineExceeded) && !t.aborted.Load() && !t.idleTimedOut():
		default:
			t.abort()
			return moved
		}
	}
}

// A pooledBuffer implements wire.Buffers. It holds a buffer only while there is data in it, so an
// idle tunnel holds none.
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

// splice moves data with splice(2) until EOF or an error, which is fatal to the tunnel. ok is false
// if the caller should resume copying, because splicing is unsupported or the data has paused. If
// the frames argument is not nil, splice moves only the current frame's payload, because the
// scanner must see every frame header.
func (t *tunnel) splice(to, from tunnelEnd, frames *frameScanner) (moved int64, ok bool, err error) {
	in, isConn := from.(*wire.Conn)
	out, areConns := to.(*wire.Conn)
	if !isConn || !areConns {
		return 0, false, nil
	}
	for {
		limit := int64(maxSplice)
		if frames != nil {
			limit = int64(min(frames.payload, maxSplice))
		}
		if limit < minSplice {
			from.SetReadDeadline(time.Time{})
			return moved, false, nil
		}
		from.SetReadDeadline(time.Now().Add(minPollInterval))
		n, ok, lost, err := in.Splice(out, limit)
		moved += n
		if frames != nil {
			frames.payload -= uint64(n)
		}
		if n > 0 {
			t.recordActivity()
		}
		switch {
		case !ok:
			from.SetReadDeadline(time.Time{})
			return moved, false, nil
		case lost: // bytes in the pipe were lost, so the stream cannot continue
			return moved, true, err
		case t.aborted.Load():
			return moved, true, errAborted
		case err == nil && n == limit:
		case errors.Is(err, os.ErrDeadlineExceeded):
			from.SetReadDeadline(time.Time{})
			return moved, false, nil // idle: release the pipe for other connections
		default:
			return moved, true, err
		}
	}
}

// setIdleDeadline sets the read deadline of c from the idle timeout. Without an idle timeout it
// does nothing, which saves a timer update per message.
func (t *tunnel) setIdleDeadline(c tunnelEnd) {
	if t.idle > 0 {
		c.SetReadDeadline(time.Unix(0, t.lastActivity.Load()).Add(t.idle))
	}
}

// recordActivity restarts the idle timeout.
func (t *tunnel) recordActivity() {
	if t.idle > 0 {
		t.lastActivity.Store(time.Now().UnixNano())
	}
}

func (t *tunnel) idleTimedOut() bool {
	return t.idle > 0 && time.Since(time.Unix(0, t.lastActivity.Load())) >= t.idle
}

// tunnelSet is the set of open tunnels.
type tunnelSet struct {
	mu   sync.Mutex
	open map[*tunnel]struct{}
}

func (l *tunnelSet) add(t *tunnel) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[*tunnel]struct{}{}
	}
	l.open[t] = struct{}{}
}

func (l *tunnelSet) remove(t *tunnel) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, t)
}

// abortDead is called once a second. It aborts the tunnels whose client or worker host has become
// unreachable, which TCP keep-alive does not detect while data is unacknowledged. It also aborts
// tunnels that are still open at the deadline set by goAway.
func (l *tunnelSet) abortDead(client time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t := range l.open {
		if t.isOverdue() || t.worker.Lost(t.hostTimeout) || client > 0 && t.client.Lost(client) {
			t.abort()
		}
	}
}

// abortAll aborts every open tunnel.
func (l *tunnelSet) abortAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t := range l.open {
		t.abort()
	}
}
