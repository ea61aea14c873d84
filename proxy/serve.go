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

// serveExchange validates a request, selects a worker and forwards the request. After a failed
// attempt it selects another worker if shouldRetry allows that.
func (p *Proxy) serveExchange(x *exchange) {
	if d := x.tuning.upstream.MaxRequestTime; d > 0 {
		x.timing.deadline = x.timing.start.Add(d)
	}
	if p.handleLocally(x) {
		return
	}
	if x.matched.ServesFiles() && p.serveFiles(x) {
		return
	}
	if err := x.body.prefetch(); err != nil {
		p.writeBodyError(x, err)
		return
	}
	x.facts.PartialBody = x.body.present && !x.body.complete
	p.tryWorkers(x)
}

// An attempt is the state of a request on the selected worker.
type attempt struct {
	decision route.Decision
	inFlight bool // the request is counted as in flight on the worker
	target   *target

	// See Proxy.forward for the use of these fields.
	since      time.Time // connections that were dialled before this time are old
	closed     int       // the number of new connections that turned out to be closed
	repeatable bool      // the request may be resent even if the worker may have processed it
	once       bool      // the request needs a connection that the worker is not about to close
}

// end ends the in-flight count that selectWorker started.
func (a *attempt) end() {
	if a.inFlight {
		a.inFlight = false
		a.decision.End()
	}
}

// tryWorkers makes attempts until the client has been sent a response or the request is parking.
func (p *Proxy) tryWorkers(x *exchange) {
	for p.beginAttempt(x) && p.endAttempt(x, p.forward(x)) {
	}
}

// beginAttempt selects a worker. If there is none to use, it responds and returns false.
func (p *Proxy) beginAttempt(x *exchange) bool {
	d := &x.attempt.decision
	p.selectWorker(x, d)
	if d.Node == nil {
		if d.Why != route.OnHold {
			x.result.unserved = d.Path
		}
		p.writeDecision(x, d)
		return false
	}
	x.attempt.inFlight = true
	if p.isLoop(x, d) {
		x.attempt.end()
		p.refuseLoop(x, d)
		return false
	}
	x.result.worker, x.result.context = d.Node.Route, string(d.Context.Path)
	x.response.setCookie = d.AppendCookies(x.response.setCookie[:0], &x.facts)
	return true
}

// endAttempt records the result f of forward, and reports whether to try another worker. If not, it
// responds to a failure.
func (p *Proxy) endAttempt(x *exchange, f *attemptError) (retry bool) {
	if x.isParking() {
		return false
	}
	d := &x.attempt.decision
	x.response.setCookie = x.response.setCookie[:0]
	switch {
	case f == nil: // a response was sent, or aborted partway
		if x.timing.ended.IsZero() { // a tunnel has not recorded its end time yet
			x.timing.ended = time.Now()
		}
		d.Context.Ended(x.timing.ended.Sub(p.started))
	case f.kind != failedDial && f.kind != failedFull: // otherwise the worker never saw the request
		if f.isWorkerFault() {
			d.Record(true)
		}
		d.Context.Ended(time.Since(p.started))
	}
	x.attempt.end()
	if f == nil {
		return false
	}
	if !p.shouldRetry(x, d, f) {
		p.writeAttemptError(x, f)
		return false
	}
	x.facts.Avoid(d.Node)
	return true
}

