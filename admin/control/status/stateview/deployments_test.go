package stateview

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/test/statetest"
)

func TestRolloutReportsItsActualShare(t *testing.T) {
	s, r := blueAndGreen(t), rolloutToGreen()
	r.Step = 2
	for failed, want := range map[fsm.JVMRoute]int{"": 25, "blue": 100, "green": 0} {
		got := RolloutOf(s, r, rollout.Progress{Failed: []fsm.JVMRoute{failed}})
		if got.Percent != 25 || got.Share() != want || (got.Substitution() == "") != (failed == "") {
			t.Errorf("without %q: %d%%, %q", failed, got.Share(), got.Substitution())
		}
	}
}

func TestRollListsItsWorkersByVersion(t *testing.T) {
	r := &fsm.Roll{Workers: []fsm.RollWorker{{Route: "w10", Stage: fsm.RollUpdated}, {Route: "w2", Stage: fsm.RollUpdated}, {Route: "w3", Stage: fsm.RollUpdating}, {Route: "w4"}}}
	got := RollOf(fsm.New(), r, &rollout.Verdict{Doubt: "slow", New: errorrate.Tally{Requests: 10, Failures: 1, ClientErrors: 2, Slow: 5, Hung: 3, Diverted: 4}})
	const figures = "1 of 10 requests failed (10.0%), 2 got 4xx, 2 slow, 3 hung, 4 more went to the old version"
	if !got.Judged || got.Doubt != "slow" || got.New.String() != figures || !slices.Equal(got.New.Workers, []string{"w2", "w10"}) || !slices.Equal(got.Old.Workers, []string{"w4"}) {
		t.Errorf("got %+v", got)
	}
	if RollOf(fsm.New(), r, nil).Judged {
		t.Error("a record alone counts as judged")
	}
}

func rolloutToGreen() *fsm.Rollout {
	return &fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
}

func TestRolloutHasNoActualShareWithoutASubstitute(t *testing.T) {
	s, r := blueAndGreen(t), rolloutToGreen()
	for _, c := range []struct {
		step   int
		failed []fsm.JVMRoute
	}{
		{0, []fsm.JVMRoute{"green"}},
		{0, []fsm.JVMRoute{"blue"}},
		{2, []fsm.JVMRoute{"blue", "green"}},
		{4, []fsm.JVMRoute{"blue"}},
	} {
		r.Step = c.step
		wantEqual(t, fmt.Sprint(c), RolloutOf(s, r, rollout.Progress{Failed: c.failed}).ActualPercent, nil)
	}
}

func TestRolloutInDoubtCanBeOverruled(t *testing.T) {
	s, r := blueAndGreen(t), rolloutToGreen()
	inDoubt := rollout.Progress{Doubt: "slow", Waiting: "more requests"}
	for name, c := range map[string]struct {
		state          *fsm.State
		skipsJudgement bool
		progress       rollout.Progress
		want           []string
	}{
		"in doubt":   {s, false, inDoubt, []string{"slow", "more requests", "quorate rollout resume /shop --skip-judgement"}},
		"overruled":  {s, true, inDoubt, []string{"", "", ""}},
		"afterwards": {s, true, rollout.Progress{Waiting: "the interval"}, []string{"", "the interval", ""}},
	} {
		r.SkipsJudgement = c.skipsJudgement
		got := RolloutOf(c.state, r, c.progress)
		wantEqual(t, name, []string{got.Doubt, got.Waiting, got.Overrule}, c.want)
	}
}

func TestRolledBackRolloutHasItsFiguresAndACommandToStartAgain(t *testing.T) {
	r := rolloutToGreen()
	r.Domain, r.NewWorkers, r.Plan.HoldOnFailure = "", []fsm.JVMRoute{"green"}, true
	s := statetest.MustApply(t, blueAndGreen(t), r.Command(fsm.RolloutStart, fsm.Figures{}),
		fsm.Command{Op: fsm.OpConfig, Route: "w9", Config: &fsm.NodeConfig{Balancer: "other", Type: "http", Host: "w9", Port: 80}})
	s = statetest.MustApply(t, s, s.Rollout("/shop").Command(fsm.RolloutRollBack, fsm.Figures{New: fsm.Outcomes{Requests: 9, Failures: 5}}))
	got := RolloutsOf(s)[0]
	wantEqual(t, "new version", got.New, api.RolloutVersion{Workers: []string{"green"}, Requests: 9, Failures: 5})
	wantEqual(t, "old version", got.Old, api.RolloutVersion{Workers: []string{"blue"}})
	wantEqual(t, "command", got.Overrule, "quorate rollout start /shop --to-workers green --balancer mycluster --on-failure hold "+
		"--steps "+textfmt.Word("5,25,50,100")+" --interval 5m0s --reuse-workers --skip-judgement")
}

func TestRolloutHasADeadlineUntilItIsComplete(t *testing.T) {
	s, r := blueAndGreen(t), rolloutToGreen()
	wantEqual(t, "without one", RolloutOf(s, r, rollout.Progress{}).Deadline, nil)
	r.Deadline = 9000
	wantEqual(t, "running", RolloutOf(s, r, rollout.Progress{}).Deadline, new(time.Unix(9, 0).UTC()))
	r.State = fsm.RolloutComplete
	got := RolloutOf(s, r, rollout.Progress{Failed: []fsm.JVMRoute{"green"}})
	wantEqual(t, "complete", got.Deadline, nil)
	wantEqual(t, "waiting", got.Waiting, "no worker of green is available, so new sessions go to the old version")
}

func TestRolloutListsTheOtherApplicationsOfItsNewWorkers(t *testing.T) {
	enable := func(worker fsm.JVMRoute, alias string, path fsm.Path) fsm.Command {
		return fsm.Command{Op: fsm.OpEnable, Route: worker, Aliases: []string{alias}, Contexts: []fsm.Path{path}}
	}
	s, r := blueAndGreen(t), rolloutToGreen()
	r.Alias = "localhost"
	wantEqual(t, "without any", RolloutOf(s, r, rollout.Progress{}).OtherApplications, nil)

	s = statetest.MustApply(t, s,
		enable("green", "localhost", "/wiki"),
		enable("green", "b.example", "/shop"),
		enable("blue", "localhost", "/old"),
		fsm.Command{Op: fsm.OpConfig, Route: "green-2", Config: &fsm.NodeConfig{Type: "http", Host: "green-2", Port: 80, Domain: "green"}},
		enable("green-2", "localhost", "/unrelated"))
	got := RolloutOf(s, r, rollout.Progress{}).OtherApplications
	slices.Sort(got)
	wantEqual(t, "with others", got, []string{"/wiki", "b.example/shop"})
}
