package proxy

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// failure says why a try gave no answer; nothing has been sent to the client.
type failure struct {
	kind      failureKind
	dial      health.Reason // with failedDial
	untouched bool          // no byte of the body was sent or lost: another worker may get the request
	unsent    bool          // no byte of the head was sent, either: the same worker may get it on another connection
	unread    bool          // the worker closed the connection without having read all that was sent
	err       error
}

type failureKind uint8

const (
	failedDial   failureKind = iota // no connection, so nothing was sent
	failedFull                      // all connections of the node are busy
	failedEarly                     // the connection ended before a byte of an answer
	failedAnswer                    // what came is no answer
	failedLate                      // no answer in time
	failedBody                      // the client's body failed
	failedLimit                     // more headers than a worker takes, or a head that does not fit a packet of AJP
	failedGone                      // the client has left, or this replica stops
)

var (
	errLate   = errors.New("max_request_time exceeded")
	errSilent = errors.New("timed out waiting for response data from the worker")
	errLost   = errors.New("the worker's host stopped responding")
	errCut    = errors.New("this replica is shutting down")
	errShort  = errors.New("the connection closed before the response was complete")
	errEarly  = errors.New("the connection closed before a response was received")
	errHead   = errors.New("the response headers are too large")
)

const (
	// While a worker is silent, quorate looks whether the client has left: first after sliceLeast
	// to sliceMost, then again after each such slice.
	sliceLeast, sliceMost = 250 * time.Millisecond, 500 * time.Millisecond
	// expectTime is how long a worker has to say 100 Continue. Then quorate says it.
	expectTime = time.Second
	// followTime is how long the head of an answer waits for the first bytes of the body.
	followTime = 50 * time.Millisecond
	// newConnections is how many connections that were dialled for a request it may find closed.
	newConnections = 3
)

// upConn is a connection to a worker.
type upConn = pool.Conn

// forward sends the request to the node of d and relays the answer. nil: the client has been
// answered, as far as possible.
//
// If the worker closed a connection before its kernel had a byte of the request, nothing happened
// there, and forward sends any request again to the same node. Connections that were dialled before
// this request, or before its last failure, are not counted: a restart of the worker leaves many of
// them, all closed. After newConnections later ones it gives up, because such a worker closes every
// connection.
//
// A request can also cross with the end of a connection that was idle before. The worker's kernel
// answers with RST, because nothing has read the request. One that may be repeated then goes to the
// same worker once more, since that may have its session. Each such connection has carried an answer,
// so this cannot multiply the load of a sick worker. The same holds if this machine has got another address
// meanwhile: its older connections are dead.
func (p *Proxy) forward(x *exchange, d *route.Decision) *failure {
	t := p.target(d.Node)
	u := p.upstreamFor(x, t)
	x.tries++
	since := x.start
	repeatable := p.repeatable(x, d)
	once := !repeatable && !u.ajp // AJP asks the worker first
	for closed := 0; ; {
		want := pool.Criteria{Once: once, ServerName: x.serverName(u)}
		c := x.loggedIn(u, want.ServerName)
		if c == nil {
			c = u.pool.GetMatching(want)
		}
		if c == nil {
			began := time.Now()
			var err error
			x.dialling, x.dialled = t.health, began
			if c, err = u.pool.OpenMatching(want, nil, x.waits); err == pool.ErrClosed && !t.retired.Load() {
				u = p.upstreamFor(x, t) // the worker has another address now
				continue
			} else if x.awaitsOwn(d, u, err) {
				continue
			} else if err != nil {
				return p.unconnected(x, t, u, err)
			}
			x.connecting = max(0, x.connecting) + time.Since(began)
		}
		f := p.send(x, d, t, u, c)
		if f == nil {
			return nil
		}
		orphaned := f.err == errLost && c.Orphaned()
		crossed := c.Reused && f.kind == failedEarly && (f.unread || orphaned)
		if orphaned {
			u.pool.Orphaned()
		} else if c.Reused && (f.unsent || f.kind == failedEarly) {
			u.pool.Closed(c, crossed)
		}
		if crossed && repeatable {
			repeatable, once = false, true
			x.tries++
			continue
		}
		if !f.unsent {
			return f
		}
		if c.Reused || c.OlderThan(since) {
			continue
		}
		if closed++; closed == newConnections {
			return f
		}
		since = time.Now()
	}
}

// awaitsOwn says whether to dial again. The worker of the session has accepted the connection, and is
// too busy for the TLS handshake. No other worker knows the session, so the request waits as long as
// for an answer.
func (x *exchange) awaitsOwn(d *route.Decision, u *upstream, err error) bool {
	var dial *pool.DialError
	if x.wanted == "" || x.wanted != d.Node.Route || !errors.As(err, &dial) || !dial.Handshake || health.ReasonOf(dial.Err) != health.Late {
		return false
	}
	now := time.Now()
	return now.Sub(x.start) < x.matched.ResponseTimeout(u.timeout) && (x.limit.IsZero() || now.Before(x.limit)) && !x.gone()
}

