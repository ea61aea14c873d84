package check

import "github.com/quorate/quorate/jepsen-lite/history"

func checkReachability(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Reach) {
		if o.Outcome != history.OK || f.faults.maySuspect(o.Via, o.Who, spanOf(o)) {
			continue
		}
		checked++
		if o.Saw == "no" {
			findings.add(o, probeDelay, "%s reported at %s that it cannot reach %s, which was running", o.Via, o.Began.Format("15:04:05.000"), o.Who)
		}
	}
	return findings.verdict(checked, "reachability reports for running workers").orLeftOut("no running worker's reachability changed")
}