// selectWorker routes the request into d and counts it as in flight on the selected worker. If no
// worker is available, it waits for the table to change, for up to the balancer's WaitWorker.
func (p *Proxy) selectWorker(x *exchange, d *route.Decision) {
	var deadline time.Time
	var changed <-chan struct{}
	for {
		x.result.index = p.index.Load()
		t := p.table.Load()
		d.Decide(t, &x.facts)
		x.result.sessionRoute = d.Wanted
		if d.Balancer != nil {
			x.result.balancer = d.Balancer.Name
		}
		if d.Node != nil {
			d.Begin()
			if p.table.Load() == t {
				return
			}
			// The table changed meanwhile, and a drain may not have counted this request. Undo the
			// count and route again; see Decision.Begin.
			d.End()
			continue
		}
		if d.Wait <= 0 || x.lastErr != nil || p.shutdown.draining.Load() {
			return
		}
		if changed == nil { // subscribe, then route again, so that no change is missed
			changed = p.changed.subscribe()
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

// awaitChange waits until the given channel is closed. It returns false if the deadline passes or
// the client disconnects first.
func (x *exchange) awaitChange(changed <-chan struct{}, deadline time.Time) bool {
	for {
		wait := min(time.Until(deadline), maxPollInterval)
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

// shouldRetry reports whether the request may be sent to another worker after the failure f. A
// request is never retried if body bytes were sent or the client has disconnected. Otherwise:
//
//   - If the connection could not be established, any request is retried, on each worker once and
//     for up to 3 s. This does not count as a retry, because no worker received the request.
//   - If connecting timed out, any request is retried, within Maxattempts and the retry budget.
//   - If the connection closed before a response, the worker may have processed the request. It is
//     retried only if isRetrySafe allows it, and within the same limits.
//   - If the request timed out waiting for a full pool, it is retried only if it has no sticky
//     session and another worker has capacity.
//
// No other failure is retried. In particular, a response timeout is not, because the worker may
// still be processing the request.
func (p *Proxy) shouldRetry(x *exchange, d *route.Decision, f *attemptError) bool {
	x.lastErr = f
	switch {
	case f.kind == failedClosed && planted.PostAgain.On():
	case !f.bodyIntact || x.clientGone():
		return false
	case f.kind == failedDial && f.dial != health.Late:
		if x.failedDials == 0 {
			x.firstFailedDial = time.Now()
		}
		x.failedDials++
		return x.failedDials <= len(p.table.Load().Nodes()) && time.Since(x.firstFailedDial) < 3*time.Second
	case f.kind == failedFull:
		return p.hasCapacityElsewhere(x, d)
	case f.kind == failedDial:
	case f.kind == failedClosed && p.isRetrySafe(x):
	default:
		return false
	}
	if x.retries >= p.maxRetries(x, d) || !p.spendRetryBudget(x, f) {
		return false
	}
	x.retries++
	p.stats.counts.Add(x.shard, countRetries, 1)
	return true
}

// spendRetryBudget reports whether the retry budget allows a retry. The budget keeps retries from
// multiplying the load on workers that are failing under it. The requests of a worker that has
// crashed are only moved, once, so they are exempt.
func (p *Proxy) spendRetryBudget(x *exchange, f *attemptError) bool {
	worker := x.attempt.target.health
	return worker.IsDown() || p.stats.forBalancer(x.result.balancer).budget.Spend(x.tuning.upstream.Retry.Budget) ||
		f.kind == failedClosed && p.hasOtherWorker(x) && worker.ConfirmDown()
}

// hasOtherWorker reports whether a retry would find a worker.
func (p *Proxy) hasOtherWorker(x *exchange) bool {
	x.facts.Avoid(x.attempt.decision.Node)
	return route.Decide(p.table.Load(), &x.facts).Node != nil
}

// maxRetries returns how often a request may be retried.
func (p *Proxy) maxRetries(x *exchange, d *route.Decision) int {
	if most := x.tuning.upstream.Retry.Max; most != nil {
		return *most
	}
	return max(0, d.Policy.MaxAttempts)
}

// isRetrySafe reports whether the request may be sent twice: its method is idempotent, and it has
// no query string unless upstream.retry.with_query is set.
func (p *Proxy) isRetrySafe(x *exchange) bool {
	return isIdempotent(x.req.method) && (x.tuning.upstream.Retry.WithQuery || x.facts.Path.Query() == "")
}

// isReplayable reports whether the request may be resent even if the worker may have processed it.
func (p *Proxy) isReplayable(x *exchange, d *route.Decision) bool {
	return !x.body.present && p.isRetrySafe(x) && p.maxRetries(x, d) > 0
}

// clientGone reports whether the client has disconnected. For HTTP/1 it returns false during the
// first 250 ms of a request, because a client can half-close its connection and still read a quick
// response.
func (x *exchange) clientGone() bool {
	return (x.downstream.multiplexed() || time.Since(x.timing.start) >= minPollInterval) && x.gone()
}

// isIdempotent reports whether method is idempotent (RFC 9110, section 9.2.2).
func isIdempotent(method string) bool {
	switch method {
	case "GET", "HEAD", "PUT", "DELETE", "OPTIONS", "TRACE":
		return true
	}
	return false
}

// handleLocally matches the request against shared.rules and responds to it if it must not reach a
// worker. It reports whether it responded.
func (p *Proxy) handleLocally(x *exchange) bool {
	target := x.req.target()
	path, _, _ := strings.Cut(target, "?")
	if p.handleOwnHealthCheck(x) || p.handleACMEChallenge(x, path) {
		return true
	}
	why := p.matchRules(x, target)
	switch {
	case p.isDisallowedMethod(x.req.method):
		x.reportRefusedMethod()
		p.stats.countLocalResponse(localBadRequest)
		x.body.init()
		x.writeLocalResponse(405, "This method is not allowed.", false, "Allow: "+p.allowedMethods())
	case target == "*" || x.req.applyMaxForwards():
		x.body.init()
		p.respondAsFinalRecipient(x)
	case p.cfg.ReadyPath != "" && path == p.cfg.ReadyPath:
		x.body.init()
		p.writeReadiness(x)
	case x.l.redirect && !x.origin.HTTPS && !x.matched.SaysHTTPS():
		x.body.init()
		p.redirectToHTTPS(x)
	case why != route.None:
		x.result.cause = errors.New(why.String())
		x.reportRefusedPath(why)
		p.badRequest(x)
	case x.matched.Any() && (p.respondByRules(x) || p.refuseByRateLimit(x)):
	default:
		// If rules set X-Forwarded-Proto, -Host or -Port, use those values in the other forwarding
		// headers too.
		if to := x.matched.Request; len(to) > 0 {
			v := x.templateValues()
			x.origin.Tell(to.Value("X-Forwarded-Proto", &v), to.Value("X-Forwarded-Host", &v), to.Value("X-Forwarded-Port", &v))
		}
		if x.matched.Any() && p.refuseByAuth(x) {
			return true
		}
		x.upgrade = p.allowedUpgrade(x)
		if x.upgrade != "" || !x.downstream.multiplexed() || x.req.Upgrade.Len() == 0 {
			return false
		}
		x.body.init()
		x.writeLocalResponse(501, "This protocol is not supported.", false) // an extended CONNECT cannot fall back to an ordinary request (RFC 8441)
	}
	return true
}

// matchRules parses the request target and finds the matching rules. It returns the reason for
// refusing the path, or route.None.
func (p *Proxy) matchRules(x *exchange, target string) (why route.Reason) {
	x.scratch = x.scratch[:0]
	x.fillRouteFacts()
	index, t := p.index.Load(), p.table.Load()
	if x.identityHeaders = t.IdentityHeaders(); x.identityHeaders != nil {
		x.dropIdentityHeaders()
	}
	if x.scratch, why = t.ParseTarget(&x.facts, &x.matched, target, p.cfg.Path, x.scratch); why != route.None {
		return why
	}
	if x.identityHeaders != nil {
		x.publicPath = x.facts.Path
	}
	if t.Match(&x.facts, &x.matched); x.matched.Any() {
		x.result.index = index
	}
	return route.None
}

// respondByRules responds to a request that a rule rejects or redirects, and reports whether it
// did.
func (p *Proxy) respondByRules(x *exchange) bool {
	var d route.Decision
	if !d.ByRules(&x.facts) {
		return false
	}
	x.body.init()
	p.writeDecision(x, &d)
	return true
}

// redirectToHTTPS redirects a plain HTTP request to the same URL with https. See httpsAuthority for
// the port.
func (p *Proxy) redirectToHTTPS(x *exchange) {
	host, port := x.httpsAuthority()
	if host == "" {
		p.badRequest(x)
		return
	}
	if port != "" {
		host += ":" + port
	}
	x.writeLocalResponse(308, "", false, "Location: https://"+host+route.Escape(x.req.target()))
}

func (p *Proxy) writeReadiness(x *exchange) {
	if p.cfg.ReadyPolled != nil {
		p.cfg.ReadyPolled(x.peer.Addr)
	}
	var reasons []string
	if p.cfg.NotReady != nil {
		reasons = p.cfg.NotReady()
	}
	if p.shutdown.draining.Load() && len(reasons) == 0 {
		reasons = []string{"stopping"}
	}
	if len(reasons) > 0 {
		x.writePlainText(503, "not ready: "+strings.Join(reasons, ", ")+"\n", false)
		return
	}
	x.writePlainText(200, "ready\n", false)
}

// isDisallowedMethod reports whether method is refused with 405. That applies to the configured
// methods and to all MCMP methods, so that messages that a worker mistakenly sends to a traffic
// port are not forwarded to another worker.
func (p *Proxy) isDisallowedMethod(method string) bool {
	switch method {
	case "GET", "POST", "HEAD", "PUT":
		return slices.Contains(p.cfg.DisallowedMethods, method)
	}
	switch strings.ToUpper(method) {
	case "CONFIG", "ENABLE-APP", "DISABLE-APP", "STOP-APP", "REMOVE-APP", "STATUS", "PING", "INFO", "DUMP", "VERSION":
		return true
	}
	return slices.Contains(p.cfg.DisallowedMethods, method)
}

func (p *Proxy) allowedMethods() string {
	var list []string
	for _, m := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"} {
		if !p.isDisallowedMethod(m) {
			list = append(list, m)
		}
	}
	return strings.Join(list, ", ")
}