// unconnected says what it means that no connection was made.
func (p *Proxy) unconnected(x *exchange, t *target, u *upstream, err error) *failure {
	f := failure{kind: failedDial, untouched: true, err: err}
	var dial *pool.DialError
	switch {
	case x.clientGone():
		f.kind = failedGone
	case errors.Is(err, pool.ErrFull):
		f.kind = failedFull
		p.poolTimedOut(t)
	case errors.Is(err, pool.ErrClosed): // the worker was removed meanwhile
		f.dial = health.Refused
	case errors.As(err, &dial):
		err = health.ExplainTLS(dial.Err)
		f.dial = health.ReasonOf(err)
		if !u.beside { // a separate connector for upgrades says nothing about the worker itself
			t.health.DialFailed(f.dial, err)
		}
	default:
		f.dial = health.Local
	}
	return x.fails(f)
}

func (x *exchange) fails(f failure) *failure {
	x.failed = f
	x.p.log.Debug("attempt failed", "request", x.id, "error", f.err)
	return &x.failed
}

// send sends the request on one connection, and relays the answer. Before it returns, the
// connection is back in the pool or closed.
func (p *Proxy) send(x *exchange, d *route.Decision, t *target, u *upstream, c *upConn) *failure {
	x.takeBuffers()
	x.held, x.heldOf = c, u
	c.Private = c.Private || x.req.Login
	if u.ajp {
		return p.sendAJP(x, d, t, u, c)
	}
	lines := 0
	x.out, lines = p.appendRequest(x, x.out[:0], d, u, c)
	if limit := x.t.Limits.Headers; limit > 0 && lines > limit {
		x.release(c.Exchanges > 0, -1) // a new connection would count as one that has carried a request
		return x.fails(failure{kind: failedLimit, err: errManyFields})
	}
	w := waiting{x: x, u: u, c: c, timeout: x.matched.ResponseTimeout(u.timeout)}
	c.SetWriteTimeout(w.timeout)
	if f := w.await(); f != nil {
		if f.kind == failedGone && planted.BlamedWorker.On() {
			t.health.Suspect(f.err)
		}
		x.stopPump()
		x.release(false, 0)
		return f
	}
	c.Private = c.Private || x.resp.Login
	t.health.Answered()
	t.hour.Answered(class(x.resp.Status), d.Session)
	x.moved = x.moved || d.Changed
	if x.resp.Status == 101 {
		p.tunnel(x, &w)
		x.release(false, 0)
		return nil
	}
	reusable := p.relay(x, &w, nil)
	if x.pump.conn != nil || x.body.present {
		reusable = x.stopPump() && reusable
	}
	t.answers.Add(1)
	x.ended = x.now()
	t.duration.Add(int64(x.ended.Sub(w.began)))
	reusable = reusable && !x.resp.Close && x.upN == w.used && (x.resp.Minor > 0 || x.resp.KeepAlive)
	x.release(reusable, x.resp.KeepAliveTimeout)
	return x.withdrawn()
}

// now is time.Now for half its price: it does not ask for the date again.
func (x *exchange) now() time.Time { return x.start.Add(time.Since(x.start)) }

// release gives the worker's connection back to the pool, or closes it. keepAlive is how many
// seconds the worker keeps it open, -1 if it did not say.
func (x *exchange) release(reusable bool, keepAlive int) {
	c, from := x.held, x.heldOf
	x.endStream()
	x.held, x.heldOf = nil, nil
	switch {
	case c == nil:
	case reusable && c.Private:
		x.keepLogin(from, c, keepAlive)
	case reusable:
		from.pool.Put(c, keepAlive)
	default:
		// A worker that does not read the body would not see an end behind it, only a reset.
		from.pool.Drop(c, x.body.cut)
	}
}

// waiting is a request that was sent, or will be at once, and whose answer has not begun.
type waiting struct {
	x       *exchange
	u       *upstream
	c       *upConn
	timeout time.Duration // how long the worker may be silent
	began   time.Time
	head    int // bytes of the answer's head in x.up
	used    int // bytes of x.up that belong to the answer
}

