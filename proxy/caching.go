package proxy

import (
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/route"
)

// This file connects the selection of workers with package cache. The lookup follows the routing decision, so access rules,
// maintenance and rollouts apply to a hit as to any request. cache_fill.go and cached_response.go handle the bodies.

// caching is the state of a request for which a rule enables the cache.
type caching struct {
	cache.Visit
	ruleChanges int // how many changes to the request headers come from rules; those of the cache follow them
	fill        cacheFill
}

// beginCaching is called for an admitted request whose rules enable the cache.
func (x *exchange) beginCaching() {
	if x.cachingMemory == nil {
		x.cachingMemory = &caching{Wake: x.spot.Wake}
	}
	x.caching = x.cachingMemory
	x.caching.ruleChanges = len(x.matched.Request)
	r := x.cacheRequest()
	x.caching.Begin(x.p.cache, &r, x.isRefresh())
}

func (x *exchange) cacheRequest() cache.Request {
	r := cache.Request{
		Fields:             x.req.Fields,
		Buffer:             x.req.buf,
		Host:               x.req.host(),
		Target:             x.req.target(),
		Facts:              &x.facts,
		Rules:              &x.matched,
		Origin:             &x.origin,
		Identity:           x.login.IdentityHeaders,
		RuleChanges:        x.matched.Request,
		IsFromTrustedProxy: x.peer.Trusted,
		IsAsset:            x.isAsset,
		HasBody:            x.body.present,
		IsUpgrade:          x.req.Upgrade.Len() > 0,
		LogsIn:             x.req.Login,
		IsStopping:         x.p.shutdown.released.Load(),
	}
	if x.caching != nil {
		r.RuleChanges = r.RuleChanges[:x.caching.ruleChanges]
	}
	return r
}

// consultCache looks the request up. It reports whether the request parks or has a response, instead of using the worker of d.
func (s *dispatch) consultCache(t *route.Table, d *route.Decision) bool {
	x, c := s.x, s.x.caching
	r, now := x.cacheRequest(), x.timing.now()
	x.matched.Request = r.RuleChanges
	switch c.LookUp(&r, t, d, now) {
	case cache.Forward:
		x.matched.Request = append(x.matched.Request, c.Changes(&r)...)
		return false
	case cache.Wait:
		if x.timing.expired(now) {
			c.Abandon()
			return false
		}
		s.parkForFill(d, now)
	case cache.RespondAndRefresh:
		x.beginRefresh()
	}
	return true
}

// parkForFill parks the request as if it were queued, until another request has fetched its response.
func (s *dispatch) parkForFill(d *route.Decision, now time.Time) {
	x := s.x
	w := &x.slots.wait
	x.slots.release()
	if w.since.IsZero() {
		w.since = now
	}
	w.until = parking.Earliest(x.caching.WaitsUntil(), x.timing.deadline)
	x.resumeAt = atQueue
	x.p.requests.route(x, d.Path, "")
	x.running.await(awaitsCache)
}

// respondFromCache follows selectWorker, and reports whether the client has got a stored response. A stale response is
// better than a wait for a worker's return.
func (s *dispatch) respondFromCache(d *route.Decision) bool {
	x := s.x
	isOutage := x.isParking() && x.running.awaits.Load() == awaitsWorker
	if isOutage && s.findSubstitute() {
		x.resumeAt = notParked
		s.endOutageWait(waitCached)
		d.RefuseAsAbsent()
		s.endWait()
		s.substitute(refuseByDecision(x, d))
		return true
	}
	if !x.caching.HasResponse() {
		return false
	}
	x.slots.release()
	s.endWait()
	if d.SetsCookies() {
		d.Pass() // otherwise the cookies of all hits would name the same worker
	}
	x.result.context = string(d.Context.Path)
	x.result.sessionRoute = "" // no worker is involved
	x.result.outcome = outcome.Local
	x.sendCached(true)
	return true
}

// refuse ends a request that no worker has answered, with r or with a stale response.
func (s *dispatch) refuse(r *local.Response) {
	x := s.x
	if x.caching != nil {
		x.caching.Abandon()
		isUnavailable := x.outcomeOfLocal(r).FailsUser() || x.attempt.decision.Why == route.NoContext
		if r.Status != 0 && isUnavailable && s.findSubstitute() {
			s.substitute(r)
			return
		}
	}
	x.response.writeLocal(r)
}

func (s *dispatch) findSubstitute() bool {
	x := s.x
	t, d := x.p.table.Load(), &x.attempt.decision
	application, hasLeft := x.p.undeployed.lookUp(t, &x.facts, fsm.Path(d.Path))
	if hasLeft == nil {
		application = t.ApplicationOf(&x.facts, d)
	}
	r := x.cacheRequest()
	found := x.caching.Substitute(&r, t, application, time.Now())
	s.hasVanished = s.hasVanished || (found && hasLeft != nil)
	return found
}

// substitute sends a stale response instead of r. The request still counts as failed, so that the status shows the outage.
func (s *dispatch) substitute(r *local.Response) {
	x := s.x
	x.result.outcome = x.outcomeOfLocal(r)
	x.recordCause(r.Cause, r.Status)
	x.sendCached(false)
}

// noteSearch makes a lender get the client's request, and releases the requests that wait for this one.
func (c *caching) noteSearch(x *exchange) {
	if c != nil {
		c.NoteSearch()
		x.matched.Request = x.matched.Request[:c.ruleChanges]
	}
}

// offerToCache passes the headers in x.resp to the cache. It reports whether a stored response replaces the worker's.
func (a *attempt) offerToCache() (isReplaced bool) {
	x := a.x
	c := x.caching
	w := &x.trip
	kind, length := w.transport.framing()
	if kind != http1.NoBody && kind != http1.ByLength {
		length = -1
	}
	r := x.cacheRequest()
	c.Receive(&r, x.p.table.Load(), &cache.Response{
		Fields:   x.resp.Fields,
		Buffer:   x.upstreamBuf,
		Status:   x.resp.Status,
		Reason:   bytesconv.UnsafeString(x.resp.Reason.Of(x.upstreamBuf)),
		Length:   length,
		IsFramed: kind != http1.UntilClose || w.u.protocol.marksEnd,
		Upstream: w.u,
	}, time.Now())
	x.dropReplacedCookies(x.upstreamBuf)
	return c.HasResponse()
}

// dropReplacedCookies applies cache.Request.ReplacesIgnoredCookie to x.resp, which was parsed from b.
func (x *exchange) dropReplacedCookies(b []byte) {
	r := x.cacheRequest()
	if x.matched.Request[len(r.RuleChanges):].Covers("Cookie") {
		x.resp.Fields = slices.DeleteFunc(x.resp.Fields, func(f http1.Field) bool {
			return f.ID == http1.SetCookie && r.ReplacesIgnoredCookie(bytesconv.UnsafeString(f.Value.Of(b)))
		})
	}
}

// sendCachedAfterAttempt sends the stored response that takes the place of the worker's, if there is one.
func (x *exchange) sendCachedAfterAttempt() {
	if !x.caching.HasResponse() {
		return
	}
	if x.result.outcome == outcome.ClientError { // an old asset replaces a 404
		x.result.outcome = outcome.Local
	}
	x.sendCached(x.result.status < http.StatusBadRequest)
}

// hasClientLeft reports whether a wait for the worker must end because the client has disconnected.
func (x *exchange) hasClientLeft() bool { return x.downstream.disconnected() && !x.outlivesClient() }

func (x *exchange) outlivesClient() bool { return x.caching != nil && x.caching.OutlivesClient() }
