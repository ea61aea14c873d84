package proxy

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/pace"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/internal/windowbudget"
	"github.com/quorate/quorate/proxy/wire"
)

// Closing a listener resets the connections in its accept queue, so a graceful shutdown empties the
// queue first:
//
//   - It accepts until no connection has arrived for queueQuietTime, but for at most maxQueueDrain,
//     because new clients may never stop arriving.
//   - A client that has connected but not sent anything enters the queue late. If there can be such
//     clients, accepting continues for wire.MaxDeferral.
//   - It then minimizes the backlog and accepts what the kernel reports as queued. The listener
//     closes as soon as the queue is empty, or after another maxQueueDrain.
const (
	queueQuietTime = 2 * time.Millisecond
	maxQueueDrain  = 1200 * time.Millisecond
)

// acceptBackoff is the pause after a persistent accept error, such as running out of file
// descriptors.
const acceptBackoff = 20 * time.Millisecond

// maxFailedAccepts is how many consecutive errors are attributed to single connections and retried without a pause.
const maxFailedAccepts = 100

// acceptBatch is how many connections a TLS listener accepts before it lets other work run. Their setup
// precedes the paced part of the handshake, so a full accept queue would otherwise occupy all CPUs.
const acceptBatch = 16

// A clientSet holds the listeners, and counts their connections.
type clientSet struct {
	listeners  []*listener
	httpsPort  string // the port of the first TLS listener
	handshakes handshakePacer

	open              atomic.Int64
	h2                atomic.Int64 // open HTTP/2 connections
	tcp               atomic.Int64 // open connections to TCP listeners
	acceptedInDrain   atomic.Int64 // open connections that were accepted while draining
	lingering         atomic.Int64 // connections in a lingering close
	acceptErrorLogged atomic.Int64 // when an accept error was last logged, in Unix seconds

	linger           time.Duration // the time limit of a lingering close
	windows          *windowbudget.Budget
	parkAfter        time.Duration // the idle time before a connection is parked
	slowResponseTime time.Duration // the wait for response headers before a request is parked
}

// A listener accepts client connections on one address. It enforces the connection limit and starts
// a goroutine for each connection.
type listener struct {
	net.Listener
	p                *Proxy
	label            string
	port             int
	tls              *tls.Config  // nil for plain text
	tcp              *tcpListener // nil for HTTP
	clientCA         func() *x509.CertPool
	checkClient      func(tls.ConnectionState) error
	verified         *clientca.Conns // can be nil
	certHeaders      string          // see Listener.ClientCertHeaders
	h1, h2c          bool            // the protocols allowed without TLS; with TLS, ALPN decides
	proxied          bool            // connections start with a PROXY header
	redirect         bool            // redirect all requests to HTTPS
	kept             bool            // systemd keeps the socket open after exit; see Listener.Kept
	open             atomic.Int64
	requests         atomic.Uint64
	drainDeadline    time.Time    // the end of the first phase of draining; used only by the accept goroutine
	deferredUntil    time.Time    // the latest time at which deferred connections can arrive; accept goroutine only
	files            wire.Files   // detects a shortage of file descriptors; accept goroutine only
	proxyErrorLogged atomic.Int64 // when a missing PROXY header was last logged, in Unix seconds
	closed           sync.Once
	done             chan struct{} // closed when the listener closes

	handshakeFailures handshakeFailures

	mu      sync.Mutex
	clients map[*clientConn]struct{}
	stopped bool
	queue   *wire.Acceptor // nil before Run
}

// socketPort returns the port of the listener's socket, or 0 if it has none.
func (c *Listener) socketPort() int {
	if c.Listener != nil {
		if a, ok := c.Listener.Addr().(*net.TCPAddr); ok {
			return a.Port
		}
	}
	return 0
}

