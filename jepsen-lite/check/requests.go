package check

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func checkRequests(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	checked, findings := f.failedRequests(func(*history.Operation) bool { return true })
	return findings.verdict(checked, "requests to running replicas")
}

// checkLeaderless is checkRequests restricted to the periods without a leader.
func checkLeaderless(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	led := leaderPeriods(f.Run)
	without := led.gaps()
	checked, findings := f.failedRequests(func(o *history.Operation) bool { return without.overlaps(span{o.Began, o.Began}) })
	v := findings.verdict(checked, "requests while there was no leader")
	switch {
	case len(led) == 0:
		return v.orLeftOut("leadership was not recorded")
	case !slices.ContainsFunc(without, func(s span) bool { return s.to.Sub(s.from) >= heartbeat }):
		return v.orLeftOut("there was always a leader, except during brief leadership transfers")
	}
	return v
}

// failedRequests checks the requests that the want function selects, except those that a fault
// excuses. It returns the number of requests checked, and a finding for each one that failed.
func (f *analysis) failedRequests(want func(*history.Operation) bool) (checked int, findings *deadlineFindings) {
	findings = f.newFindings()
	for o := range f.operationsOf(history.Request) {
		if !want(o) || f.isExcused(o) {
			continue
		}
		checked++
		if o.Outcome != history.OK {
			findings.add(o, probeDelay, "%s", o)
		}
	}
	return checked, findings
}

// isExcused reports whether a request is allowed to fail.
func (f *analysis) isExcused(o *history.Operation) bool {
	now := f.faultWindow(o)
	if o.Outcome == history.GaveUp || f.faults.between(o.Via, o.Who, history.Users).overlaps(now) {
		return true
	}
	if o.Outcome == history.Refused && f.faults.sick[o.Worker].overlaps(now) {
		return true // the error is the worker's own; checkHealth judges whether it was avoidable
	}
	if owner := history.SessionWorker(o.Session); owner != "" && f.faults.losesOnlyConnections(o, owner, now) {
		return true // a session does not leave a worker that loses connections but passes its health check
	}
	app := f.applicationOf(o)
	workers, usable, broken := f.apps[app], 0, 0
	for worker := range workers {
		if f.faults.between(o.Via, worker, history.Workers).overlaps(now) {
			broken++
		} else if f.acceptsNewSessions(o, now, worker, app) {
			usable++
		}
	}
	switch {
	case usable == 0:
		return true // no worker was certainly serving the application
	case broken == 0:
		return false
	case isPost(o) || o.Outcome == history.Unknown:
		// The worker may have received the request, or sent part of the response, before it was
		// killed or partitioned. The request must then not be retried.
		return true
	}
	return broken > 1 // the single retry may have gone to another faulty worker
}

// acceptsNewSessions reports whether the request's replica certainly had the application enabled on
// a worker, in a balancer that may serve the request.
func (f *analysis) acceptsNewSessions(o *history.Operation, now span, worker, app string) bool {
	s := f.apps[app][worker].during(f.commits, o.Via, now)
	return s != nil && s.takes == "ENABLED" && s.mayServe(o) && !f.mayHaveOverridden(o, worker, app)
}

// shutdownGrace is how long a replica that shuts down gracefully waits for clients to read its
// responses.
const shutdownGrace = 5 * time.Second

// faultWindow returns the period in which a fault would excuse the failure of the request. If the
// request was in flight when its replica began a graceful shutdown, the period ends before the
// shutdown, because the replica must complete such requests.
func (f *analysis) faultWindow(o *history.Operation) span {
	now := spanOf(o)
	for _, stop := range f.faults.stops[o.Via] {
		had := slices.ContainsFunc(f.arrivals[o.ID], func(a *history.Operation) bool { return a.Began.Before(stop) })
		if had && stop.Before(o.Ended) && o.Ended.Before(stop.Add(shutdownGrace)) {
			now.to = stop.Add(-1)
		}
	}
	return now
}

// Excuse returns a function that reports whether a message or request was allowed to fail: its
// replica was down or partitioned, or no worker was certainly serving the application.
func (r *Run) Excuse() func(*history.Operation) bool {
	f := analyze(r)
	return func(o *history.Operation) bool {
		if o.Kind == history.Message {
			return f.faults.between(o.Via, o.Who, history.Workers).overlaps(spanOf(o))
		}
		return f.isExcused(o)
	}
}

func isPost(o *history.Operation) bool { return strings.HasPrefix(o.What, "POST ") }
