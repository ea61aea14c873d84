package check

import (
	"github.com/quorate/quorate/jepsen-lite/history"
)

func checkRecovery(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Recovery) {
		checked++
		if o.Outcome != history.OK {
			findings.add(o, 0, "not within %.0f s: %s", o.Ended.Sub(o.Began).Seconds(), o)
		}
	}
	return findings.verdict(checked, "recoveries")
}