// addListener adds a listener for c to p.
func (p *Proxy) addListener(c Listener) {
	l := &listener{
		Listener:    c.Listener,
		p:           p,
		label:       c.Listener.Addr().String(),
		proxied:     c.ProxyProtocol,
		redirect:    c.RedirectToHTTPS,
		port:        cmp.Or(c.RulesPort, c.socketPort()),
		clientCA:    c.ClientCAs,
		checkClient: c.CheckClient,
		verified:    c.Verified,
		certHeaders: c.ClientCertHeaders,
		kept:        c.Kept,
		done:        make(chan struct{}),
		clients:     map[*clientConn]struct{}{},
	}
	if c.TCP != nil {
		l.tcp = newTCPListener(*c.TCP)
		l.tls = c.TLS
	} else {
		l.setUpHTTP(c)
	}
	p.clients.listeners = append(p.clients.listeners, l)
}

// setUpHTTP selects the versions of HTTP that l accepts.
func (l *listener) setUpHTTP(c Listener) {
	p := l.p
	names := c.Protocols
	if len(names) == 0 {
		names = []string{"http/1.1"}
		if c.TLS != nil {
			names = []string{"h2", "http/1.1"}
		}
	}
	l.h1 = slices.Contains(names, "http/1.1")
	if c.TLS != nil {
		l.tls = c.TLS.Clone()
		l.tls.NextProtos = names
		if l.h1 { // also list http/1.0, or crypto/tls would reject a client that offers only that
			l.tls.NextProtos = append(slices.Clip(names), "http/1.0")
		}
		if p.clients.httpsPort == "" {
			_, p.clients.httpsPort, _ = net.SplitHostPort(l.label)
		}
	} else {
		l.h2c = slices.Contains(names, "h2")
	}
}

// prepareAccept creates the acceptor, unless the listener is already closed.
func (l *listener) prepareAccept() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.stopped:
	case l.tcp != nil: // the worker may speak first
		l.queue, err = wire.NewEagerAcceptor(l.Listener)
	default:
		l.queue, err = wire.NewAcceptor(l.Listener)
	}
	return err
}

// serve accepts connections until the listener is closed.
func (l *listener) serve() error {
	defer l.Close()
	if l.queue == nil {
		return nil
	}
	for accepted := 1; ; accepted++ {
		if l.tls != nil && accepted%acceptBatch == 0 {
			pace.Yield()
		}
		c, err := l.accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		l.admitConn(c)
	}
}

// admitConn starts serving a new connection, if there is room for it.
func (l *listener) admitConn(tcp wire.Socket) {
	p := l.p
	l.countConn(+1)
	conn, err := wire.Over(tcp)
	if err != nil {
		tcp.Close()
		l.removeConn(nil)
		return
	}
	t := p.tuning.Load()
	conn.SetWriteTimeout(t.Timeouts.Write)
	c := &clientConn{l: l, conn: conn, tuning: t, acceptedInDrain: p.shutdown.draining.Load()}
	var hasRoom bool
	if l.tcp != nil {
		hasRoom = l.hasRoomForTCP(conn, &t.Limits)
	} else {
		hasRoom = l.makeRoomForHTTP(c)
	}
	if !hasRoom {
		l.removeConn(nil)
		return
	}
	if c.acceptedInDrain {
		p.clients.acceptedInDrain.Add(1)
	}
	l.mu.Lock()
	l.clients[c] = struct{}{}
	l.mu.Unlock()
	p.goroutines.Serve(c)
}

// makeRoomForHTTP reports whether c is to be served, and closes it otherwise. If no idle connection can make
// room for it, up to 10% more connections than the limit are served an error response. Beyond that, or if file
// descriptors are scarce, it is closed.
func (l *listener) makeRoomForHTTP(c *clientConn) bool {
	p := l.p
	open := p.clients.open.Load() - p.clients.tcp.Load()
	limit := int64(c.tuning.Limits.Connections)
	isScarce := l.files.Scarce(c.conn)
	isFull := limit > 0 && open-p.exhaustion.closing.Load() > limit
	switch {
	case !isScarce && (!isFull || p.reclaimIdle()):
	case isScarce && p.freeDescriptors() && p.exhaustion.replaceBorrower(nil, c):
		c.closeAfterRequest()
	case isScarce:
		p.recordRefusal(errFilesScarce)
		p.stats.acceptFailures.Add(1)
		p.logAcceptError(errFilesScarce)
		c.conn.Close()
		return false
	case open > limit+limit/10+1:
		p.recordRefusal(errTooManyConns)
		p.stats.countLocalResponse(local.Limit)
		c.conn.Close()
		return false
	default:
		p.recordRefusal(errTooManyConns)
		p.stats.countLocalResponse(local.Limit)
		c.overLimit = true
	}
	return true
}

