package check

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestRolloutTransitions(t *testing.T) {
	type at struct {
		second int64
		step   int
		state  fsm.RolloutState
	}
	logged := func(list ...at) func(*Run) {
		return func(r *Run) {
			for i, x := range list {
				r.Log = append(r.Log, Entry{Index: uint64(i + 1), Time: x.second * 1000, Rollouts: []*fsm.Rollout{
					{Path: "/shop", Domain: "green", Step: x.step, State: x.state, Since: x.second * 1000, Plan: fsm.RolloutPlan{Steps: []int{5, 100}, Interval: 5000}}}})
			}
		}
	}
	acknowledge := func(s *runBuilder) { s.add(history.Operation{Kind: history.Order, What: "rollback /shop"}) }
	start, first := at{1, 0, fsm.RolloutRunning}, at{2, 1, fsm.RolloutRunning}
	for _, x := range []checkerCase{
		{"complete, then rolled back", "", acknowledge, logged(start, first, at{7, 2, fsm.RolloutRunning}, at{12, 2, fsm.RolloutComplete}, at{13, 2, fsm.RolloutRolledBack})},
		{"skipped step", "skipped a step", nil, logged(start, at{9, 2, fsm.RolloutRunning})},
		{"complete before the last step", "skipped a step", nil, logged(start, first, at{9, 1, fsm.RolloutComplete})},
		{"short step", "ended a step early", nil, logged(start, first, at{6, 2, fsm.RolloutRunning})},
		{"undone rollback", "undid a rollback", nil, logged(start, first, at{3, 1, fsm.RolloutRolledBack}, at{9, 2, fsm.RolloutRunning})},
		{"lost rollback", "lost an acknowledged rollback", acknowledge, logged(start, first)},
	} {
		x.run(t, checkRollouts)
	}
	expectOnEmptyRun(t, checkRollouts, LeftOut)
}

func TestBadVersionMustStopItsDeployment(t *testing.T) {
	ended := func(outcome history.Outcome, updated string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.BadDeployment, Who: "operator", Outcome: outcome, Saw: updated, Want: "w1"})
		}
	}
	for _, x := range []checkerCase{
		{"stopped", "", ended(history.Refused, "w1"), nil},
		{"reported success", "exited with 0", ended(history.OK, "w1"), nil},
		{"stopped late", "updated w1 w2 instead of only w1", ended(history.Refused, "w1 w2"), nil},
	} {
		x.run(t, checkBadVersions)
	}
	expectOnEmptyRun(t, checkBadVersions, LeftOut)
}
