package proxy

import (
	"errors"
	"time"

	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

// An attemptError describes why an attempt produced no response. The client has received nothing of
// a final response, so a retry or an error response is still possible.
type attemptError struct {
	kind       failureKind
	dial       health.Reason // why the dial failed; set only if kind is failedDial
	bodyIntact bool          // no body byte was sent or lost, so another worker can get the request
	unsent     bool          // nothing was sent at all, so the request can be resent to the same worker
	unread     bool          // the worker closed the connection with data unread
	err        error
}

type failureKind uint8

const (
	failedDial       failureKind = iota // no usable connection, so nothing was sent
	failedFull                          // the worker's connection pool is full
	failedClosed                        // the connection closed before any response byte
	failedResponse                      // the response is invalid or incomplete
	failedTimeout                       // the response timed out
	failedBody                          // reading the request body failed
	failedLimit                         // too many headers, or too large for an AJP packet
	failedClientGone                    // the client disconnected, or this replica is aborting
)

var (
	errRequestTimeout          = errors.New("max_request_time exceeded")
	errResponseTimeout         = errors.New("timed out waiting for response data from the worker")
	errHostUnreachable         = errors.New("the worker's host stopped responding")
	errAborted                 = errors.New("this replica is shutting down")
	errTruncated               = errors.New("the connection closed before the response was complete")
	errClosedBeforeResponse    = errors.New("the connection closed before a response was received")
	errResponseHeadersTooLarge = errors.New("the response headers are too large")
)

const (
	// While it waits for a worker, an exchange wakes up at an interval within these bounds to check
	// for timeouts and client disconnects. Most waits are parked after the first interval.
	minPollInterval, maxPollInterval = 250 * time.Millisecond, 500 * time.Millisecond
	// continueTimeout is how long a worker has to send 100 Continue before quorate sends it
	// instead.
	continueTimeout = time.Second
	// firstBodyBytesWait is how long response headers are held back for the first body bytes.
	firstBodyBytesWait = 50 * time.Millisecond
	// maxClosedNewConns is how many newly dialled connections can turn out to be closed before a
	// request gives up on the worker.
	maxClosedNewConns = 3
)

// A workerConn is a connection to a worker.
type workerConn = pool.Conn

// forward sends the request to the worker of x.attempt and relays the response. It returns nil if
// the client has been sent a response, even an aborted one, or if the request is parking.
//
// forward itself resends the request to the same worker in two cases.
//
// First, the worker closed the connection before its kernel received any of the request. The
// request had no effect, so any method can be resent. A restarted worker leaves many closed
// connections behind, so those dialled before this request or its last failure are skipped without
// limit. After maxClosedNewConns newer ones, forward concludes that the worker closes every
// connection and gives up.
//
// Second, the request raced with the worker closing an idle keep-alive connection, and the worker's
// kernel sent RST because the request was never read. A replayable request is resent once, to the
// same worker because it may hold the session. Every such connection has delivered a response
// before, so this cannot multiply the load on a failing worker. The same applies if this host's
// address has changed, which orphans its older connections.
func (p *Proxy) forward(x *exchange) *attemptError {
	a := &x.attempt
	a.target = p.workers.target(a.decision.Node)
	u := p.upstreamFor(x, a.target)
	x.result.attempts++
	a.since, a.closed, a.repeatable = x.timing.start, 0, p.isReplayable(x, &a.decision)
	a.once = !a.repeatable && !u.ajp // for AJP, CPING checks the connection instead
	return p.sendToWorker(x, u)
}

// sendToWorker sends the request on connections to u for as long as shouldResend allows.
func (p *Proxy) sendToWorker(x *exchange, u *upstream) *attemptError {
	d, t := &x.attempt.decision, x.attempt.target
	for {
		want := pool.Criteria{Once: x.attempt.once, ServerName: x.serverName(u)}
		c := x.takePinnedConn(u, want.ServerName)
		if c == nil {
			c = u.pool.GetMatching(want)
		}
		if c == nil {
			began := time.Now()
			var err error
			x.dialling, x.dialStart = t.health, began
			if c, err = u.pool.OpenMatching(want, nil, x.goneWhileDialling); err == pool.ErrClosed && !t.retired.Load() {
				u = p.upstreamFor(x, t) // the worker's address or the upstream settings have changed
				continue
			} else if x.shouldRedial(d, u, err) {
				continue
			} else if err != nil {
				return p.dialFailed(x, t, u, err)
			}
			x.timing.connecting = max(0, x.timing.connecting) + time.Since(began)
		}
		if f := p.sendOnConn(x, u, c); !x.shouldResend(f) {
			return f
		}
	}
}

// shouldResend reports whether to send the request to the same worker again after the result f of
// sendOnConn, and reports a closed connection to the pool.
func (x *exchange) shouldResend(f *attemptError) bool {
	if f == nil {
		return false
	}
	a, u, c := &x.attempt, x.trip.u, x.trip.c
	orphaned := f.err == errHostUnreachable && c.Orphaned()
	crossed := c.Reused && f.kind == failedClosed && (f.unread || orphaned)
	if orphaned {
		u.pool.Orphaned()
	} else if c.Reused && (f.unsent || f.kind == failedClosed) {
		u.pool.Closed(c, crossed)
	}
	switch {
	case crossed && a.repeatable:
		a.repeatable, a.once = false, true
		x.result.attempts++
		return true
	case !f.unsent:
		return false
	case c.Reused || c.OlderThan(a.since):
		return true
	}
	a.closed++
	a.since = time.Now()
	return a.closed < maxClosedNewConns
}

// shouldRedial reports whether to dial the session's worker again after its TLS handshake timed
// out. That worker accepted the connection, so it is only busy, and no other worker has the
// session. The request therefore waits for up to the response timeout.
func (x *exchange) shouldRedial(d *route.Decision, u *upstream, err error) bool {
	var dial *pool.DialError
	if x.result.sessionRoute == "" || x.result.sessionRoute != d.Node.Route || !errors.As(err, &dial) || !dial.Handshake || health.ReasonOf(dial.Err) != health.Late {
		return false
	}
	now := time.Now()
	return now.Sub(x.timing.start) < x.matched.ResponseTimeout(u.timeout) && !x.timing.expired(now) && !x.gone()
}

// dialFailed converts an error from the pool into an attemptError, and reports it to the health
// checker if the worker is at fault.
func (p *Proxy) dialFailed(x *exchange, t *target, u *upstream, err error) *attemptError {
	f := attemptError{kind: failedDial, bodyIntact: true, err: err}
	var dial *pool.DialError
	switch {
	case x.clientGone():
		f.kind = failedClientGone
	case errors.Is(err, pool.ErrFull):
		f.kind = failedFull
		p.workers.poolTimedOut(t)
	case errors.Is(err, pool.ErrClosed): // the worker has been removed
		f.dial = health.Refused
	case errors.As(err, &dial):
		err = health.ExplainTLS(dial.Err)
		f.dial = health.ReasonOf(err)
		if !u.isUpgradeConnector { // a separate upgrade connector does not reflect the worker's health
			t.health.DialFailed(f.dial, err)
		}
	default:
		f.dial = health.Local
	}
	return x.recordFailure(f)
}

func (x *exchange) recordFailure(f attemptError) *attemptError {
	x.errStorage = f
	x.p.log.Debug("attempt failed", "request", x.req.id, "error", f.err)
	return &x.errStorage
}

// sendOnConn sends the request on c and relays the response. It returns c to the pool or closes it,
// unless the request is parking.
func (p *Proxy) sendOnConn(x *exchange, u *upstream, c *workerConn) *attemptError {
	x.acquireBuffers()
	x.upstreamConn, x.upstream = c, u
	c.Private = c.Private || x.req.Login
	x.trip = roundTrip{x: x, u: u, c: c, timeout: x.matched.ResponseTimeout(u.timeout)}
	if u.ajp {
		return p.sendAJP(x)
	}
	lines := 0
	x.out, lines = p.appendRequest(x, x.out[:0], &x.attempt.decision, u, c)
	if x.tuning.Limits.exceedsHeaders(lines) {
		// Close a new connection instead of pooling it, because the pool would count it as having
		// served a request.
		x.releaseConn(c.Exchanges > 0, -1)
		return x.recordFailure(attemptError{kind: failedLimit, err: errManyFields})
	}
	c.SetWriteTimeout(x.trip.timeout)
	return p.handleResponse(x, nil, x.trip.sendRequest())
}

// handleResponse relays the response whose headers have arrived, or gives up the connection after
// the failure f. k is nil for an HTTP worker.
func (p *Proxy) handleResponse(x *exchange, k *ajpExchange, f *attemptError) *attemptError {
	w, d, t := &x.trip, &x.attempt.decision, x.attempt.target
	if x.isParking() {
		return nil
	}
	if f != nil {
		if f.kind == failedClientGone && planted.BlamedWorker.On() {
			t.health.Suspect(f.err)
		}
		if x.isAbandoned(f) {
			d.Record(true)
		}
		x.pump.stop()
		x.releaseConn(false, 0)
		return f
	}
	w.since, w.quiet = time.Time{}, false
	w.c.Private = w.c.Private || x.resp.Login
	t.health.Answered()
	d.Record(x.resp.Status >= 500)
	t.hour.Answered(statusClass(x.resp.Status), d.Session)
	x.recordSession(d)
	x.result.failedOver = x.result.failedOver || d.Changed
	if x.resp.Status == 101 {
		w.runTunnel()
		return nil
	}
	return p.completeResponse(x, k, p.relayResponse(x, w, k))
}

// completeResponse records a response that has been relayed, and releases its connection.
func (p *Proxy) completeResponse(x *exchange, k *ajpExchange, reusable bool) *attemptError {
	if x.isParking() {
		return nil
	}
	w, t, keepAlive := &x.trip, x.attempt.target, -1
	if k != nil {
		t.node.Denies(x.resp.Status == 403 && k.stream.Refuses())
		reusable = reusable && k.stream.Reusable() && k.at == k.n && !k.bodyWithheld
	} else {
		if x.pump.conn != nil || x.body.present {
			reusable = x.pump.stop() && reusable
		}
		reusable = reusable && !x.resp.Close && x.upstreamBufLen == w.used && (x.resp.Minor > 0 || x.resp.KeepAlive)
		keepAlive = x.resp.KeepAliveTimeout
	}
	t.responses.Add(1)
	x.timing.ended = x.timing.now()
	t.duration.Add(int64(x.timing.ended.Sub(w.began)))
	t.hour.Completed(x.resp.Status, x.timing.ended.Sub(w.began))
	x.releaseConn(reusable, keepAlive)
	return x.withdrawnError()
}

// releaseConn returns the worker connection to its pool, or closes it if it is not reusable.
// keepAlive is the worker's Keep-Alive timeout in seconds, or -1 if it sent none.
func (x *exchange) releaseConn(reusable bool, keepAlive int) {
	c, from := x.upstreamConn, x.upstream
	x.spot.Leave()
	x.endStream()
	x.upstreamConn, x.upstream = nil, nil
	switch {
	case c == nil:
	case reusable && c.Private:
		x.pinConn(from, c, keepAlive)
	case reusable:
		from.pool.Put(c, keepAlive)
	default:
		// Reset the connection after an incomplete body: a worker that is not reading would not see
		// a FIN queued behind the data.
		from.pool.Drop(c, x.body.truncated)
	}
}
