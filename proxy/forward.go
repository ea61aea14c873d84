package proxy

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/oserr"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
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
	// for timeouts and client disconnects.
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

// forward sends the request to the worker selected in d and relays the response. It returns nil if
// the client has been sent a response, even an aborted one.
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
func (p *Proxy) forward(x *exchange, d *route.Decision) *attemptError {
	t := p.target(d.Node)
	u := p.upstreamFor(x, t)
	x.attempts++
	since := x.start
	repeatable := p.isReplayable(x, d)
	// A request that cannot be resent needs a connection that the worker is not about to close. For
	// AJP, CPING checks that instead.
	once := !repeatable && !u.ajp
	for closed := 0; ; {
		want := pool.Criteria{Once: once, ServerName: x.serverName(u)}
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
			x.connecting = max(0, x.connecting) + time.Since(began)
		}
		f := p.sendOnConn(x, d, t, u, c)
		if f == nil {
			return nil
		}
		orphaned := f.err == errHostUnreachable && c.Orphaned()
		crossed := c.Reused && f.kind == failedClosed && (f.unread || orphaned)
		if orphaned {
			u.pool.Orphaned()
		} else if c.Reused && (f.unsent || f.kind == failedClosed) {
			u.pool.Closed(c, crossed)
		}
		if crossed && repeatable {
			repeatable, once = false, true
			x.attempts++
			continue
		}
		if !f.unsent {
			return f
		}
		if c.Reused || c.OlderThan(since) {
			continue
		}
		if closed++; closed == maxClosedNewConns {
			return f
		}
		since = time.Now()
	}
}

// shouldRedial reports whether to dial the session's worker again after its TLS handshake timed
// out. That worker accepted the connection, so it is only busy, and no other worker has the
// session. The request therefore waits for up to the response timeout.
func (x *exchange) shouldRedial(d *route.Decision, u *upstream, err error) bool {
	var dial *pool.DialError
	if x.sessionRoute == "" || x.sessionRoute != d.Node.Route || !errors.As(err, &dial) || !dial.Handshake || health.ReasonOf(dial.Err) != health.Late {
		return false
	}
	now := time.Now()
	return now.Sub(x.start) < x.matched.ResponseTimeout(u.timeout) && (x.deadline.IsZero() || now.Before(x.deadline)) && !x.gone()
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
		p.poolTimedOut(t)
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
	x.p.log.Debug("attempt failed", "request", x.id, "error", f.err)
	return &x.errStorage
}

// sendOnConn sends the request on c and relays the response. It always returns c to the pool or
// closes it.
func (p *Proxy) sendOnConn(x *exchange, d *route.Decision, t *target, u *upstream, c *workerConn) *attemptError {
	x.acquireBuffers()
	x.upstreamConn, x.upstream = c, u
	c.Private = c.Private || x.req.Login
	if u.ajp {
		return p.sendAJP(x, d, t, u, c)
	}
	lines := 0
	x.out, lines = p.appendRequest(x, x.out[:0], d, u, c)
	if limit := x.tuning.Limits.Headers; limit > 0 && lines > limit {
		// Close a new connection instead of pooling it, because the pool would count it as having
		// served a request.
		x.releaseConn(c.Exchanges > 0, -1)
		return x.recordFailure(attemptError{kind: failedLimit, err: errManyFields})
	}
	w := roundTrip{x: x, u: u, c: c, timeout: x.matched.ResponseTimeout(u.timeout)}
	c.SetWriteTimeout(w.timeout)
	if f := w.sendRequest(); f != nil {
		if f.kind == failedClientGone && planted.BlamedWorker.On() {
			t.health.Suspect(f.err)
		}
		x.stopPump()
		x.releaseConn(false, 0)
		return f
	}
	c.Private = c.Private || x.resp.Login
	t.health.Answered()
	d.Record(x.resp.Status >= 500)
	t.hour.Answered(statusClass(x.resp.Status), d.Session)
	x.recordSession(d)
	x.failedOver = x.failedOver || d.Changed
	if x.resp.Status == 101 {
		p.runTunnel(x, &w)
		x.releaseConn(false, 0)
		return nil
	}
	reusable := p.relayResponse(x, &w, nil)
	if x.pump.conn != nil || x.body.present {
		reusable = x.stopPump() && reusable
	}
	t.responses.Add(1)
	x.ended = x.now()
	t.duration.Add(int64(x.ended.Sub(w.began)))
	t.hour.Completed(x.resp.Status, x.ended.Sub(w.began))
	reusable = reusable && !x.resp.Close && x.upstreamBufLen == w.used && (x.resp.Minor > 0 || x.resp.KeepAlive)
	x.releaseConn(reusable, x.resp.KeepAliveTimeout)
	return x.withdrawnError()
}

