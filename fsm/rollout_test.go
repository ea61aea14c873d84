package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// deployment returns a state in which the given workers serve /shop. The domain of each is its name
// without the last character.
func deployment(t *testing.T, version uint16, workers ...JVMRoute) *State {
	s := raisedState(t, version)
	for _, w := range workers {
		s = mustAccept(t, s,
			Command{Op: OpConfig, Route: w, Config: &NodeConfig{Type: "http", Host: string(w), Port: 8080, Domain: string(w[:len(w)-1])}},
			Command{Op: OpEnable, Route: w, Aliases: []string{"localhost"}, Contexts: []Path{"/shop"}},
			Command{Op: OpStatus, Route: w, Load: 100})
	}
	return s
}

// try applies a command through its encoding, and returns the new state and the rejection, if any.
func try(t *testing.T, s *State, c Command) (*State, string) {
	t.Helper()
	raw, err := EncodeEntry(Entry{Schema: s.Schema(), Time: s.Time() + 1, Commands: []Command{c}})
	if err != nil {
		t.Fatal(err)
	}
	e, err := DecodeEntry(raw)
	if err != nil {
		t.Fatal(err)
	}
	s, results := mustApply(t, s, e)
	checkState(t, s)
	return s, results[0].Mess
}

func mustAccept(t *testing.T, s *State, commands ...Command) *State {
	t.Helper()
	for _, c := range commands {
		var why string
		if s, why = try(t, s, c); why != "" {
			t.Fatalf("%s %s: %s", c.Op, c.Route, why)
		}
	}
	return s
}

func startCommand(to string) Command {
	r := Rollout{Path: "/shop", Balancer: "mycluster", Domain: to, Plan: RolloutPlan{Steps: []int{5, 100}}}
	return r.Command(RolloutStart, Figures{})
}

// act performs actions on the rollout of /shop as an operator.
func act(t *testing.T, s *State, actions ...RolloutAction) *State {
	t.Helper()
	for _, a := range actions {
		c := s.Rollout("/shop").Command(a, Figures{Old: Outcomes{100, 1}})
		c.Origin = FromOperator
		s = mustAccept(t, s, c)
	}
	return s
}

func describeDeployment(s *State) string {
	text := "none"
	if r := s.Rollout("/shop"); r != nil {
		text = r.String()
	}
	for _, i := range s.Intents() {
		for _, h := range i.Contexts {
			text += fmt.Sprintf("; %s %s", h.Hold.Mode, i.Route)
		}
	}
	return text
}

func TestRolloutTransitions(t *testing.T) {
	started := mustAccept(t, deployment(t, 5, "blue1", "blue2", "green1"), startCommand("green"))
	for want, actions := range map[string][]RolloutAction{
		"running at 0% to green":                     nil,
		"paused at 5% to green":                      {RolloutPause, RolloutPromote},
		"running at 100% to green":                   {RolloutPromote, RolloutPause, RolloutResume, RolloutPromote},
		"complete at 100% to green":                  {RolloutPromote, RolloutPromote, RolloutPromote},
		"none; drain blue1; drain blue2":             {RolloutPromote, RolloutPromote, RolloutFinish},
		"rolled back at 100% to green; drain green1": {RolloutPromote, RolloutPromote, RolloutPromote, RolloutRollBack},
		"none; drain green1":                         {RolloutPromote, RolloutRollBack, RolloutRollBack, RolloutFinish},
	} {
		s := act(t, started, actions...)
		restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
		if err != nil {
			t.Fatal(err)
		}
		if got := describeDeployment(restored); got != want || restored.Hash() != s.Hash() {
			t.Errorf("%v: got %q, want %q and the same hash after a snapshot", actions, got, want)
		}
	}
}

// A deposed leader can propose a step that it decided on before another change.
func TestStaleCommandSkipsNoStepAndUndoesNoRollback(t *testing.T) {
	s := mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green"))
	stale := s.Rollout("/shop").Command(RolloutPromote, Figures{})
	rolledBack := act(t, s, RolloutRollBack)
	for _, later := range []*State{act(t, s, RolloutPromote), act(t, s, RolloutPause), rolledBack, mustAccept(t, rolledBack, startCommand("green"))} {
		if after, why := try(t, later, stale); why == "" || describeDeployment(after) != describeDeployment(later) {
			t.Errorf("%s became %s", describeDeployment(later), describeDeployment(after))
		}
	}
}