// countConn changes the numbers of open connections.
func (l *listener) countConn(delta int64) {
	l.open.Add(delta)
	l.p.clients.open.Add(delta)
	if l.tcp != nil {
		l.p.clients.tcp.Add(delta)
	}
}

// Run implements goroutines.Job. It serves the connection until it closes or is parked (see
// parkAfter).
func (c *clientConn) Run() {
	switch {
	case !c.setUp():
		c.close()
	case c.l.tcp != nil:
		c.serveTCP()
	default:
		c.serve(false)
	}
}

// close closes the connection and its pinned worker connections.
func (c *clientConn) close() {
	c.l.verified.Remove((*verifiedConn)(c))
	c.conn.Close()
	c.pinned.closeAll()
	c.countBytes(c.l.p.stats.nextShard())
	c.l.removeConn(c)
}

// removeConn unregisters a closed connection. c is nil if the connection was never served.
func (l *listener) removeConn(c *clientConn) {
	l.countConn(-1)
	if c != nil {
		c.releaseClient()
		if c.acceptedInDrain {
			l.p.clients.acceptedInDrain.Add(-1)
		}
		l.mu.Lock()
		delete(l.clients, c)
		l.mu.Unlock()
		if c.reclaimed.Load() {
			l.p.exhaustion.closing.Add(-1)
			l.p.exhaustion.replaceBorrower(c, nil)
		}
	}
}

// interrupt unblocks the I/O of the connections that match the predicate, which makes them close.
func (l *listener) interrupt(whom func(*clientConn) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.clients {
		if whom(c) {
			c.conn.Interrupt()
		}
	}
}

// claimIfIdle, claimIfIdleAndOld and claimAny are predicates for listener.interrupt. claimIfIdle
// selects an idle HTTP/1 connection. It tells an HTTP/2 connection to stop instead; that connection
// closes itself after its last response.
func claimIfIdle(c *clientConn) bool {
	if h := c.h2.Load(); h != nil {
		h.Stop()
	}
	return c.idle.CompareAndSwap(true, false)
}
func claimIfIdleAndOld(c *clientConn) bool { return !c.acceptedInDrain && claimIfIdle(c) }
func claimAny(c *clientConn) bool          { c.idle.Store(false); return true }

// clearInterrupt undoes listener.interrupt for c, unless the proxy is aborting. It takes l.mu so
// that it runs after any interrupt call that is in progress.
func (l *listener) clearInterrupt(c *clientConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.p.isAborting() {
		c.conn.Resume()
	}
}

// startDrain wakes the accept goroutine, which empties the queue and closes the listener. If
// nothing is accepting, it closes the listener itself.
func (l *listener) startDrain() {
	if !l.p.shutdown.running.Load() || l.queue == nil || l.queue.SetDeadline(time.Now()) != nil {
		l.Close()
	}
}