// await sends the request and waits for the head of its answer, which is then in x.resp. A failure
// says that there is none; then the caller stops the pump and closes the connection.
func (w *waiting) await() *failure {
	x, c, b := w.x, w.c, &w.x.body
	x.upN = 0
	expecting := x.expects()
	w.began = x.now()
	var n int
	var err error
	if b.inBuffer() {
		x.out = x.appendReady(x.out)
		var wrote int
		for now := w.began; ; now = time.Now() {
			x.arm(c, now, w.began.Add(w.timeout))
			wrote, n, err = c.WriteRead(x.out, x.up)
			// On a busy machine the time can be over before the first write.
			if wrote > 0 || err != os.ErrDeadlineExceeded || w.x.p.isCut() || now.Sub(w.began) > w.timeout {
				break
			}
		}
		if f := w.written(wrote, n, err); f != nil {
			return f
		}
	} else {
		if c.Stale() {
			return w.unsent(wire.ErrStale)
		}
		if !expecting {
			x.out = x.appendReady(x.out)
		}
		if wrote, err := c.Write(x.out); err != nil {
			if wrote == 0 && !b.taken {
				return w.unsent(err)
			}
			return w.early(err, expecting)
		}
		if !expecting {
			b.start, b.taken = b.end, true
			x.startPump(c)
		}
	}
	x.upN = n
	return w.answer(expecting, err != nil)
}

// written says what the result of WriteRead means. nil: an answer comes, or is awaited.
func (w *waiting) written(wrote, n int, err error) *failure {
	sent := wrote == len(w.x.out)
	switch {
	case n > 0 || err == nil || sent && errors.Is(err, os.ErrDeadlineExceeded):
		return nil
	case wrote == 0: // also with wire.ErrStale
		return w.unsent(err)
	case sent && (err == io.EOF || err == io.ErrUnexpectedEOF) && unarrived(w.c):
		return w.unsent(errEarly)
	}
	return w.early(err, !w.x.body.present)
}

// unsent is the failure of a connection that ended before the worker had a byte of the request. All
// of the request is still here.
func (w *waiting) unsent(err error) *failure {
	f := w.early(err, true)
	if f.kind == failedEarly {
		f.kind, f.dial, f.unsent = failedDial, health.Broken, true
	}
	return f
}

// unarrived says whether the worker closed the connection before its kernel had a byte of this
// request. A FIN acknowledges what arrived before it, and the SYN counts as one byte. A RST proves
// nothing: it looks the same when the worker has read the request.
func unarrived(c *upConn) bool {
	acked, ok := c.Acked()
	return ok && acked <= 1+c.Before
}

// unread says whether the worker closed the connection without having read all that was sent: then its
// kernel sends RST. With TLS the worker's last word may come before that.
func unread(c *upConn, err error) bool {
	if err == io.EOF && c.TLS() != nil {
		c.SetReadDeadline(time.Now().Add(sliceLeast))
		_, err = c.NetConn().Read(make([]byte, 1))
	}
	return errors.Is(err, syscall.ECONNRESET)
}

// early is the failure of a connection that ended before a byte of an answer.
func (w *waiting) early(err error, untouched bool) *failure {
	if w.x.clientGone() {
		return w.x.fails(failure{kind: failedGone, err: err})
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return w.x.fails(failure{kind: failedLate, err: errSilent})
	}
	unread := unread(w.c, err)
	if err == io.EOF || err == errShort {
		err = errEarly
	}
	return w.x.fails(failure{kind: failedEarly, untouched: untouched, unread: unread, err: err})
}

// arm sets the deadline of the next read from a worker: one slice, or deadline if that is earlier.
func (x *exchange) arm(c *upConn, now, deadline time.Time) {
	if !x.limit.IsZero() && x.limit.Before(deadline) {
		deadline = x.limit
	}
	if left := deadline.Sub(now); left > sliceMost {
		c.Arm(now, sliceLeast, sliceMost)
	} else {
		left = max(left, time.Millisecond)
		c.Arm(now, left, left)
	}
}

// answer reads until the head of a final answer is there. silent: the first slice of the wait is
// over.
func (w *waiting) answer(expecting, silent bool) *failure {
	x, c := w.x, w.c
	since := w.began // of the last progress
	if silent {
		if err := w.slice(&since, &expecting); err != nil {
			return w.unanswered(err)
		}
	}
	for {
		x.resp.Reset()
		x.resp.Head = x.method == "HEAD"
		head, err := w.readHead(&since, &expecting)
		if err != nil {
			return w.unanswered(err)
		}
		if x.firstByte < 0 {
			x.firstByte = time.Since(w.began)
		}
		r := &x.resp
		if r.Status >= 200 || r.Status == 101 {
			if r.Status == 101 {
				if err := x.checkSwitch(); err != nil {
					return x.fails(failure{kind: failedAnswer, err: err})
				}
			}
			w.head = head
			if kind, _ := r.Body(); kind == http1.ByLength || kind == http1.ByChunks {
				return w.follow()
			}
			return nil
		}
		switch {
		case r.Status != 100:
			if err := x.down.inform(r, x.up); err != nil {
				return x.fails(failure{kind: failedGone, err: err})
			}
		case expecting:
			if err := x.down.inform(r, x.up); err != nil {
				return x.fails(failure{kind: failedGone, err: err})
			}
			expecting = false
			x.startPump(c)
		}
		x.upN = copy(x.up, x.up[head:x.upN])
		// Any number of 1xx responses can follow (RFC 9110, section 15.2). A worker that sends them without a pause
		// is never silent, so the client and the time limits are also checked here.
		if time.Since(w.began) >= sliceLeast {
			since = time.Now()
			if err := w.slice(&since, &expecting); err != nil {
				return w.unanswered(err)
			}
		}
	}
}

