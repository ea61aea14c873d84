package check

import "github.com/quorate/quorate/jepsen-lite/history"

// checkLocalSessions verifies that a partition between sites never affects a session within a site.
// Unlike checkSessions, it does not accept the Raft log as an excuse, because the log can be wrong
// about a worker.
func checkLocalSessions(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.LocalSession) {
		owner := history.SessionWorker(o.Session)
		if f.faults.between(o.Via, owner, history.Workers).overlaps(spanOf(o)) {
			continue
		}
		checked++
		switch {
		case o.Outcome != history.OK:
			findings.add(o, 0, "a session of %s failed: %s", owner, o)
		case o.Worker != owner:
			findings.add(o, 0, "a session of %s moved to %s: %s", owner, o.Worker, o)
		}
	}
	return findings.verdict(checked, "requests of sessions within a site").orLeftOut("no site was partitioned")
}

// checkBeliefs verifies that the replicas had stored what the running workers believed.
func checkBeliefs(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Belief) {
		checked++
		if o.Saw != o.Want {
			findings.add(o, 0, "at %s, %s had stored %s as [%s] instead of [%s]", o.Ended.Format("15:04:05.000"), o.Via, o.Who, o.Saw, o.Want)
		}
	}
	return findings.verdict(checked, "stored registrations compared with their workers").orLeftOut("no registration was compared with its worker")
}