// now returns the current time at half the cost of time.Now, by reading only the monotonic clock.
func (x *exchange) now() time.Time { return x.start.Add(time.Since(x.start)) }

// releaseConn returns the worker connection to its pool, or closes it if it is not reusable.
// keepAlive is the worker's Keep-Alive timeout in seconds, or -1 if it sent none.
func (x *exchange) releaseConn(reusable bool, keepAlive int) {
	c, from := x.upstreamConn, x.upstream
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

// A roundTrip is the state of one request on one worker connection.
type roundTrip struct {
	x         *exchange
	u         *upstream
	c         *workerConn
	timeout   time.Duration // the longest wait for data from the worker
	began     time.Time
	headerLen int // the length of the response headers in x.upstreamBuf
	used      int // the bytes of x.upstreamBuf consumed by the response
}

// sendRequest sends the request and reads the response headers into x.resp. If it fails, the caller
// must stop the pump and close the connection.
func (w *roundTrip) sendRequest() *attemptError {
	x, c, b := w.x, w.c, &w.x.body
	x.upstreamBufLen = 0
	expecting := x.expectsContinue()
	w.began = x.now()
	var n int
	var err error
	if b.isBuffered() {
		x.out = x.appendBufferedBody(x.out)
		var wrote int
		for now := w.began; ; now = time.Now() {
			x.setUpstreamDeadline(c, now, w.began.Add(w.timeout))
			wrote, n, err = c.WriteRead(x.out, x.upstreamBuf)
			// Try again if the deadline expired before anything was written, which can happen on a
			// busy host.
			if wrote > 0 || err != os.ErrDeadlineExceeded || w.x.p.isAborting() || now.Sub(w.began) > w.timeout {
				break
			}
		}
		if f := w.checkWrite(wrote, n, err); f != nil {
			return f
		}
	} else {
		if c.Stale() {
			return w.notSent(wire.ErrStale)
		}
		if !expecting {
			x.out = x.appendBufferedBody(x.out)
		}
		if wrote, err := c.Write(x.out); err != nil {
			if wrote == 0 && !b.taken {
				return w.notSent(err)
			}
			return w.closedBeforeResponse(err, expecting)
		}
		if !expecting {
			b.start, b.taken = b.end, true
			x.startPump(c)
		}
	}
	x.upstreamBufLen = n
	return w.readResponse(expecting, err != nil)
}

// checkWrite classifies the result of WriteRead. It returns nil if the response has started or can
// still arrive.
func (w *roundTrip) checkWrite(wrote, n int, err error) *attemptError {
	sent := wrote == len(w.x.out)
	switch {
	case n > 0 || err == nil || sent && errors.Is(err, os.ErrDeadlineExceeded):
		return nil
	case wrote == 0: // nothing was sent, for example because the connection was stale (wire.ErrStale)
		return w.notSent(err)
	case sent && (err == io.EOF || err == io.ErrUnexpectedEOF) && closedBeforeArrival(w.c):
		return w.notSent(errClosedBeforeResponse)
	}
	return w.closedBeforeResponse(err, !w.x.body.present)
}

// notSent returns the error for a connection that closed before the worker received any of the
// request, which is therefore intact.
func (w *roundTrip) notSent(err error) *attemptError {
	f := w.closedBeforeResponse(err, true)
	if f.kind == failedClosed {
		f.kind, f.dial, f.unsent = failedDial, health.Broken, true
	}
	return f
}

// closedBeforeArrival reports whether the worker closed the connection before its kernel received
// any of this request. A FIN acknowledges everything that arrived before it, and the SYN counts as
// one byte. A RST proves nothing, because it looks the same if the worker has read the request.
func closedBeforeArrival(c *workerConn) bool {
	acked, ok := c.Acked()
	return ok && acked <= 1+c.Before
}

// closedWithUnreadData reports whether the worker closed the connection without reading all that
// was sent, in which case its kernel sends RST. With TLS, a close_notify alert can precede the RST.
func closedWithUnreadData(c *workerConn, err error) bool {
	if err == io.EOF && c.TLS() != nil {
		c.SetReadDeadline(time.Now().Add(minPollInterval))
		_, err = c.NetConn().Read(make([]byte, 1))
	}
	return oserr.Is(err, syscall.ECONNRESET)
}

// closedBeforeResponse returns the error for a connection that failed before any response byte.
func (w *roundTrip) closedBeforeResponse(err error, untouched bool) *attemptError {
	if w.x.clientGone() {
		return w.x.recordFailure(attemptError{kind: failedClientGone, err: err})
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return w.x.recordFailure(attemptError{kind: failedTimeout, err: errResponseTimeout})
	}
	unread := closedWithUnreadData(w.c, err)
	if err == io.EOF || err == errTruncated {
		err = errClosedBeforeResponse
	}
	return w.x.recordFailure(attemptError{kind: failedClosed, bodyIntact: untouched, unread: unread, err: err})
}

// setUpstreamDeadline sets the read deadline of c to the earliest of three times: the next poll,
// the deadline argument, and the expiry of max_request_time.
func (x *exchange) setUpstreamDeadline(c *workerConn, now, deadline time.Time) {
	if !x.deadline.IsZero() && x.deadline.Before(deadline) {
		deadline = x.deadline
	}
	if left := deadline.Sub(now); left > maxPollInterval {
		c.Arm(now, minPollInterval, maxPollInterval)
	} else {
		left = max(left, time.Millisecond)
		c.Arm(now, left, left)
	}
}

// readResponse reads until the headers of the final response have arrived, and forwards any 1xx
// responses. The expecting argument is true if the client is waiting for 100 Continue. The silent
// argument is true if a poll interval has already passed without data.
func (w *roundTrip) readResponse(expecting, silent bool) *attemptError {
	x, c := w.x, w.c
	since := w.began // the time of the last progress
	if silent {
		if err := w.checkProgress(&since, &expecting); err != nil {
			return w.classifyWaitError(err)
		}
	}
	for {
		x.resp.Reset()
		x.resp.Head = x.method == "HEAD"
		head, err := w.readHeaders(&since, &expecting)
		if err != nil {
			return w.classifyWaitError(err)
		}
		if x.firstByte < 0 {
			x.firstByte = time.Since(w.began)
		}
		r := &x.resp
		if r.Status >= 200 || r.Status == 101 {
			if r.Status == 101 {
				if err := x.validateUpgrade(); err != nil {
					return x.recordFailure(attemptError{kind: failedResponse, err: err})
				}
			}
			w.headerLen = head
			if kind, _ := r.Body(); kind == http1.ByLength || kind == http1.ByChunks {
				return w.awaitFirstBodyBytes()
			}
			return nil
		}
		switch {
		case r.Status != 100:
			if err := x.downstream.writeInformational(r, x.upstreamBuf); err != nil {
				return x.recordFailure(attemptError{kind: failedClientGone, err: err})
			}
		case expecting:
			if err := x.downstream.writeInformational(r, x.upstreamBuf); err != nil {
				return x.recordFailure(attemptError{kind: failedClientGone, err: err})
			}
			expecting = false
			x.startPump(c)
		}
		x.upstreamBufLen = copy(x.upstreamBuf, x.upstreamBuf[head:x.upstreamBufLen])
		// Any number of 1xx responses can follow (RFC 9110, section 15.2). If a worker sends them
		// continuously, no read ever times out, so the client and the time limits are also checked
		// here.
		if time.Since(w.began) >= minPollInterval {
			since = time.Now()
			if err := w.checkProgress(&since, &expecting); err != nil {
				return w.classifyWaitError(err)
			}
		}
	}
}

// awaitFirstBodyBytes briefly holds back the response headers until body bytes arrive, so that both
// are sent together. If the worker dies in between, the client has received nothing, and the
// request can still be retried. There is no wait during an upload, because a worker that rejects it
// may send only headers.
func (w *roundTrip) awaitFirstBodyBytes() *attemptError {
	x := w.x
	if x.upstreamBufLen > w.headerLen || x.upstreamBufLen == len(x.upstreamBuf) || x.uploading() {
		return nil
	}
	n, err := w.readBriefly(x.upstreamBuf[x.upstreamBufLen:])
	x.upstreamBufLen += n
	if err != nil {
		return w.closedBeforeResponse(err, !x.body.present)
	}
	return nil
}

// readBriefly reads what the worker sends within firstBodyBytesWait. A timeout is not an error.
func (w *roundTrip) readBriefly(to []byte) (int, error) {
	now := time.Now()
	w.x.setUpstreamDeadline(w.c, now, now.Add(firstBodyBytesWait))
	n, err := w.c.Read(to)
	if n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		return n, nil
	}
	return 0, err
}

