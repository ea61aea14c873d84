package check

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkSurveys verifies that new sessions reached exactly the healthy workers.
func checkSurveys(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Survey) {
		checked++
		if o.Saw != o.Want {
			findings.add(o, 0, "for %.0f s, new sessions got [%s] instead of [%s]: %s", o.Ended.Sub(o.Began).Seconds(), o.Saw, o.Want, o)
		}
	}
	return findings.verdict(checked, "surveys of new sessions").orLeftOut("no steady state was inspected")
}

// checkReports verifies that status and why described what clients got.
func checkReports(f *analysis) Verdict {
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Report) {
		checked++
		if !slices.Contains(strings.Fields(o.Saw), o.Claim) {
			findings.add(o, 0, "for %.0f s, the report said %q, but clients got [%s]: %s", o.Ended.Sub(o.Began).Seconds(), o.Claim, o.Saw, o)
		}
	}
	return findings.verdict(checked, "reports compared with real requests").orLeftOut("no steady state was inspected")
}
