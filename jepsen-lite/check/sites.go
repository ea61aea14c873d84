package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkSites verifies that no other worker received a request for a stopped or moving site, and that
// the new sessions of a site went to the version that its own rollouts had selected.
func checkSites(f *analysis) Verdict {
	checked := 0
	var findings []string
	for o := range f.operationsOf(history.StoppedSite) {
		if o.Outcome != history.OK {
			continue
		}
		checked++
		if o.Worker != "" {
			findings = append(findings, fmt.Sprintf("%s of another site received %s", o.Worker, o))
		}
	}
	for o := range f.operationsOf(history.MovingSite) {
		checked++
		if o.Worker != "" && o.Worker != o.Want {
			findings = append(findings, fmt.Sprintf("%s of another site received %s", o.Worker, o))
		}
	}
	for o := range f.operationsOf(history.RunningSite) {
		if o.Outcome != history.OK {
			continue
		}
		checked++
		if !slices.Contains(strings.Fields(o.Want), o.Worker) {
			findings = append(findings, fmt.Sprintf("%s responded instead of %s to %s", cmp.Or(o.Worker, o.Via), o.Want, o))
		}
	}
	return newVerdict(checked, "requests for a site that was stopped, moved or rolled out", findings).orLeftOut("no site was stopped, moved or rolled out")
}

// checkDeclaredSites verifies that no request has crossed between declared sites. No fault is an excuse.
func checkDeclaredSites(f *analysis) Verdict {
	checked := 0
	var findings []string
	for o := range f.operationsOf(history.DeclaredSite) {
		if o.Worker == "" {
			continue
		}
		checked++
		if !slices.Contains(strings.Fields(o.Want), o.Worker) {
			findings = append(findings, fmt.Sprintf("%s of another site received %s", o.Worker, o))
		}
	}
	return newVerdict(checked, "responses to requests that could cross between sites", findings).orLeftOut("no declared site was served")
}