// readHeaders reads and parses one response header section, and returns its length.
func (w *roundTrip) readHeaders(since *time.Time, expecting *bool) (int, error) {
	x, c := w.x, w.c
	limits := http1.Limits{Line: w.u.maxHeaderBytes, Header: w.u.maxHeaderBytes}
	for {
		if x.upstreamBufLen > 0 {
			head, err := x.resp.Parse(x.upstreamBuf[:x.upstreamBufLen], limits)
			if err != nil {
				return 0, err
			}
			if head > 0 {
				return head, nil
			}
			if x.upstreamBufLen == len(x.upstreamBuf) {
				if x.upstreamBufLen >= w.u.maxHeaderBytes+bufferSize {
					return 0, errResponseHeadersTooLarge
				}
				x.growUpstreamBuf()
			}
		}
		now := time.Now()
		deadline := since.Add(w.timeout)
		if *expecting {
			deadline = w.began.Add(continueTimeout)
		}
		x.setUpstreamDeadline(c, now, deadline)
		n, err := c.Read(x.upstreamBuf[x.upstreamBufLen:])
		x.upstreamBufLen += n
		switch {
		case n > 0:
			*since = time.Now()
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		default:
			if err := w.checkProgress(since, expecting); err != nil {
				return 0, err
			}
		}
	}
}

