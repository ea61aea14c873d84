package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// describeResult returns the rejection of a command, or the details of its rollout events.
func describeResult(s *State, c Command) string {
	_, r := Preview(s, c)
	text := r.Mess
	for _, e := range r.Events {
		if e.Op == "ROLLOUT" {
			text += e.Detail
		}
	}
	return text
}

func TestEachRolloutActionIsRecordedOrRejectedWithItsReason(t *testing.T) {
	const figures = "; new version: 1 of 2 requests failed; old version: 3 of 4"
	started := mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green"))
	running := act(t, started, RolloutPromote)
	paused, last := act(t, running, RolloutPause), act(t, running, RolloutPromote)
	complete, rolledBack := act(t, last, RolloutPromote), act(t, running, RolloutRollBack)
	for _, c := range []struct {
		state  *State
		action RolloutAction
		origin Origin
		gone   JVMRoute
		want   string
	}{
		{started, RolloutPromote, FromSystem, "", "0% -> 5%" + figures},
		{running, RolloutPromote, FromSystem, "", "5% -> 100%" + figures},
		{running, RolloutPromote, FromSystem, "green1", "no worker of green is available"},
		{last, RolloutPromote, FromSystem, "", "complete" + figures},
		{paused, RolloutPromote, FromOperator, "", "5% -> 100%" + figures},
		{paused, RolloutPromote, FromSystem, "", "the rollout is now paused at 5% to green"},
		{complete, RolloutPromote, FromOperator, "", "the rollout is now complete at 100% to green"},

		{running, RolloutPause, FromOperator, "", "paused at 5%"},
		{paused, RolloutPause, FromOperator, "", ""},
		{paused, RolloutResume, FromOperator, "", "resumed at 5%"},
		{running, RolloutResume, FromOperator, "", ""},
		{rolledBack, RolloutResume, FromOperator, "", "the rollout is rolled back at 5% to green"},

		{started, RolloutRollBack, FromSystem, "blue1", "rolled back at 0%" + figures},
		{running, RolloutRollBack, FromSystem, "blue1", "no worker of the old version is available; start or release one first"},
		{running, RolloutRollBack, FromSystem, "", "rolled back at 5%" + figures},
		{complete, RolloutRollBack, FromSystem, "", "the rollout is complete"},
		{complete, RolloutRollBack, FromOperator, "", "rolled back at 100%" + figures},
		{rolledBack, RolloutRollBack, FromOperator, "", ""},

		{running, RolloutFinish, FromOperator, "", "the rollout is running at 5% to green; promote it to 100% or roll it back first"},
		{last, RolloutFinish, FromOperator, "", "finished at 100%"},
		{rolledBack, RolloutFinish, FromOperator, "green1", "finished at 0%"},

		{rolledBack, RolloutStart, FromOperator, "", "started to green, with the steps 5%, 100%"},
		{running, RolloutStart, FromOperator, "", "the previous rollout is running at 5% to green; it must first be rolled back, or reach 100% and be finished"},
	} {
		r := c.state.Rollout("/shop")
		command := r.Command(c.action, Figures{New: Outcomes{2, 1}, Old: Outcomes{4, 3}})
		command.Origin, command.Gone = c.origin, []JVMRoute{c.gone}
		if got := describeResult(c.state, command); got != c.want {
			t.Errorf("action %d on %s: got %q, want %q", c.action, r, got, c.want)
		}
	}
}

