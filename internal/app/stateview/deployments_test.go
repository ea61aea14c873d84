package stateview

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/rollout"
	"github.com/quorate/quorate/internal/base/errorrate"
)

func TestRolloutReportsItsActualShare(t *testing.T) {
	s := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}})
	for _, name := range []fsm.JVMRoute{"blue", "green"} {
		s = s.PreviewAll([]fsm.Command{{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Type: "http", Host: string(name), Port: 80, Domain: string(name)}},
			{Op: fsm.OpEnable, Route: name, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}}, {Op: fsm.OpStatus, Route: name, Load: 1}})
	}
	r := &fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan(), Step: 2}
	for failed, want := range map[fsm.JVMRoute]int{"": 25, "blue": 100, "green": 0} {
		got := RolloutOf(s, r, rollout.Progress{Failed: []fsm.JVMRoute{failed}})
		if got.Percent != 25 || got.Share() != want || (got.Substitution() == "") != (failed == "") {
			t.Errorf("without %q: %d%%, %q", failed, got.Share(), got.Substitution())
		}
	}
}

func TestRollListsItsWorkersByVersion(t *testing.T) {
	r := &fsm.Roll{Workers: []fsm.RollWorker{{Route: "w10", Stage: fsm.RollUpdated}, {Route: "w2", Stage: fsm.RollUpdated}, {Route: "w3", Stage: fsm.RollUpdating}, {Route: "w4"}}}
	got := RollOf(r, &rollout.Verdict{Doubt: "slow", New: errorrate.Tally{Requests: 10, Failures: 1, ClientErrors: 2, Slow: 5, Hung: 3, Diverted: 4}})
	const figures = "1 of 10 requests failed (10.0%), 2 got 4xx, 2 slow, 3 hung, 4 more went to the old version"
	if !got.Judged || got.Doubt != "slow" || got.New.String() != figures || !slices.Equal(got.New.Workers, []string{"w2", "w10"}) || !slices.Equal(got.Old.Workers, []string{"w4"}) {
		t.Errorf("got %+v", got)
	}
	if RollOf(r, nil).Judged {
		t.Error("a record alone counts as judged")
	}
}
