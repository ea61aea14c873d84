package proxy

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
)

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
		if x.lastErr != nil && (d.Why == route.NoWorker || d.Why == route.Forced) {
			p.writeAttemptError(x, x.lastErr) // no worker is left to try, so report why the last attempt failed
		} else {
			x.response.writeLocal(refuseByDecision(x, d))
		}
		return false
	}
	x.attempt.inFlight = true
	if isLoop(x, d) {
		x.attempt.end()
		x.response.writeLocal(refuseLoop(x, d))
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

// writeAttemptError responds to a request whose last attempt failed.
func (p *Proxy) writeAttemptError(x *exchange, f *attemptError) {
	x.response.writeLocal(f.response())
	if t := p.workers.targetOf(fsm.JVMRoute(x.result.worker)); t != nil && x.result.status >= 500 {
		t.hour.Failed()
	}
}