func TestRolloutNeverLeavesTheApplicationWithoutWorkers(t *testing.T) {
	s := act(t, mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green")), RolloutPromote, RolloutPromote)
	for action, gone := range map[RolloutAction]JVMRoute{RolloutRollBack: "blue1", RolloutFinish: "green1", RolloutPromote: "green1"} {
		c := s.Rollout("/shop").Command(action, Figures{})
		c.Gone = []JVMRoute{gone}
		if _, why := try(t, s, c); !strings.Contains(why, "is available") {
			t.Errorf("action %d without %s: got %q", action, gone, why)
		}
	}
	if _, why := try(t, deployment(t, 5, "green1"), startCommand("green")); !strings.Contains(why, "no old version") {
		t.Errorf("start without an old version: got %q", why)
	}
}

func TestFinishDrainsStoppedWorkersUntilTheNextRollout(t *testing.T) {
	s := act(t, mustAccept(t, deployment(t, 5, "blue1", "blue2", "green1"), startCommand("green")), RolloutPromote, RolloutPromote)
	s = mustAccept(t, s, Command{Op: OpRemove, Route: "blue1", Whole: true}, Command{Op: OpHold, Route: "blue2", Context: "/shop", By: "ops"})
	s = act(t, s, RolloutFinish)
	if got, want := describeDeployment(s), "none; drain blue1; hold blue2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := describeDeployment(mustAccept(t, s, startCommand("blue"))), "running at 0% to blue; hold blue2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRestoreUndoesNoRollback(t *testing.T) {
	backup := act(t, mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green")), RolloutPromote)
	for want, s := range map[string]*State{"rolled back at 5% to green": upgraded(act(t, backup, RolloutRollBack)), "paused at 5% to green": upgraded(New())} {
		if got := mustAccept(t, s, restoreCommands(s, backup)...).Rollout("/shop").String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestKeepRefusesTheLastWorkers(t *testing.T) {
	drain := func(w JVMRoute, gone ...JVMRoute) Command {
		return Command{Op: OpDrain, Origin: FromOperator, Route: w, Load: 1, Gone: gone}
	}
	s := deployment(t, 5, "blue1", "green1")
	for name, before := range map[string]*State{
		"drained":  mustAccept(t, s, drain("green1")),
		"down":     mustAccept(t, s, Command{Op: OpStatus, Route: "green1", Load: -1}),
		"withheld": mustAccept(t, s, startCommand("green")),
	} {
		if _, why := try(t, before, drain("blue1")); why != "/shop would have 0 available workers, and must keep 1" {
			t.Errorf("beside a worker that is %s: got %q", name, why)
		}
	}
	if _, why := try(t, act(t, mustAccept(t, s, startCommand("green")), RolloutPromote), drain("green1")); !strings.Contains(why, "would be rolled back") {
		t.Errorf("the only canary: got %q", why)
	}
	if _, why := try(t, s, drain("blue1", "green1")); why == "" {
		t.Error("an unreachable worker was counted")
	}
}

func TestRolloutsAndKeepRequireSchema5(t *testing.T) {
	s := deployment(t, 4, "blue1", "green1")
	for _, c := range []Command{startCommand("green"), {Op: OpDrain, Route: "blue1", Load: 1}} {
		if why := s.NotYet(&c); why != notRaisedYet {
			t.Errorf("%s: got %q", c.Op, why)
		}
	}
}

// Workers and operators do anything between the transitions, and commands can be stale.
func TestRolloutsAmongOtherCommands(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := deployment(t, 5, "w1", "w2", "blue1")
		commands := []Command{startCommand("blue")}
		for range 40 {
			before := s.Rollout("/shop")
			if before != nil {
				commands = append(commands, before.Command(rapid.SampledFrom([]RolloutAction{RolloutPromote, RolloutPromote, RolloutPause, RolloutResume, RolloutRollBack, RolloutFinish}).Draw(r, "action"), Figures{}))
			}
			other := someCommand(r)
			if other.Context != "" {
				other.Context = "/shop"
			}
			c := rapid.SampledFrom([]Command{other, commands[len(commands)-1], rapid.SampledFrom(commands).Draw(r, "stale")}).Draw(r, "command")
			e := Entry{Schema: 5, Time: s.Time() + 1, Commands: []Command{c}}
			previous, hash := s, s.Hash()
			s, _ = mustApply(t, s, e)
			checkState(t, s)
			if restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s))); err != nil || restored.Hash() != s.Hash() {
				r.Fatalf("a snapshot changes the state: %v", err)
			}
			if previous.HashFromNothing() != hash {
				r.Fatal("the previous state has changed")
			}
			if after := s.Rollout("/shop"); before != nil && after != nil && after.ID == before.ID {
				isRevived := before.State == RolloutRolledBack && after.State != RolloutRolledBack
				if after.Step < before.Step || after.Step > before.Step+1 || isRevived {
					r.Fatalf("%s became %s", before, after)
				}
			}
		}
	})
}

