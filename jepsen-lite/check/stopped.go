package check

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// checkStopped verifies, for each request that reached a worker, that the application's status
// allowed the request when the client sent it. docs/routing.md defines the statuses.
func checkStopped(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Request) {
		app := f.applicationOf(o)
		for _, worker := range f.workersReached(o) {
			now := f.routingSpan(o, worker)
			s := f.apps[app][worker].during(f.commits, o.Via, now)
			// Skip uncertain cases. For example, a worker that restarted may have taken over
			// another worker's address.
			if s == nil || f.faults.down[worker].overlaps(now) || f.mayRouteByUncommitted(o, worker) || f.mayHaveEnabled(o, worker, app) {
				continue
			}
			if f.mayTakeForExpiry(o, worker, s) {
				continue
			}
			checked++
			owner := history.SessionWorker(o.Session)
			switch {
			case s.takes == "STOPPED" || s.takes == "":
				findings.add(o, probeDelay, "%s reached %s, which must not receive requests for %s since entry %d: %s", o, worker, app, f.Log[s.position].Index, s.by)
			case s.takes == "DISABLED" && owner == "":
				findings.add(o, probeDelay, "%s reached %s without a session, but %s is disabled there since entry %d: %s", o, worker, app, f.Log[s.position].Index, s.by)
			case s.takes == "DISABLED" && owner != worker && f.isAvailable(o, now, owner, app):
				findings.add(o, probeDelay, "%s reached %s with a session of %s, but %s is disabled there since entry %d: %s", o, worker, owner, app, f.Log[s.position].Index, s.by)
			}
		}
	}
	return findings.verdict(checked, "requests that reached applications")
}

// expiredKeptFor is how long a replica keeps routing to a worker that expired during a partition.
const expiredKeptFor = time.Minute

// mayTakeForExpiry reports whether the change is an operator's removal of a worker that the request's replica
// can have taken for an expiry. After a long partition, it may catch up from a snapshot, which shows no reason.
func (f *analysis) mayTakeForExpiry(o *history.Operation, worker string, change *statusChange) bool {
	isDrop := slices.ContainsFunc(f.Log[change.position].Commands, func(c Command) bool {
		return c.Op == fsm.OpDrop && c.Who == worker
	})
	removal := spans{{f.commits.from[change.position], f.commits.to[change.position]}}
	return isDrop && slices.ContainsFunc(f.faults.cuts, func(cut history.Operation) bool {
		isolates := slices.ContainsFunc(f.Copies, func(c Copy) bool {
			return c.Replica != o.Via && cut.Concerns(o.Via, c.Replica, history.Replicas)
		})
		isLong := cut.Ended.Sub(cut.Began) >= sites.ExpireAfter
		isMissed := removal.overlaps(spanOf(&cut))
		return isolates && isLong && isMissed && o.Began.Before(cut.Ended.Add(expiredKeptFor))
	})
}

// workersReached returns the workers that received a request.
func (f *analysis) workersReached(o *history.Operation) (workers []string) {
	if o.Worker != "" {
		workers = append(workers, o.Worker)
	}
	for _, a := range f.arrivals[o.ID] {
		if !slices.Contains(workers, a.Who) {
			workers = append(workers, a.Who)
		}
	}
	return workers
}

// routingSpan returns the period in which a request may have been routed to a worker. It can
// outlast the request if the client disconnected.
func (f *analysis) routingSpan(o *history.Operation, worker string) span {
	s := spanOf(o)
	for _, a := range f.arrivals[o.ID] {
		if a.Who == worker {
			s.to = later(s.to, a.Began)
		}
	}
	return s
}

// isAvailable reports whether a worker was certainly able to serve its sticky sessions for an
// application, and the request's replica certainly knew that.
func (f *analysis) isAvailable(o *history.Operation, now span, worker, app string) bool {
	s := f.apps[app][worker].during(f.commits, o.Via, now)
	servesSessions := s != nil && s.mayServe(o) && (s.takes == "ENABLED" || s.takes == "DISABLED")
	return servesSessions && !f.faults.mayAvoid(o.Via, worker, now) && !f.mayHaveOverridden(o, worker, app)
}
