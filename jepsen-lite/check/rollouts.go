package check

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkRollouts verifies the transitions of each rollout in the log. No operator of the workload promotes
// a rollout, so each step must last for its interval.
func checkRollouts(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	type id struct {
		path fsm.Path
		id   int64
	}
	last := map[id]*fsm.Rollout{}
	checked, rollbacks := 0, 0
	var findings []string
	for _, e := range f.Log {
		for _, r := range e.Rollouts {
			old := cmp.Or(last[id{r.Path, r.ID}], &fsm.Rollout{Plan: r.Plan})
			if last[id{r.Path, r.ID}] = r; r.Step == old.Step && r.State == old.State {
				continue
			}
			checked++
			fault := ""
			switch {
			case old.State == fsm.RolloutRolledBack:
				fault = "undid a rollback"
			case r.Step < old.Step || r.Step > old.Step+1 || (r.State == fsm.RolloutComplete && old.Step < len(r.Plan.Steps)):
				fault = "skipped a step"
			case r.State == fsm.RolloutRolledBack:
				rollbacks++
			case old.Step > 0 && e.Time-old.Since < r.Plan.Interval:
				fault = "ended a step early"
			}
			if fault != "" {
				findings = append(findings, fmt.Sprintf("entry %d %s: the rollout of %s was %s, and then %s", e.Index, fault, r.Path, old, r))
			}
		}
	}
	for o := range f.operationsOf(history.Order) {
		if o.Outcome == history.OK && strings.HasPrefix(o.What, "rollback ") {
			if rollbacks--; rollbacks < 0 {
				findings = append(findings, fmt.Sprintf("all replicas have lost an acknowledged rollback: %s", o))
			}
		}
	}
	return newVerdict(checked, "transitions of rollouts", findings).orLeftOut("there was no rollout")
}

// checkBadVersions verifies that each deployment of a harmful version stopped early, and reported that.
func checkBadVersions(f *analysis) Verdict {
	checked := 0
	var findings []string
	for o := range f.operationsOf(history.BadDeployment) {
		checked++
		if o.Outcome == history.OK {
			findings = append(findings, fmt.Sprintf("the command exited with 0: %s", o))
		}
		if o.Saw != o.Want {
			findings = append(findings, fmt.Sprintf("the command updated %s instead of only %s: %s", o.Saw, o.Want, o))
		}
	}
	return newVerdict(checked, "deployments of a bad version", findings).orLeftOut("no command deployed a bad version")
}