// After blue/green, the operator waits for the drain, stops the old workers, and deploys to them much later.
func TestNextRolloutReleasesTheWorkersOfTheLast(t *testing.T) {
	s := act(t, mustAccept(t, deployment(t, 5, "blue1", "green1"), startCommand("green")), RolloutPromote, RolloutPromote, RolloutFinish)
	s = mustAccept(t, s, Command{Op: OpDrain, Route: "blue1", Context: "/shop", By: "ops", Load: 1}, Command{Op: OpRemove, Route: "blue1", Whole: true})
	for range 2 {
		s, _ = mustApply(t, s, Entry{Schema: 5, Time: s.Time() + 3_600_000, Commands: []Command{{Op: OpTick}}})
	}
	if s = mustAccept(t, s, startCommand("blue")); describeDeployment(s) != "running at 0% to blue; drain blue1" {
		t.Errorf("while it is away: %s", describeDeployment(s))
	}
	s = mustAccept(t, s, Command{Op: OpConfig, Route: "blue1", Config: &NodeConfig{Type: "http", Host: "blue1", Port: 8080, Domain: "blue"}})
	if got := describeDeployment(s); got != "running at 0% to blue" {
		t.Errorf("after its return: %s", got)
	}
}

func TestRolledBackVersionDoesNotBecomeTheOldOne(t *testing.T) {
	s := act(t, mustAccept(t, deployment(t, 5, "blue1"), startCommand("green")), RolloutRollBack)
	s = mustAccept(t, s, Command{Op: OpConfig, Route: "green1", Config: &NodeConfig{Type: "http", Host: "green1", Port: 8080, Domain: "green"}},
		Command{Op: OpEnable, Route: "green1", Aliases: []string{"localhost"}, Contexts: []Path{"/shop"}}, startCommand("red"))
	if got, want := describeDeployment(s), "running at 0% to red; drain green1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLaterRolloutContinuesTheConvertedRecordOfAnUnnamedApplication(t *testing.T) {
	start := func(domain string, byListedNames bool) Command {
		c := startCommand(domain)
		c.Rollout.Unnamed = true
		c.Rollout.ByListedNames = byListedNames
		c.Rollout.ReusesWorkers = true
		return c
	}
	wantOnlyLive := func(what string, s *State, live JVMRoute) {
		t.Helper()
		if list := s.LiveVersions(); len(list) != 1 || !list[0].ByListedNames {
			t.Errorf("%s: the records are %v", what, list)
		}
		for _, n := range s.Nodes() {
			if isLive := n.Context("", "/shop").NotLive == HoldNone; isLive != (n.Route == live) {
				t.Errorf("%s: %s is live: %t", what, n.Route, isLive)
			}
		}
	}
	old := mustAccept(t, deployment(t, 9, "blue1", "green1"), start("green", false))
	old = act(t, old, RolloutPromote, RolloutPromote, RolloutFinish)
	started := mustAccept(t, mustAccept(t, old, Command{Op: OpSchema, Version: SchemaVersion}), start("blue", true))
	wantOnlyLive("rolled back", act(t, started, RolloutPromote, RolloutRollBack, RolloutFinish), "green1")

	newer := act(t, started, RolloutPromote, RolloutPromote, RolloutFinish)
	fresh := deployment(t, SchemaVersion, "blue1", "green1")
	fresh, _ = mustApply(t, fresh, Entry{Schema: fresh.Schema(), Time: newer.Time() + 1000, Commands: []Command{{Op: OpTick}}})
	wantOnlyLive("both backups restored", restoreFrom(t, restoreFrom(t, fresh, old), newer), "blue1")
}
