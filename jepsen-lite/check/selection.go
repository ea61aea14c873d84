package check

import (
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// checkBalancers verifies that no request was served by a worker of another balancer, even if its own
// balancer had no worker for it.
func checkBalancers(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Request) {
		if o.Worker == "" || o.Balancer == "" {
			continue
		}
		s := f.apps[f.applicationOf(o)][o.Worker].during(f.commits, o.Via, spanOf(o))
		if s == nil || s.takes == "" {
			continue
		}
		checked++
		if !s.mayServe(o) {
			findings.add(o, 0, "%s was served by %s of the balancer %s instead of %s", o, o.Worker, s.balancer, o.Balancer)
		}
	}
	return findings.verdict(checked, "requests for a known balancer").orLeftOut("no request specified its balancer")
}

// checkHealth verifies that no new session started on a worker whose failure all replicas had
// detected, unless there was no other worker for it.
func checkHealth(f *analysis) Verdict {
	detected := map[string]spans{}
	var all []span
	for o := range f.operationsOf(history.Sick) {
		if o.What == history.Detected {
			detected[o.Who], all = union(append(detected[o.Who], spanOf(o))), append(all, spanOf(o))
		}
	}
	periods, checked := union(all), 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Request) {
		if o.Worker == "" || o.Session != "" || !periods.contains(spanOf(o)) {
			continue
		}
		checked++
		if detected[o.Worker].contains(spanOf(o)) && f.hadAlternative(o, f.applicationOf(o)) {
			findings.add(o, probeDelay, "%s started a session on %s, which was known to fail", o, o.Worker)
		}
	}
	return findings.verdict(checked, "new sessions while a worker was known to fail").orLeftOut("no worker's application failed")
}

// hadAlternative reports whether a worker other than the one that served the request o was
// certainly able to start a session for it.
func (f *analysis) hadAlternative(o *history.Operation, app string) bool {
	for worker := range f.apps[app] {
		if worker != o.Worker && f.acceptsNewSessions(o, spanOf(o), worker, app) && !f.faults.mayAvoid(o.Via, worker, spanOf(o)) && !f.mayAwaitCheck(o, worker, app) {
			return true
		}
	}
	return false
}

// firstCheckDelay is how long a replica may take to check an application that a worker has enabled.
const firstCheckDelay = 2 * time.Second

// mayAwaitCheck reports whether the replica may have withheld new sessions from a worker during the
// request o, because the application had just been enabled there and had not passed its check yet.
func (f *analysis) mayAwaitCheck(o *history.Operation, worker, app string) bool {
	if !feature.Set(f.About.Features).HasChecks() {
		return false
	}
	now := f.apps[app][worker].during(f.commits, o.Via, spanOf(o))
	return now == nil || (now.takes == "ENABLED" && !f.commits.hasApplied(o.Via, now.position, o.Began.Add(-firstCheckDelay)))
}
