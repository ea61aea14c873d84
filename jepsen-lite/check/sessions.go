package check

import "github.com/quorate/quorate/jepsen-lite/history"

func checkSessions(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	had, checked := 0, 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Request) {
		owner := history.SessionWorker(o.Session)
		if o.Worker == "" || owner == "" {
			continue
		}
		had++
		if !f.isAvailable(o, spanOf(o), owner, f.applicationOf(o)) {
			continue
		}
		checked++
		if o.Worker != owner {
			findings.add(o, probeDelay, "%s was served by %s, but its session belongs to %s, which was available", o, o.Worker, owner)
		}
	}
	v := findings.verdict(checked, "sticky requests whose worker was available")
	if had == 0 {
		return v.orLeftOut("no request had a session")
	}
	return v
}
