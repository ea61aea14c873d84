package check

import (
	"github.com/quorate/quorate/jepsen-lite/history"
)

func checkRecovery(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for i := range f.Operations {
		o := &f.Operations[i]
		if o.Kind != history.Recovery {
			continue
		}
		checked++
		if o.Outcome != history.OK {
			findings.add(o, 0, "not within %.0f s: %s", o.Ended.Sub(o.Began).Seconds(), o)
		}
	}
	return findings.verdict(checked, "recoveries")
}