// accept returns the next connection. During a graceful shutdown it closes the listener once the
// queue is empty, or immediately if the socket and its queue stay open for the next process.
func (l *listener) accept() (wire.Socket, error) {
	quiet := false // no connection has arrived for queueQuietTime
	for failed := 0; ; {
		closing := l.p.shutdown.closing.Load()
		if closing && (l.kept || l.p.shutdown.released.Load() || !l.continueDraining(quiet)) {
			l.Close()
			return nil, net.ErrClosed
		}
		c, err := l.queue.AcceptTCP()
		switch {
		case err == nil:
			return c, nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			quiet = closing
		case !errors.As(err, new(syscall.Errno)) || oserr.Is(err, syscall.EBADF, syscall.EINVAL, syscall.ENOTSOCK):
			return nil, err // the listener itself is unusable
		case failed < maxFailedAccepts && !oserr.Is(err, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM):
			// Retry immediately: accept(2) also returns errors that affect only the new connection,
			// such as EHOSTUNREACH.
			failed++
		default:
			l.p.stats.acceptFailures.Add(1)
			l.p.logAcceptError(err)
			if !l.p.reclaimIdle() {
				l.p.recordRefusal(err)
			}
			if syncutil.Sleep(l.p.shutdown.lifetime, acceptBackoff) != nil {
				return nil, net.ErrClosed
			}
		}
	}
}

// errFilesScarce means that a client was refused to preserve the last free file descriptors.
var errFilesScarce = fmt.Errorf("%w: the remaining file descriptors are reserved for internal use", syscall.EMFILE)

// logAcceptError logs err, at most once a minute.
func (p *Proxy) logAcceptError(err error) {
	if onceAMinute(&p.clients.acceptErrorLogged) {
		p.log.Error("cannot accept connections", "error", err)
	}
}

// onceAMinute rate-limits a log message. It reports whether a minute has passed since the Unix time
// stored in its argument, and if so stores the current time there.
func onceAMinute(last *atomic.Int64) bool {
	now, then := time.Now().Unix(), last.Load()
	return now-then >= 60 && last.CompareAndSwap(then, now)
}

// continueDraining reports whether a draining listener should accept again, and sets the deadline
// for that call.
func (l *listener) continueDraining(quiet bool) bool {
	if l.drainDeadline.IsZero() {
		// Hurry reads the list of all sockets. That can take a second, so the time limits start afterwards.
		if l.queue.Hurry() {
			l.deferredUntil = time.Now().Add(wire.MaxDeferral)
		}
		l.drainDeadline = time.Now().Add(maxQueueDrain)
	}
	now := time.Now()
	if (quiet && now.After(l.deferredUntil)) || now.After(l.drainDeadline) {
		l.queue.Shorten()
		if !l.queue.Queued() || now.After(l.drainDeadline.Add(maxQueueDrain)) {
			return false
		}
	}
	return l.queue.SetDeadline(now.Add(queueQuietTime)) == nil
}

func (l *listener) Close() error {
	l.mu.Lock()
	l.stopped = true
	all := net.Listener(l.queue)
	if l.queue == nil {
		all = l.Listener
	}
	l.mu.Unlock()
	err := all.Close()
	l.closed.Do(func() { close(l.done) })
	return err
}

// lingerIf performs a lingering close if the linger argument is true: it discards the client's
// input for a while. Closing with unread input would reset the connection, and the client could
// lose the response (RFC 9112, section 9.6). Without lingering, it only half-closes the connection.
func (l *listener) lingerIf(c *wire.Conn, linger bool) {
	if !linger || !l.p.withLingerSlot(func() { c.Linger(l.p.clients.linger, min(l.p.clients.linger, lingerIdleTimeout)) }) {
		_ = c.CloseWrite() // sends what WriteMore has held back, which a reset would discard
	}
}

// withLingerSlot calls the wait function, which delays closing a connection. It skips the call and
// returns false if too many connections are already lingering or the proxy is aborting.
func (p *Proxy) withLingerSlot(wait func()) bool {
	limit := int64(p.tuning.Load().Limits.Connections)
	now := p.clients.lingering.Add(1)
	defer p.clients.lingering.Add(-1)
	if p.isAborting() || (limit > 0 && now > max(limit/10, 16)) {
		return false
	}
	wait()
	return true
}

const (
	// lingerTimeout limits the total time of a lingering close, and lingerIdleTimeout the time
	// without input.
	lingerTimeout     = 5 * time.Second
	lingerIdleTimeout = time.Second
)
