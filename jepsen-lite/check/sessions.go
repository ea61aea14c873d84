package check

import "github.com/quorate/quorate/jepsen-lite/history"

func sessions(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	had, looked := 0, 0
	findings := f.findings()
	for i := range f.Operations {
		o := &f.Operations[i]
		owner := history.SessionWorker(o.Session)
		if o.Kind != history.Request || o.Worker == "" || owner == "" {
			continue
		}
		had++
		if !f.serves(o, during(o), owner, f.application(o)) {
			continue
		}
		looked++
		if o.Worker != owner {
			findings.add(o, probed, "%s was served by %s, but its session belongs to %s, which was available", o, o.Worker, owner)
		}
	}
	v := findings.verdict(looked, "sticky requests whose worker was available")
	if had == 0 {
		return v.unless("no request had a session")
	}
	return v
}
