package check

import (
	"sort"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// failover compares the workers to which sessions moved. Replicas must agree as long as they have the
// same workers to choose from.
func failover(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	type choice struct {
		session, app string
		era          int
	}
	first, compared := map[choice]*history.Operation{}, 0
	eras := map[string][]int{}
	findings := f.findings()
	for i := range f.Operations {
		o := &f.Operations[i]
		owner := history.SessionWorker(o.Session)
		if o.Kind != history.Request || o.Worker == "" || owner == "" || o.Worker == owner {
			continue
		}
		app := f.application(o)
		if eras[app] == nil {
			eras[app] = f.eras(app)
		}
		era, ok := f.era(o, eras[app])
		if !ok || f.othersInTrouble(o, owner, app) {
			continue
		}
		key := choice{o.Session, app, era}
		switch old := first[key]; {
		case old == nil:
			first[key] = o
		case old.Via != o.Via:
			compared++
			if old.Worker != o.Worker {
				findings.add(o, probed, "session %s of %s failed over to %s through %s, and to %s through %s: %s and %s", o.Session, owner, old.Worker, old.Via, o.Worker, o.Via, old, o)
			}
		}
	}
	return findings.verdict(compared, "session failovers compared between two replicas").unless("no session failed over on more than one replica")
}

// eras are the places in the log at which somebody began or ceased to serve an application.
func (f *facts) eras(app string) []int {
	all := []int{}
	for _, standings := range f.apps[app] {
		for _, s := range standings {
			all = append(all, s.place)
		}
	}
	sort.Ints(all)
	return all
}

// era is the part of the log's time in which a replica chose. It returns false if that is not certain.
func (f *facts) era(o *history.Operation, all []int) (int, bool) {
	i := sort.Search(len(all), func(i int) bool { return f.moments.from[all[i]].After(o.Ended) }) - 1
	return i, i >= 0 && f.moments.routes(o.Via, all[i], o.Began)
}

// othersInTrouble says whether the replica may have thought that one of the workers to choose from
// cannot be reached.
func (f *facts) othersInTrouble(o *history.Operation, owner, app string) bool {
	for worker := range f.apps[app] {
		if worker != owner && f.trouble.lately(o.Via, worker, during(o)) {
			return true
		}
	}
	return false
}
