package check

import (
	"fmt"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func checkAtMostOnce(f *analysis) Verdict {
	sent := 0
	var findings []string
	for o := range f.operationsOf(history.Request) {
		if !isPost(o) {
			continue
		}
		sent++
		var at []string
		for _, a := range f.arrivals[o.ID] {
			at = append(at, a.Who)
		}
		switch {
		case len(at) > 1:
			findings = append(findings, fmt.Sprintf("%s %s reached workers %d times: %v", o, o.ID, len(at), at))
		case len(at) == 0 && o.Outcome == history.OK:
			findings = append(findings, fmt.Sprintf("%s %s succeeded without reaching a worker", o, o.ID))
		}
	}
	return newVerdict(sent, "POST requests", findings)
}