func TestStalePromotionIsRejected(t *testing.T) {
	started := mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green"))
	stale := started.Rollout("/shop").Command(RolloutPromote, Figures{})
	rolledBack := act(t, started, RolloutRollBack)
	const replaced = "the rollout has been finished or replaced"
	for s, want := range map[*State]string{
		act(t, started, RolloutPromote):                         "the rollout is now running at 5% to green",
		act(t, rolledBack, RolloutFinish):                       replaced,
		rolledBack.PreviewAll([]Command{startCommand("green")}): replaced,
	} {
		if got := describeResult(s, stale); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRolloutStartedInTheSameMillisecondGetsANewID(t *testing.T) {
	s, _ := Preview(deployment(t, 5, "blue1", "green1"), startCommand("green"))
	first := s.Rollout("/shop")
	s = s.PreviewAll([]Command{first.Command(RolloutRollBack, Figures{}), startCommand("green")})
	if got := s.Rollout("/shop").ID; got != first.ID+1 {
		t.Errorf("got the ID %d after %d", got, first.ID)
	}
}

func TestBaselineIsTheLastStepInWhichTheOldVersionHadRequests(t *testing.T) {
	s := mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green"))
	for _, old := range []Outcomes{{1, 1}, {}, {9, 0}} { // the last promotion completes the rollout
		s = mustAccept(t, s, s.Rollout("/shop").Command(RolloutPromote, Figures{Old: old}))
		if got := s.Rollout("/shop").Baseline; got != (Outcomes{1, 1}) {
			t.Errorf("after %v: got %v", old, got)
		}
	}
}

func TestInvalidRolloutIsRejected(t *testing.T) {
	const incomplete, badName, badRoute = "The rollout is incomplete", "A name has bad value", "JVMRoute field has bad value"
	long := func(n int) string { return strings.Repeat("x", n) }
	for i, c := range []struct {
		change func(*Command, *Rollout)
		want   string
	}{
		{func(c *Command, _ *Rollout) { c.Rollout = nil }, incomplete},
		{func(c *Command, _ *Rollout) { c.Load = 0 }, incomplete},
		{func(c *Command, _ *Rollout) { c.Load = int(rolloutRestore) }, ""},
		{func(c *Command, _ *Rollout) { c.Load = int(rolloutRestore) + 1 }, incomplete},
		{func(_ *Command, r *Rollout) { r.Plan.Steps = nil }, incomplete},
		{func(_ *Command, r *Rollout) { r.Step = -1 }, incomplete},
		{func(_ *Command, r *Rollout) { r.Step = 2 }, ""},
		{func(_ *Command, r *Rollout) { r.Step = 3 }, incomplete},
		{func(_ *Command, r *Rollout) {
			r.By, r.Reason, r.Domain = long(maxName), long(maxReason), long(MaxContext)
		}, ""},
		{func(_ *Command, r *Rollout) { r.By = long(maxName + 1) }, badName},
		{func(_ *Command, r *Rollout) { r.Reason = long(maxReason + 1) }, badName},
		{func(_ *Command, r *Rollout) { r.Reason = "a\nb" }, badName},
		{func(_ *Command, r *Rollout) { r.Path = "shop" }, "Context field has bad value"},
		{func(_ *Command, r *Rollout) { r.Path = "/\n" }, "Context field has bad value"},
		{func(_ *Command, r *Rollout) { r.Domain = long(MaxContext + 1) }, "LBGroup field has bad value"},
		{func(_ *Command, r *Rollout) { r.NewWorkers = []JVMRoute{JVMRoute(long(MaxRoute))} }, ""},
		{func(_ *Command, r *Rollout) { r.NewWorkers = []JVMRoute{JVMRoute(long(MaxRoute + 1))} }, badRoute},
		{func(_ *Command, r *Rollout) { r.NewWorkers = []JVMRoute{"b", "a"} }, badRoute},
		{func(_ *Command, r *Rollout) { r.NewWorkers = []JVMRoute{""} }, badRoute},
		{func(_ *Command, r *Rollout) { r.OldWorkers = []JVMRoute{"a,b"} }, badRoute},
		{func(_ *Command, r *Rollout) { r.State = RolloutRolledBack }, ""},
		{func(_ *Command, r *Rollout) { r.State = RolloutRolledBack + 1 }, "The state of the rollout is unknown"},
		{func(_ *Command, r *Rollout) { r.Plan.PreviewClients = make([]string, MaxPreviewClients) }, ""},
		{func(_ *Command, r *Rollout) { r.Plan.PreviewClients = make([]string, MaxPreviewClients+1) }, "the plan of a rollout has an invalid value"},
		{func(_ *Command, r *Rollout) { r.Domain = "" }, "the rollout has no target"},
	} {
		command := startCommand("green")
		c.change(&command, command.Rollout)
		if _, r := Preview(deployment(t, 5, "blue1"), command); r.Mess != c.want {
			t.Errorf("case %d: got %q, want %q", i, r.Mess, c.want)
		}
	}
}

func TestAtMostAHundredRolloutsCanBeUnfinished(t *testing.T) {
	s := deployment(t, 5, "blue1")
	for i := range maxRollouts {
		r := Rollout{Path: Path(fmt.Sprint("/", i)), Domain: "green", State: RolloutRolledBack, Plan: DefaultRolloutPlan()}
		s, _ = Preview(s, r.Command(rolloutRestore, Figures{}))
	}
	if got := describeResult(s, startCommand("green")); got != "there are 100 rollouts, which is the limit; finish one first" {
		t.Errorf("a further rollout: %q", got)
	}
	if got := describeResult(s, s.Rollout("/0").Command(rolloutRestore, Figures{})); got != "restored, rolled back at 0% to green" {
		t.Errorf("a replacement: %q", got)
	}
}

func TestRollbackHoldsTheNewVersionIfThePlanSaysSo(t *testing.T) {
	start := startCommand("green")
	start.Rollout.Plan.HoldOnFailure = true
	s := mustAccept(t, deployment(t, 5, "blue1", "green1", "green2", "green3"), start,
		Command{Op: OpDrain, Route: "green1", Context: "/shop", By: "ops"}, Command{Op: OpHold, Route: "green2", Context: "/shop", By: "ops"})
	var got []string
	for _, i := range act(t, s, RolloutRollBack).Intents() {
		got = append(got, fmt.Sprint(i.Contexts[0].Hold.Mode, " ", i.Route, " by ", i.Contexts[0].Hold.By))
	}
	if want := []string{"hold green1 by rollout", "hold green2 by ops", "hold green3 by rollout"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRolloutCoversTheVirtualHostsWithItsAliasInItsBalancer(t *testing.T) {
	for _, c := range []struct {
		alias, balancer, vhost string
		want                   bool
	}{{"", "b", "x", true}, {"", "other", "x", false}, {"shop", "b", "SHOP", true}, {"shop", "b", "*", true}, {"shop", "b", "x", false}} {
		r := Rollout{Balancer: "b", Alias: c.alias}
		if r.Covers(c.balancer, []string{"y", c.vhost}) != c.want {
			t.Errorf("%+v: got %t", c, !c.want)
		}
	}
}

func TestTargetNamesAtMostFiveWorkers(t *testing.T) {
	workers := []JVMRoute{"a", "b", "c", "d", "e", "f"}
	for n, want := range map[int]string{1: "a", 5: "a, b, c, d, e", 6: "a, b, c, d, e and 1 more"} {
		if got := (&Rollout{NewWorkers: workers[:n]}).Target(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRolloutStepsMustAscendTo100(t *testing.T) {
	for _, steps := range [][]int{{100}, {1, 99, 100}} {
		if why := CheckRolloutSteps(steps); why != "" {
			t.Errorf("%v: %s", steps, why)
		}
	}
	for _, steps := range [][]int{nil, {0, 100}, {5, 99}, {5, 101}, {50, 5, 100}, {5, 5, 100}} {
		if CheckRolloutSteps(steps) == "" {
			t.Errorf("%v was accepted", steps)
		}
	}
}

func TestPreviewCookieMustBeAShortASCIIPair(t *testing.T) {
	for cookie, want := range map[string]bool{
		"a=!~": true, "a=" + strings.Repeat("x", 253): true, "a=" + strings.Repeat("x", 254): false,
		"a": false, "a=": false, "=b": false, "a=b c": false, "a=\x7f": false, "a=b;": false,
	} {
		if why := CheckPreviewCookie(cookie); (why == "") != want {
			t.Errorf("%q: got %q", cookie, why)
		}
	}
}

func TestDefaultPlanDrainsAndHasFourStepsOfFiveMinutes(t *testing.T) {
	p := DefaultRolloutPlan()
	if got := fmt.Sprint(p.Steps, p.Interval, p.MinRequests, p.MaxErrorIncrease, " ", p.OnFailure()); got != "[5 25 50 100] 300000 200 20000 drain" {
		t.Errorf("got %s", got)
	}
}
