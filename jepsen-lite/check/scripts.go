package check

import (
	"fmt"
	"net/http"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// minMissingScripts is the number of 404 responses after which some script must have been lent. A single one proves
// nothing, because a fault, a hold or a rollout can keep the only worker with that script from lending it.
const minMissingScripts = 50

// checkScripts verifies the requests for scripts that only one worker has.
func checkScripts(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	var checked, lent, missing int
	findings := f.newFindings()
	var certain []string // the findings that a slow host cannot explain
	for o := range f.operationsOf(history.Script) {
		checked++
		switch {
		case o.Status == http.StatusNotFound && o.Want != "":
			missing++
		case o.Outcome != history.OK:
		case o.Worker != o.Want:
			certain = append(certain, fmt.Sprintf("%s supplied a script that must stay hidden to %s", o.Worker, o))
		case o.Saw == history.Altered:
			certain = append(certain, fmt.Sprintf("the script was altered for %s", o))
		case o.Worker != history.SessionWorker(o.Session):
			lent++
			isUncertain := f.faults.down[o.Worker].overlaps(spanOf(o)) || f.mayHaveEnabled(o, o.Worker, o.What)
			if s := f.certainStatus(o, o.Worker); s != nil && s.takes == "STOPPED" && !isUncertain {
				findings.add(o, probeDelay, "%s reached %s, which must not receive requests since entry %d: %s", o, o.Worker, f.Log[s.position].Index, s.by)
			}
		}
	}
	if lent == 0 && missing >= minMissingScripts {
		certain = append(certain, fmt.Sprintf("%d requests got 404, and none got its script from another worker", missing))
	}
	what := fmt.Sprintf("requests for the script of one worker, of which %d came from outside their session and %d got 404", lent, missing)
	if len(certain) > 0 {
		return newVerdict(checked, what, certain)
	}
	return findings.verdict(checked, what).orLeftOut("no worker had a script of its own")
}
