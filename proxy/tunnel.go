package proxy

import (
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/wire"
)

// upgradeOf returns the protocol of an upgrade that a request asks for and may have. "" means a
// plain request: the request has a body, is not HTTP/1.1, or names no protocol of
// upstream.upgrade.protocols. h2c, HTTP and TLS are never allowed.
func (p *Proxy) upgradeOf(x *exchange) string {
	r := &x.req
	if r.Upgrade.Len() == 0 || r.UpgradeBad || r.Length != 0 || r.Minor == 0 {
		return ""
	}
	token := view(r.Upgrade.Of(x.in))
	for i := range len(token) { // one token, perhaps with a version
		if c := token[i]; !isAlnum(c) && strings.IndexByte("!#$%&'*+-.^_`|~/", c) < 0 {
			return ""
		}
	}
	name, _, _ := strings.Cut(token, "/")
	if strings.EqualFold(name, "h2c") || strings.EqualFold(name, "http") || strings.EqualFold(name, "tls") {
		return ""
	}
	for _, allowed := range p.c.Upstream.Upgrade.Protocols {
		if allowed == "*" || strings.EqualFold(allowed, token) {
			return token
		}
	}
	x.restricted(restrictUpgrade, token)
	return ""
}

// tunnel carries bytes both ways after a 101. It ends when both sides have closed, when one of them
// breaks, after upstream.upgrade.idle_timeout, or when this replica stops. Until then the request
// is in flight.
func (p *Proxy) tunnel(x *exchange, w *waiting) {
	c, head := w.c, w.head
	x.beginStream()
	x.tunnelled, x.closing = true, true
	client, tcp := x.down.switches(&x.resp, x.changed(&x.resp, x.up, w.u))
	x.out = append(x.out, x.up[head:x.upN]...)
	x.sent += int64(x.upN - head)
	tcp.SetKeepAlive(true) // otherwise a client that vanished would keep the tunnel open for ever
	p.stats.upgraded.Add(1)
	defer p.stats.upgraded.Add(-1)
	if _, err := client.Write(x.out); err != nil {
		x.closedBy, x.cause = "client", err
		return
	}
	behind := x.in[x.body.raw:x.n] // the client sent them without waiting for the 101
	if len(behind) > 0 {
		if _, err := c.Write(behind); err != nil {
			x.closedBy, x.cause = "worker", err
			return
		}
	}
	t := &tunnel{p: p, client: client, worker: c.Conn, idle: p.c.Upstream.Upgrade.IdleTimeout, lost: w.u.lost}
	t.started = x.start
	if strings.EqualFold(x.upgrade, "websocket") {
		t.frames = new(frameScanner)
		t.frames.scan(x.up[head:x.upN], false)
	}
	t.moved()
	for _, c := range []side{client, c.Conn} {
		c.SetReadDeadline(time.Time{}) // the deadline of the request
	}
	p.tunnels.add(t)
	defer p.tunnels.remove(t)
	x.returnBuffers()
	if p.isCut() {
		return
	}
	if p.streamMustClose(t.started) {
		t.goAway()
	}
	var wg sync.WaitGroup
	wg.Go(func() { t.carry(c.Conn, client, nil) })
	x.sent += t.carry(client, c.Conn, t.frames)
	wg.Wait()
	if t.goingAway() {
		x.closedBy = "quorate"
	}
}

// side is one end of a tunnel: a connection, or a stream of HTTP/2.
type side interface {
	ReadIdle(wire.Buffers) (int, error)
	Write([]byte) (int, error)
	CloseWrite() error
	SetReadDeadline(time.Time) error
	Interrupt()
	Lost(time.Duration) bool
}

// tunnel is a pair of sides that are no longer read as HTTP.
type tunnel struct {
	p        *Proxy
	client   side
	worker   *wire.Conn
	started  time.Time     // of the request
	frames   *frameScanner // of the worker's output; nil if the protocol is not WebSocket
	deadline atomic.Int64  // when sweep aborts the tunnel, as time since Proxy.born; 0 until goAway
	idle     time.Duration // closed after so long without a byte in either direction; 0: never
	lost     time.Duration // the worker's host is lost after so long
	last     atomic.Int64  // when the last bytes came, Unix ns
	over     atomic.Bool
}

// end breaks off both directions.
func (t *tunnel) end() {
	t.over.Store(true)
	t.client.Interrupt()
	t.worker.Interrupt()
}

