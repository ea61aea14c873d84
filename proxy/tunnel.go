package proxy

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/internal/parking"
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
	token := x.req.text(r.Upgrade)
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

// runTunnel starts copying bytes in both directions after a 101 response, and parks the request. The
// tunnel lasts until both ends have closed, either end fails, a timeout of upstream.upgrade expires,
// or this replica shuts down. The request counts as in flight until then.
func (p *Proxy) runTunnel(x *exchange, w *roundTrip) {
	x.spot.Leave() // the tunnel watches the connections from now on
	x.client.tunnelled, x.client.closing = true, true
	client, tcp := x.downstream.switchProtocols(&x.resp, x.rewriteResponse(&x.resp, x.upstreamBuf, w.u))
	tcp.SetKeepAlive(true) // detects a client that has vanished
	settings := &x.tuning.upstream.Upgrade
	t := &tunnel{p: p, request: &x.spot, client: client, worker: w.c.Conn,
		idle: settings.IdleTimeout, halfClosedTimeout: settings.HalfClosedTimeout, hostTimeout: w.u.hostTimeout}
	first := x.upstreamBuf[w.headerLen:x.upstreamBufLen]
	if strings.EqualFold(x.upgrade, "websocket") {
		t.frames = new(frameScanner)
		t.frames.scan(first, false)
	}
	x.tunnel = t
	x.beginStream()
	x.out = append(x.out, first...)
	x.result.sent += int64(len(first))
	if _, err := client.Write(x.out); err != nil {
		x.result.closedBy, x.result.cause = "client", err
	} else if behind := x.req.buf[x.body.raw:x.req.buffered]; len(behind) > 0 { // sent without waiting for the 101 response
		x.body.total += int64(len(behind))
		if _, err := w.c.Write(behind); err != nil {
			x.result.closedBy, x.result.cause = "worker", err
		}
	}
	if x.result.closedBy != "" || p.isAborting() {
		x.releaseConn(false, 0)
		return
	}
	x.req.buffered = x.body.raw
	x.releaseBuffers()
	x.shrinkClientBuf()
	if p.streamMustClose(x) {
		t.goAway()
	}
	t.requestID = x.req.id
	t.recordActivity()
	t.toWorker = tunnelDirection{t: t, from: client, to: t.worker, sender: "client", receiver: "worker"}
	t.toClient = tunnelDirection{t: t, from: t.worker, to: client, sender: "worker", receiver: "client", frames: t.frames}
	t.copying.Store(2)
	p.goroutines.Serve(&t.toWorker)
	p.goroutines.Serve(&t.toClient)
	x.awaitTunnelEnd()
}

// awaitTunnelEnd completes the request if its tunnel has ended, and otherwise parks it.
func (x *exchange) awaitTunnelEnd() {
	t := x.tunnel
	if t.copying.Load() > 0 {
		x.resumeAt = atTunnelEnd
		return
	}
	x.result.sent += t.toClient.moved
	x.body.total += t.toWorker.moved
	if why := t.aborted.Load(); t.goingAway() {
		x.result.closedBy = "quorate"
	} else if why != nil {
		x.result.closedBy, x.result.cause = why.by, why.err
	}
	x.releaseConn(false, 0)
}

// A tunnelEnd is one end of a tunnel: a connection or an HTTP/2 stream. The methods are those of
// wire.Conn.
type tunnelEnd interface {
	parking.Source
	ReadEach(wire.Consumer) (int, error)
	TryRead([]byte) (int, error)
	Write([]byte) (int, error)
	TryWrite([]byte) int
	CloseWrite() error
	SetReadDeadline(time.Time) error
	Interrupt()
	Lost(time.Duration) bool
	Unacknowledged() bool
}

// A tunnel joins a client and a worker after a protocol upgrade.
type tunnel struct {
	p         *Proxy
	request   *parking.Spot // woken when both directions have ended
	requestID string
	client    tunnelEnd
	worker    *wire.Conn
	frames    *frameScanner // tracks the worker's WebSocket frames; nil for other protocols

	toWorker, toClient tunnelDirection
	copying            atomic.Int32 // the number of directions that have not ended

	// deadline is when checkTunnels aborts a tunnel that is closing, in nanoseconds since Proxy.started.
	// It is 0 until goAway is called.
	deadline     atomic.Int64
	idle         time.Duration               // the idle timeout; 0 disables it
	hostTimeout  time.Duration               // see upstream.hostTimeout
	lastActivity atomic.Int64                // when data last arrived, in nanoseconds since Proxy.started
	checks       atomic.Int32                // how many more times checkTunnels has to check this tunnel
	aborted      atomic.Pointer[tunnelError] // the first reason to abort; nil if there was none

	halfClosed        atomic.Bool   // a direction has ended with EOF
	halfClosedTimeout time.Duration // the idle timeout from then on; 0 disables it

	mu    sync.Mutex
	ended bool // check must no longer use the connections
}

