package check

import (
	"slices"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// stopped looks at each request that reached a worker: did the application take it, when the user
// sent it? See docs/routing.md, "Contexts and aliases".
func stopped(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	looked := 0
	findings := f.findings()
	for i := range f.Operations {
		o := &f.Operations[i]
		if o.Kind != history.Request {
			continue
		}
		app := f.application(o)
		for _, worker := range f.reached(o) {
			now := f.routed(o, worker)
			s := f.apps[app][worker].during(f.moments, o.Via, now)
			if s == nil || f.trouble.down[worker].touch(now) || f.mayHaveMore(o, worker) { // one that comes back may have the address of another
				continue
			}
			looked++
			owner := history.SessionWorker(o.Session)
			switch {
			case s.takes == "STOPPED" || s.takes == "":
				findings.add(o, probed, "%s reached %s, which must not receive requests for %s since entry %d: %s", o, worker, app, f.Log[s.place].Index, s.by)
			case s.takes == "DISABLED" && owner == "":
				findings.add(o, probed, "%s reached %s without a session, but %s is disabled there since entry %d: %s", o, worker, app, f.Log[s.place].Index, s.by)
			case s.takes == "DISABLED" && owner != worker && f.serves(o, now, owner, app):
				findings.add(o, probed, "%s reached %s with a session of %s, but %s is disabled there since entry %d: %s", o, worker, owner, app, f.Log[s.place].Index, s.by)
			}
		}
	}
	return findings.verdict(looked, "requests that reached applications")
}

// reached are the workers that a request came to.
func (f *facts) reached(o *history.Operation) (workers []string) {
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

// routed is the time in which a request was sent to a worker. Its user may have left meanwhile.
func (f *facts) routed(o *history.Operation, worker string) span {
	s := during(o)
	for _, a := range f.arrivals[o.ID] {
		if a.Who == worker {
			s.to = later(s.to, a.Began)
		}
	}
	return s
}

// serves says whether a worker could certainly take a request for an application by a session of its
// own, and the replica knew that.
func (f *facts) serves(o *history.Operation, now span, worker, app string) bool {
	s := f.apps[app][worker].during(f.moments, o.Via, now)
	return s != nil && (s.takes == "ENABLED" || s.takes == "DISABLED") &&
		!f.trouble.lately(o.Via, worker, now) && !f.alone(o, worker, app)
}