// carry copies one direction. An orderly end is passed on as one. Anything else ends both
// directions. frames is nil except for the direction from a WebSocket worker to its client.
func (t *tunnel) carry(to, from side, frames *frameScanner) (moved int64) {
	var b lent
	for {
		if frames != nil && t.goingAway() && !t.sendClose() {
			t.end()
			return moved
		}
		t.arm(from)
		n, err := from.ReadIdle(&b)
		if n > 0 {
			t.moved()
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
				t.end()
				return moved
			}
			if full { // a full buffer: much more is coming
				k, ok, err := t.splice(to, from, frames)
				moved += k
				if !ok {
					continue
				}
				if err != nil {
					t.end()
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
				t.end()
			}
			return moved
		case errors.Is(err, os.ErrDeadlineExceeded) && !t.over.Load() && !t.tooLong():
		default:
			t.end()
			return moved
		}
	}
}

// lent is a buffer that is held only while there are bytes in it. It is a wire.Buffers.
type lent struct{ buf *ioBuffers }

func (l *lent) Take() []byte {
	if l.buf == nil {
		l.buf = buffers.Get().(*ioBuffers)
	}
	return l.buf.up
}

func (l *lent) Give() {
	if l.buf != nil {
		buffers.Put(l.buf)
		l.buf = nil
	}
}

// splice lets the kernel move all that comes, until the end. ok is false if it cannot, or when
// nothing comes for a while. An error breaks the tunnel. With frames it moves only the payload of the
// current frame, because the scanner must see every frame header.
func (t *tunnel) splice(to, from side, frames *frameScanner) (moved int64, ok bool, err error) {
	in, isConn := from.(*wire.Conn)
	out, areConns := to.(*wire.Conn)
	if !isConn || !areConns {
		return 0, false, nil
	}
	for {
		limit := int64(spliceMost)
		if frames != nil {
			limit = int64(min(frames.payload, spliceMost))
		}
		if limit < spliceLeast {
			from.SetReadDeadline(time.Time{})
			return moved, false, nil
		}
		from.SetReadDeadline(time.Now().Add(sliceLeast))
		n, ok, lost, err := in.Splice(out, limit)
		moved += n
		if frames != nil {
			frames.payload -= uint64(n)
		}
		if n > 0 {
			t.moved()
		}
		switch {
		case !ok:
			from.SetReadDeadline(time.Time{})
			return moved, false, nil
		case lost: // bytes in the pipe are lost, so nothing may follow them
			return moved, true, err
		case t.over.Load():
			return moved, true, errCut
		case err == nil && n == limit:
		case errors.Is(err, os.ErrDeadlineExceeded):
			from.SetReadDeadline(time.Time{})
			return moved, false, nil // nothing comes, and other connections need the pipe
		default:
			return moved, true, err
		}
	}
}

// arm sets the deadline of a read by the time that the tunnel may be idle. Without such a time
// there is no deadline to set for each message.
func (t *tunnel) arm(c side) {
	if t.idle > 0 {
		c.SetReadDeadline(time.Unix(0, t.last.Load()).Add(t.idle))
	}
}

// moved notes that bytes came.
func (t *tunnel) moved() {
	if t.idle > 0 {
		t.last.Store(time.Now().UnixNano())
	}
}

func (t *tunnel) tooLong() bool {
	return t.idle > 0 && time.Since(time.Unix(0, t.last.Load())) >= t.idle
}

// tunnels are all that are open.
type tunnels struct {
	mu   sync.Mutex
	open map[*tunnel]struct{}
}

func (l *tunnels) add(t *tunnel) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[*tunnel]struct{}{}
	}
	l.open[t] = struct{}{}
}

func (l *tunnels) remove(t *tunnel) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, t)
}

// sweep is called once a second. It ends the tunnels whose client or worker is on a host that cannot
// be reached any more. As long as there are bytes to send, TCP's keep-alive does not look.
// It also aborts tunnels that are still open at the deadline set by goAway.
func (l *tunnels) sweep(client time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t := range l.open {
		if t.overdue() || t.worker.Lost(t.lost) || client > 0 && t.client.Lost(client) {
			t.end()
		}
	}
}

// end breaks off all tunnels.
func (l *tunnels) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t := range l.open {
		t.end()
	}
}
