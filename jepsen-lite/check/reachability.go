package check

import "github.com/quorate/quorate/jepsen-lite/history"

func reach(f *facts) Verdict {
	looked := 0
	findings := f.findings()
	for i := range f.Operations {
		o := &f.Operations[i]
		if o.Kind != history.Reach || o.Outcome != history.OK || f.trouble.lately(o.Via, o.Who, during(o)) {
			continue
		}
		looked++
		if o.Saw == "no" {
			findings.add(o, probed, "%s reported at %s that it cannot reach %s, which was running", o.Via, o.Began.Format("15:04:05.000"), o.Who)
		}
	}
	return findings.verdict(looked, "reachability reports for running workers").unless("no running worker's reachability changed")
}
