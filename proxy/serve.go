package proxy

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
)

// serve answers one request: it checks it, chooses a worker and forwards it. If that fails, and the
// request may be sent again, it chooses another worker.
func (p *Proxy) serve(x *exchange) {
	if d := p.c.Upstream.MaxRequestTime; d > 0 {
		x.limit = x.start.Add(d)
	}
	if p.answerHere(x) {
		return
	}
	if err := x.openBody(); err != nil {
		p.failBody(x, err)
		return
	}
	var d route.Decision
	for {
		p.decide(x, &d)
		if d.Node == nil {
			p.refuse(x, &d)
			return
		}
		if p.circles(x, &d) {
			d.End()
			p.refuseCircle(x, &d)
			return
		}
		f := p.try(x, &d)
		if f == nil {
			return // answered, or it may not be sent twice
		}
		if !p.again(x, &d, f) {
			p.fail(x, f)
			return
		}
		x.facts.Avoid(d.Node)
	}
}

// try sends the request to one node.
func (p *Proxy) try(x *exchange, d *route.Decision) *failure {
	defer d.End()
	x.worker, x.context = d.Node.Route, string(d.Context.Path)
	x.setCookie = d.AppendCookie(x.setCookie[:0], &x.facts)
	f := p.forward(x, d)
	x.setCookie = x.setCookie[:0]
	switch {
	case f != nil && (f.kind == failedDial || f.kind == failedFull):
		return f // the worker does not know of this request
	case f != nil:
		d.Context.Ended(time.Since(p.born))
		return f
	case x.ended.IsZero(): // a tunnel
		x.ended = time.Now()
	}
	d.Context.Ended(x.ended.Sub(p.born))
	return nil
}

// decide chooses a node, and counts the request there. If no worker is usable it waits for a change
// of the table, as long as the balancer's WaitWorker says.
func (p *Proxy) decide(x *exchange, d *route.Decision) {
	var deadline time.Time
	var changed <-chan struct{}
	for {
		x.index = p.index.Load()
		t := p.table.Load()
		d.Decide(t, &x.facts)
		x.wanted = d.Wanted
		if d.Balancer != nil {
			x.balancer = d.Balancer.Name
		}
		if d.Node != nil {
			d.Begin()
			if p.table.Load() == t {
				return
			}
			d.End() // a drain may have counted between Decide and Begin: see Decision.Begin
			continue
		}
		if d.Wait <= 0 || x.last != nil || p.draining.Load() {
			return
		}
		if changed == nil { // first listen, then look again
			changed = p.changed.next()
			continue
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(d.Wait)
		}
		if !x.awaitChange(changed, deadline) {
			return
		}
		changed = nil
	}
}

// awaitChange waits until changed is closed. False: the deadline has passed, or the client has
// left.
func (x *exchange) awaitChange(changed <-chan struct{}, deadline time.Time) bool {
	for {
		wait := min(time.Until(deadline), sliceMost)
		if wait <= 0 || x.gone() {
			return false
		}
		timer := time.NewTimer(wait)
		select {
		case <-changed:
			timer.Stop()
			return true
		case <-timer.C:
		}
	}
}

// again says whether the request may be sent to another worker.
//
// If no connection could be made, any request may be: for up to 3 s, and to each worker once. A
// connection that timed out counts as a retry, and Maxattempts and the retry budget bound these. If
// the connection ended before an answer, only an idempotent request may be whose body was not sent;
// this is a retry, too. A request that timed out in the queue of a full worker moves only if it has no
// session and another worker has capacity. In all other cases no request is sent again.
func (p *Proxy) again(x *exchange, d *route.Decision, f *failure) bool {
	x.last = f
	switch {
	case f.kind == failedEarly && planted.PostAgain.On():
	case !f.untouched || x.clientGone():
		return false
	case f.kind == failedDial && f.dial != health.Late:
		if x.dials == 0 {
			x.refused = time.Now()
		}
		x.dials++
		return x.dials <= len(p.table.Load().Nodes()) && time.Since(x.refused) < 3*time.Second
	case f.kind == failedFull:
		return p.hasCapacityElsewhere(x, d)
	case f.kind == failedDial:
	case f.kind == failedEarly && p.harmless(x):
	default:
		return false
	}
	if x.attempts >= p.retries(d) || !p.stats.of(x.balancer).budget.Spend(p.c.Upstream.Retry.Budget) {
		return false
	}
	x.attempts++
	p.stats.counts.Add(x.shard, countRetries, 1)
	return true
}

// retries is how often a request may be sent again.
func (p *Proxy) retries(d *route.Decision) int {
	if most := p.c.Upstream.Retry.Max; most != nil {
		return *most
	}
	return max(0, d.Policy.MaxAttempts)
}

// harmless says whether a worker may get the head of this request twice.
func (p *Proxy) harmless(x *exchange) bool {
	return idempotent(x.method) && (p.c.Upstream.Retry.WithQuery || x.facts.Path.Query() == "")
}

// repeatable says whether the whole request may be sent again if nobody knows what has become of it.
func (p *Proxy) repeatable(x *exchange, d *route.Decision) bool {
	return !x.body.present && p.harmless(x) && p.retries(d) > 0
}

