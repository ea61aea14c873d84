package company

import (
	"slices"

	"github.com/quorate/quorate/admin/control/status/stateview"
)

// The situations that every run must include.
const (
	checkedLoser    = "check: a new visitor beside a version that is not live"
	checkedEntrance = "check: a new visitor beside an entrance to such a version"
	checkedRevival  = "check: a rollout to workers that still run an earlier version"
	checkedForeign  = "check: a new visitor with a neighbor's cookie"
	checkedTwins    = "check: rollouts in both balancers"
	checkedDraining = "check: a session on a drained worker"
	checkedFailover = "check: a failover within the domain"
	checkedClaim    = "check: the report of release --wait"
	checkedRoll     = "check: the workers of a roll"
)

var checks = []string{checkedLoser, checkedEntrance, checkedRevival, checkedForeign, checkedTwins, checkedDraining, checkedFailover, checkedClaim, checkedRoll}

// A session is a browser that returns to an application after every step.
type session struct {
	on       *instance
	cameFrom *application // the neighbor that the browser visited first, or nil
	cookies  jar
}

// isChecked reports whether the model has expectations. Without workers, a path can belong to the root application.
func (a *application) isChecked() bool { return a.isDeployed() }

// visitAll compares the routing of all applications with the model.
func (w *world) visitAll() {
	w.checkStatus()
	for _, a := range w.apps {
		if a.isChecked() {
			w.sendNewVisitors(a)
		}
	}
	for _, s := range w.browsers {
		from := s.on.app
		for _, a := range w.apps {
			if a != from && a.hostIn(a.balancer) == from.hostIn(from.balancer) && a.isChecked() {
				w.arrive(a, from, s.cookies)
			}
		}
	}
	var remaining []session
	for _, s := range w.sessions {
		if !s.on.app.isChecked() {
			continue
		}
		first, second := w.resume(s), w.resume(s) // round-robin can reach the right worker once by chance
		if first == s.on && second == s.on {
			remaining = append(remaining, s)
		}
	}
	w.sessions = remaining
}

// checkStatus requires that the status names exactly the workers whose version is not live.
func (w *world) checkStatus() {
	var got, want []string
	for _, v := range stateview.LiveVersionsOf(w.cluster.state()) {
		got = append(got, v.Others...)
	}
	for _, a := range w.apps {
		for _, x := range a.instances {
			want = appendIf(want, x.isDeployed && x.loss() > inService, x.worker.name)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(slices.Compact(got), slices.Compact(want)) {
		w.fail("the status names the wrong workers as not live", "got %v, want %v", got, want)
	}
}

// sendNewVisitors sends enough visitors without cookies to reach every worker that is in service.
func (w *world) sendNewVisitors(a *application) {
	var reached []*instance
	for range 2 * len(a.instances) {
		reached = append(reached, w.arrive(a, nil, nil))
	}
	for _, x := range a.instances {
		if x.mustGetShare() && !slices.Contains(reached, x) {
			w.fail("a worker in service gets no new visitors", "%s on %s", a, x.worker.name)
		}
		if x.isDeployed && x.loss() > inService {
			w.counts[checkedLoser]++
		}
		if x.isAvailable() && x.isEntrance() && x.hasSafePeer() {
			w.counts[checkedEntrance]++
			if slices.Contains(reached, x) {
				w.fail("a new visitor gets a cookie that leads to a closed version", "%s on %s", a, x.worker.name)
			}
		}
	}
	if twin := w.twinOf(a); twin != nil && twin.canary.isActive() && a.canary.isActive() {
		w.counts[checkedTwins]++
	}
}

// arrive checks a browser's first request to an application. One browser of each kind keeps its session.
func (w *world) arrive(a, from *application, cookies jar) *instance {
	who := "a new visitor"
	if from != nil && from.path == "/" {
		who = "a visitor from the home page"
		w.counts[checkedForeign]++
	}
	x, received := w.request(a, cookies)
	switch shared := sharedInstance(a, cookies); {
	case shared != nil && (shared.whyClosed() != "" || !shared.isAvailable()):
		w.except(sharedWorkerCookie)
		w.checkSession(shared, x, cookies)
	case x == nil && a.mustServe():
		w.fail(who+" is refused", "%s with %q", a, cookies.header(a))
	case x != nil && x.whyClosed() != "":
		w.fail(who+" reaches "+x.whyClosed(), "%s with %q went to %s", a, cookies.header(a), x.worker.name)
	}
	if x != nil {
		w.keepSession(x, from, received)
	}
	return x
}

func (w *world) keepSession(x *instance, from *application, cookies jar) {
	isSameKind := func(s session) bool { return s.on == x && s.cameFrom == from }
	if slices.ContainsFunc(w.sessions, isSameKind) {
		return
	}
	s := session{x, from, cookies.with(w.newSessionCookie(x))}
	w.sessions = append(w.sessions, s)
	if from == nil && !slices.ContainsFunc(w.browsers, isSameKind) {
		w.browsers = append(w.browsers, s)
	}
}

// sharedInstance returns the instance of a on the worker that a neighbor's cookie names, or nil.
func sharedInstance(a *application, cookies jar) *instance {
	for _, c := range cookies {
		if c.issuer == nil || c.issuer.app == a || !c.isSentTo(a) {
			continue
		}
		for _, x := range c.issuer.worker.instances {
			if x.app == a {
				return x
			}
		}
	}
	return nil
}

// resume checks the next request of a session, and returns the instance that serves it.
func (w *world) resume(s session) *instance {
	x, _ := w.request(s.on.app, s.cookies)
	if shared := sharedInstance(s.on.app, s.cookies); shared != nil && shared != s.on && x == shared {
		w.except(sharedWorkerCookie)
	} else {
		w.checkSession(s.on, x, s.cookies)
	}
	return x
}

// checkSession follows "Sticky sessions" and "Session failover" in sessions.md. got is nil after a refusal.
func (w *world) checkSession(owner, got *instance, cookies jar) {
	a := owner.app
	fail := func(rule string) {
		destination := "no worker"
		if got != nil {
			destination = got.worker.name
		}
		w.fail(rule, "%s with %q went to %s", a, cookies.header(a), destination)
	}
	isPeer := func(x *instance) bool {
		isSameVersion := a.canary == nil || a.canary.isNew(x) == a.canary.isNew(owner)
		return x.isAvailable() && !x.isWithheld() && isSameVersion && x.worker.domain == owner.worker.domain
	}
	switch {
	case got != nil && (!got.isDeployed || got.restriction().least == held):
		fail("a session reaches a held or absent worker")
	case got != nil && got != owner && got.loss() > inService && !sharesSessions(owner, got):
		fail("a session fails over to a version that is not live")
	case got == owner:
		if owner.restriction().least == drained {
			w.counts[checkedDraining]++
		}
	case owner.isDeployed && owner.restriction().most < held:
		fail("a session leaves its worker")
	case a.has(isPeer):
		w.counts[checkedFailover]++
		if got == nil || got.worker.domain != owner.worker.domain {
			fail("a session does not fail over within its domain")
		}
	case got == nil && a.mustServe() && !w.isForced:
		fail("a session does not fail over")
	}
}

// sharesSessions reports whether a worker that is not live can have replicated a session of the owner.
func sharesSessions(owner, other *instance) bool {
	return owner.loss() > inService && owner.worker.domain == other.worker.domain
}