// A tunnelError is a reason to abort a tunnel, with the party that the access log attributes it to.
type tunnelError struct {
	by  string
	err error
}

func (e *tunnelError) Error() string { return e.err.Error() }

var (
	errTunnelShutdown   = &tunnelError{"quorate", errAborted}
	errTunnelPanicked   = &tunnelError{"quorate", errors.New("internal error")}
	errTunnelIdle       = &tunnelError{"quorate", errors.New("no traffic for upstream.upgrade.idle_timeout")}
	errTunnelHalfClosed = &tunnelError{"quorate", errors.New("no traffic for upstream.upgrade.half_closed_timeout")}
	errTunnelClientLost = &tunnelError{"client", errors.New("the client's host is unreachable")}
	errTunnelWorkerLost = &tunnelError{"worker", errHostUnreachable}
)

// abort interrupts both directions. Only the first reason is kept, because the later ones follow from it.
func (t *tunnel) abort(why *tunnelError) {
	t.aborted.CompareAndSwap(nil, why)
	t.client.Interrupt()
	t.worker.Interrupt()
}

func (t *tunnel) isAborted() bool { return t.aborted.Load() != nil }

// halfClose records that a direction has ended with EOF, and reports whether it is the first.
func (t *tunnel) halfClose() (first bool) {
	t.lastActivity.Store(int64(time.Since(t.p.started))) // before the flag, so that check never sees an older time
	first = !t.halfClosed.Swap(true)
	t.scheduleChecks()
	return first
}

// halfClosedTimeoutRuns reports whether the tunnel is aborted if it stays idle for halfClosedTimeout.
func (t *tunnel) halfClosedTimeoutRuns() bool { return t.halfClosedTimeout > 0 && t.halfClosed.Load() }

// recordActivity is called before data is forwarded. It restarts the idle timeout, and makes sure that
// the data will be acknowledged.
func (t *tunnel) recordActivity() {
	if t.idle > 0 || t.halfClosed.Load() {
		t.lastActivity.Store(int64(time.Since(t.p.started)))
	}
	t.scheduleChecks()
}

// idleDeadline returns when the idle timeout expires, or the zero time if there is none.
func (t *tunnel) idleDeadline() time.Time {
	if t.idle <= 0 {
		return time.Time{}
	}
	return t.p.started.Add(time.Duration(t.lastActivity.Load()) + t.idle)
}

func (t *tunnel) idleTimedOut() bool { return t.idle > 0 && !time.Now().Before(t.idleDeadline()) }

// checksPerWrite is 2 because the first check can run before the write has started.
const checksPerWrite = 2

// scheduleChecks adds t to the tunnels that checkTunnels checks.
func (t *tunnel) scheduleChecks() {
	if t.checks.Load() != checksPerWrite && t.checks.Swap(checksPerWrite) == 0 {
		s := &t.p.streams
		s.checkMu.Lock()
		defer s.checkMu.Unlock()
		s.toCheck = append(s.toCheck, t)
	}
}

// checkTunnels is called once a second. It aborts the tunnels whose client or worker host has become
// unreachable, which TCP keep-alive does not detect while data is unacknowledged. It also aborts
// tunnels that are still open at the deadline set by goAway, and half-closed tunnels that are idle.
// Other idle tunnels cost nothing here.
func (s *streamSet) checkTunnels(clientTimeout time.Duration) {
	// Do not hold the lock during the system calls, because every tunnel with new data would wait for it.
	s.checkMu.Lock()
	s.checking = append(s.checking, s.toCheck...)
	clear(s.toCheck)
	s.toCheck = s.toCheck[:0]
	s.checkMu.Unlock()
	s.checking = slices.DeleteFunc(s.checking, func(t *tunnel) bool { return !t.check(clientTimeout) })
}

// check aborts t if necessary, and reports whether it has to be checked again.
func (t *tunnel) check(clientTimeout time.Duration) (again bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ended:
	case t.isOverdue():
		t.abort(errTunnelShutdown)
	case t.worker.Lost(t.hostTimeout):
		t.abort(errTunnelWorkerLost)
	case clientTimeout > 0 && t.client.Lost(clientTimeout):
		t.abort(errTunnelClientLost)
	case t.halfClosedTimeoutRuns() && time.Since(t.p.started)-time.Duration(t.lastActivity.Load()) >= t.halfClosedTimeout:
		t.abort(errTunnelHalfClosed)
	case t.goingAway() || t.halfClosedTimeoutRuns() || t.worker.Unacknowledged() || clientTimeout > 0 && t.client.Unacknowledged():
		return true
	default:
		return t.checks.Add(-1) > 0
	}
	return false
}