// clientGone says whether the client has left. With HTTP/1 the answer is no in the first 250 ms of a
// request: a client may close its sending side alone, and still read a quick answer.
func (x *exchange) clientGone() bool {
	return (x.down == &x.h2 || time.Since(x.start) >= sliceLeast) && x.gone()
}

// idempotent methods are those of RFC 9110, section 9.2.2.
func idempotent(method string) bool {
	switch method {
	case "GET", "HEAD", "PUT", "DELETE", "OPTIONS", "TRACE":
		return true
	}
	return false
}

// answerHere answers requests that are not for workers, and finds out what shared.rules say about the others.
// True: the request has been answered.
func (p *Proxy) answerHere(x *exchange) bool {
	target := view(x.req.Target.Of(x.in))
	path, _, _ := strings.Cut(target, "?")
	if p.answerCheck(x) {
		return true
	}
	why := p.match(x, target)
	switch {
	case p.disallowed(x.method):
		x.restrictedMethod()
		p.stats.own(ownBadRequest)
		x.noteBody()
		x.answer(405, "This method is not allowed.", false, "Allow: "+p.allowed())
	case target == "*" || x.lastStop():
		x.noteBody()
		p.answerLast(x)
	case p.c.ReadyPath != "" && path == p.c.ReadyPath:
		x.noteBody()
		p.answerReady(x)
	case x.l.redirect && !x.origin.HTTPS && !x.matched.SaysHTTPS():
		x.noteBody()
		p.redirect(x)
	case why != route.None:
		x.cause = errors.New(why.String())
		x.restrictedPath(why)
		p.badRequest(x)
	case x.matched.Any() && p.answerByRules(x):
	default:
		if to := x.matched.Request; len(to) > 0 { // all that a worker is told has to agree with what rules set
			v := x.values()
			x.origin.Tell(to.Value("X-Forwarded-Proto", &v), to.Value("X-Forwarded-Host", &v), to.Value("X-Forwarded-Port", &v))
		}
		x.upgrade = p.upgradeOf(x)
		if x.upgrade != "" || x.down != &x.h2 || x.req.Upgrade.Len() == 0 {
			return false
		}
		x.noteBody()
		x.answer(501, "This protocol is not supported.", false) // a stream that is to be something else cannot be a plain request (RFC 8441)
	}
	return true
}

// match takes the target of a request apart, and finds the rules that concern it. The result says why the path is
// refused.
func (p *Proxy) match(x *exchange, target string) (why route.Reason) {
	if x.scratch, why = x.facts.Path.Parse(target, p.c.Path, x.scratch[:0]); why != route.None {
		return why
	}
	x.know()
	index := p.index.Load()
	if p.table.Load().Match(&x.facts, &x.matched); x.matched.Any() {
		x.index = index
	}
	return route.None
}

// answerByRules answers a request that the rules keep from all workers. False: they do not.
func (p *Proxy) answerByRules(x *exchange) bool {
	var d route.Decision
	if !d.ByRules(&x.facts) {
		return false
	}
	x.noteBody()
	p.refuse(x, &d)
	return true
}

// redirect sends a client that came by plain HTTP to the same address with https. If it reached this
// listener by the port that it asked for, it reaches that of the listener with TLS, too. Otherwise https
// is at its usual port.
func (p *Proxy) redirect(x *exchange) {
	host, port := x.httpsAuthority()
	if host == "" {
		p.badRequest(x)
		return
	}
	if port != "" {
		host += ":" + port
	}
	x.answer(308, "", false, "Location: https://"+host+route.Escape(view(x.req.Target.Of(x.in))))
}

func (p *Proxy) answerReady(x *exchange) {
	if p.c.ReadyPolled != nil {
		p.c.ReadyPolled(x.peer.Addr)
	}
	var reasons []string
	if p.c.NotReady != nil {
		reasons = p.c.NotReady()
	}
	if p.draining.Load() && len(reasons) == 0 {
		reasons = []string{"stopping"}
	}
	if len(reasons) > 0 {
		x.plain(503, "not ready: "+strings.Join(reasons, ", ")+"\n", false)
		return
	}
	x.plain(200, "ready\n", false)
}

// disallowed says whether a method is answered with 405. These are the methods of the
// configuration, and all of MCMP: if a worker sends its messages to a traffic port, they must not
// be forwarded to another worker.
func (p *Proxy) disallowed(method string) bool {
	switch method {
	case "GET", "POST", "HEAD", "PUT":
		return slices.Contains(p.c.DisallowedMethods, method)
	}
	switch strings.ToUpper(method) {
	case "CONFIG", "ENABLE-APP", "DISABLE-APP", "STOP-APP", "REMOVE-APP", "STATUS", "PING", "INFO", "DUMP", "VERSION":
		return true
	}
	return slices.Contains(p.c.DisallowedMethods, method)
}

func (p *Proxy) allowed() string {
	var list []string
	for _, m := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"} {
		if !p.disallowed(m) {
			list = append(list, m)
		}
	}
	return strings.Join(list, ", ")
}
