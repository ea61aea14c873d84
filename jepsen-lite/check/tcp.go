package check

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkTCP verifies the connections to TCP listeners. A fault can excuse one that fails, but never altered data
// or a worker of another balancer or protocol.
func checkTCP(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	checked := 0
	findings := f.newFindings()
	var certain []string // the findings that a slow host cannot explain
	for o := range f.operationsOf(history.Stray) {
		certain = append(certain, "the TCP worker "+o.Who+" received "+strconv.Quote(o.Saw)+" at "+o.Began.Format("15:04:05.000"))
	}
	for o := range f.operationsOf(history.Connection) {
		checked++
		switch {
		case o.Worker != "" && !slices.Contains(strings.Fields(o.Want), o.Worker):
			certain = append(certain, strconv.Quote(o.Worker)+" responded instead of "+o.Want+" to "+o.String())
		case o.Saw == history.Altered:
			certain = append(certain, "data was altered for "+o.String())
		case o.Outcome != history.OK && f.mustForward(o):
			findings.add(o, probeDelay, "a connection failed: %s", o)
		case o.Worker != "":
			if s := f.certainStatus(o, o.Worker); s != nil && s.takes != "ENABLED" {
				findings.add(o, probeDelay, "%s reached %s, which must not receive connections since entry %d: %s", o, o.Worker, f.Log[s.position].Index, s.by)
			}
		}
	}
	const what = "connections to TCP listeners"
	if len(certain) > 0 {
		return newVerdict(checked, what, certain)
	}
	return findings.verdict(checked, what).orLeftOut("there were no TCP listeners")
}

// mustForward reports whether the replica of a connection was running, and certainly had a worker for it.
func (f *analysis) mustForward(o *history.Operation) bool {
	if f.faults.between(o.Via, o.Who, history.Users).overlaps(spanOf(o)) {
		return false
	}
	return slices.ContainsFunc(strings.Fields(o.Want), func(worker string) bool {
		s := f.certainStatus(o, worker)
		return s != nil && s.takes == "ENABLED"
	})
}

// certainStatus returns the status that a worker had for the replica throughout a connection, or nil if that is uncertain.
func (f *analysis) certainStatus(o *history.Operation, worker string) *statusChange {
	if f.mayRouteByUncommitted(o, worker) {
		return nil
	}
	return f.apps[o.What][worker].during(f.commits, o.Via, spanOf(o))
}