// follow waits a moment for the first bytes of the body, so that the client gets them together with
// the head. If the worker dies in between, the client has got nothing yet, and another worker can
// answer. A worker that refuses an upload may say no more than the head, so that goes at once.
func (w *waiting) follow() *failure {
	x := w.x
	if x.upN > w.head || x.upN == len(x.up) || x.uploading() {
		return nil
	}
	n, err := w.readSoon(x.up[x.upN:])
	x.upN += n
	if err != nil {
		return w.early(err, !x.body.present)
	}
	return nil
}

// readSoon reads what the worker sends within followTime. Nothing is no error.
func (w *waiting) readSoon(to []byte) (int, error) {
	now := time.Now()
	w.x.arm(w.c, now, now.Add(followTime))
	n, err := w.c.Read(to)
	if n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		return n, nil
	}
	return 0, err
}

// readHead reads until a head is complete, and returns its length.
func (w *waiting) readHead(since *time.Time, expecting *bool) (int, error) {
	x, c := w.x, w.c
	limits := http1.Limits{Line: w.u.headBytes, Header: w.u.headBytes}
	for {
		if x.upN > 0 {
			head, err := x.resp.Parse(x.up[:x.upN], limits)
			if err != nil {
				return 0, err
			}
			if head > 0 {
				return head, nil
			}
			if x.upN == len(x.up) {
				if x.upN >= w.u.headBytes+bufferSize {
					return 0, errHead
				}
				x.growUp()
			}
		}
		now := time.Now()
		deadline := since.Add(w.timeout)
		if *expecting {
			deadline = w.began.Add(expectTime)
		}
		x.arm(c, now, deadline)
		n, err := c.Read(x.up[x.upN:])
		x.upN += n
		switch {
		case n > 0:
			*since = time.Now()
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		default:
			if err := w.slice(since, expecting); err != nil {
				return 0, err
			}
		}
	}
}

// slice is called after each slice in which the worker was silent. It checks everything that may
// end the wait: the client, the body, and the time.
func (w *waiting) slice(since *time.Time, expecting *bool) error {
	x, now := w.x, time.Now()
	if m := &x.pump; m.conn != nil {
		if m.ended.Load() && m.fault != nil {
			return m.fault
		}
		if at := time.Unix(0, m.progress.Load()); at.After(*since) {
			*since = at
		}
	}
	err := w.outOfTime(now, *since, w.timeout)
	if !*expecting || now.Sub(w.began) < expectTime || err != nil && err != errSilent {
		return err
	}
	*expecting, *since = false, now
	if x.inform100() != nil {
		return errGone
	}
	x.startPump(w.c)
	return nil
}

// unanswered says what the error of a wait means.
func (w *waiting) unanswered(err error) *failure {
	x := w.x
	f := failure{kind: failedAnswer, err: err}
	switch {
	case x.pump.conn != nil && x.pump.ended.Load() && x.pump.fault != nil:
		f.kind, f.err = failedBody, x.pump.fault
		if f.err == errGone {
			f.kind = failedGone
		}
	case err == errGone:
		f.kind = failedGone
	case err == errSilent, err == errLate:
		f.kind = failedLate
	case err == errCut || x.upN > 0 || x.firstByte >= 0: // also an interim answer is an answer
	default:
		var bad *http1.Error
		if !errors.As(err, &bad) {
			return w.early(err, !x.body.present)
		}
	}
	return x.fails(f)
}

// growUp makes room for a longer head.
func (x *exchange) growUp() {
	grown := make([]byte, 2*len(x.up))
	copy(grown, x.up[:x.upN])
	x.up = grown
}

// checkSwitch says what is wrong with an answer 101. nil: it names the protocol that was asked for.
func (x *exchange) checkSwitch() error {
	switch to := view(x.resp.Upgrade.Of(x.up)); {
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

// expects says whether the client waits for 100 Continue before it sends its body.
func (x *exchange) expects() bool { return x.req.Expect && x.body.present && !x.body.whole }

// inform100 tells the client to send its body.
func (x *exchange) inform100() error {
	if x.down == &x.h2 {
		return x.h2.inform(&http1.Response{Status: 100}, nil)
	}
	x.out = append(x.out[:0], "HTTP/1.1 100 Continue\r\n\r\n"...)
	return x.h1.flush()
}