// checkProgress runs after each poll interval without data from the worker. It returns an error if
// the client has disconnected, the upload has failed or a timeout has expired. After
// continueTimeout it sends 100 Continue on the worker's behalf and starts the upload.
func (w *roundTrip) checkProgress(since *time.Time, expecting *bool) error {
	x, now := w.x, time.Now()
	if m := &x.pump; m.conn != nil {
		if m.ended.Load() && m.clientErr != nil {
			return m.clientErr
		}
		if at := time.Unix(0, m.progress.Load()); at.After(*since) {
			*since = at
		}
	}
	err := w.checkAbort(now, *since, w.timeout)
	if !*expecting || now.Sub(w.began) < continueTimeout || err != nil && err != errResponseTimeout {
		return err
	}
	*expecting, *since = false, now
	if x.sendContinue() != nil {
		return errClientGone
	}
	x.startPump(w.c)
	return nil
}

// classifyWaitError converts an error from waiting for the response headers into an attemptError.
func (w *roundTrip) classifyWaitError(err error) *attemptError {
	x := w.x
	f := attemptError{kind: failedResponse, err: err}
	switch {
	case x.pump.conn != nil && x.pump.ended.Load() && x.pump.clientErr != nil:
		f.kind, f.err = failedBody, x.pump.clientErr
		if f.err == errClientGone {
			f.kind = failedClientGone
		}
	case err == errClientGone:
		f.kind = failedClientGone
	case err == errResponseTimeout, err == errRequestTimeout:
		f.kind = failedTimeout
	case err == errAborted || x.upstreamBufLen > 0 || x.firstByte >= 0: // no retry after an abort or once the worker has sent anything, even a 1xx response
	default:
		var bad *http1.Error
		if !errors.As(err, &bad) {
			return w.closedBeforeResponse(err, !x.body.present)
		}
	}
	return x.recordFailure(f)
}

// growUpstreamBuf doubles upstreamBuf to fit larger response headers.
func (x *exchange) growUpstreamBuf() {
	grown := make([]byte, 2*len(x.upstreamBuf))
	copy(grown, x.upstreamBuf[:x.upstreamBufLen])
	x.upstreamBuf = grown
}

// validateUpgrade returns an error unless the 101 response switches to the requested protocol.
func (x *exchange) validateUpgrade() error {
	switch to := bytesconv.UnsafeString(x.resp.Upgrade.Of(x.upstreamBuf)); {
	case x.upgrade == "":
		return errors.New("status 101 for a request without an Upgrade header")
	case !x.resp.ConnUpgrade:
		return errors.New("status 101 without Connection: Upgrade")
	case to == "":
		return errors.New("status 101 with a missing or conflicting Upgrade header")
	case !strings.EqualFold(to, x.upgrade):
		return errors.New("status 101 with an Upgrade header that does not match the request")
	}
	return nil
}

// expectsContinue reports whether the client is waiting for 100 Continue before it sends its body.
func (x *exchange) expectsContinue() bool { return x.req.Expect && x.body.present && !x.body.complete }

// sendContinue sends 100 Continue to the client.
func (x *exchange) sendContinue() error {
	if x.downstream == &x.h2 {
		return x.h2.writeInformational(&http1.Response{Status: 100}, nil)
	}
	x.out = append(x.out[:0], "HTTP/1.1 100 Continue\r\n\r\n"...)
	return x.h1.flush()
}
