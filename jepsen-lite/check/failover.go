package check

import (
	"sort"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkFailover verifies that all replicas fail a session over to the same worker, as long as they
// have the same workers to choose from.
func checkFailover(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	type choice struct {
		session, app string
		era          int
	}
	first, compared := map[choice]*history.Operation{}, 0
	eras := map[string][]int{}
	findings := f.newFindings()
	for o := range f.operationsOf(history.Request) {
		owner := history.SessionWorker(o.Session)
		if o.Worker == "" || owner == "" || o.Worker == owner {
			continue
		}
		app := f.applicationOf(o)
		if eras[app] == nil {
			eras[app] = f.eras(app)
		}
		era, ok := f.eraOf(o, eras[app])
		if !ok || f.otherWorkerSuspect(o, owner, app) {
			continue
		}
		key := choice{o.Session, app, era}
		switch old := first[key]; {
		case old == nil:
			first[key] = o
		case old.Via != o.Via:
			compared++
			if old.Worker != o.Worker {
				findings.add(o, probeDelay, "session %s of %s failed over to %s through %s, and to %s through %s: %s and %s", o.Session, owner, old.Worker, old.Via, o.Worker, o.Via, old, o)
			}
		}
	}
	return findings.verdict(compared, "session failovers compared between two replicas").orLeftOut("no session failed over on more than one replica")
}

// eras returns the sorted log positions at which the status of an application, or the weight,
// changed on any of its workers. An era is the period between two such positions.
func (f *analysis) eras(app string) []int {
	all := []int{}
	for _, standings := range f.apps[app] {
		for _, s := range standings {
			all = append(all, s.position)
		}
	}
	for _, w := range f.weights {
		if w.worker == "" || f.apps[app][w.worker] != nil {
			all = append(all, w.position)
		}
	}
	sort.Ints(all)
	return all
}

// weightChange is a log entry that changed a worker's weight override, or a rollout.
type weightChange struct {
	worker   string // empty for a rollout
	position int    // position of the entry in the log
}

func findWeightChanges(log []Entry) (all []weightChange) {
	for i := range log {
		for _, c := range log[i].Commands {
			if (c.Op == fsm.OpWeight || c.Op == fsm.OpRollout || c.Op == fsm.OpLiveVersion) && c.Changed {
				all = append(all, weightChange{c.Who, i})
			}
		}
	}
	return all
}

// eraOf returns the era in which the replica selected a worker for request o, and whether that era
// is certain.
func (f *analysis) eraOf(o *history.Operation, all []int) (int, bool) {
	i := sort.Search(len(all), func(i int) bool { return f.commits.from[all[i]].After(o.Ended) }) - 1
	return i, i >= 0 && f.commits.hasApplied(o.Via, all[i], o.Began)
}

// otherWorkerSuspect reports whether the replica may have considered one of the failover candidates
// unreachable or unhealthy, or may have had an override for one.
func (f *analysis) otherWorkerSuspect(o *history.Operation, owner, app string) bool {
	for worker := range f.apps[app] {
		if worker != owner && (f.faults.mayAvoid(o.Via, worker, spanOf(o)) || f.mayAwaitCheck(o, worker, app) ||
			f.mayHaveOverridden(o, worker, app) || f.mayHaveEnabled(o, worker, app)) {
			return true
		}
	}
	return false
}
