package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// deployCommands returns the messages with which a worker of /shop starts.
func deployCommands(w JVMRoute) []Command {
	return []Command{
		{Op: OpConfig, Origin: FromWorker, Route: w, Config: &NodeConfig{Type: "http", Host: string(w), Port: 8080, Domain: string(w[:len(w)-1])}},
		{Op: OpEnable, Origin: FromWorker, Route: w, Aliases: []string{"localhost"}, Contexts: []Path{"/shop"}},
		{Op: OpStatus, Origin: FromWorker, Route: w, Load: 100},
	}
}

// release runs a successful rollout to the domain of a worker, which starts during it.
func release(t *testing.T, s *State, w JVMRoute) *State {
	t.Helper()
	s = mustAccept(t, s, append([]Command{startCommand(string(w[:len(w)-1]))}, deployCommands(w)...)...)
	return act(t, s, RolloutPromote, RolloutPromote, RolloutFinish)
}

// wantDrained checks on which registered workers /shop is drained or held.
func wantDrained(t *testing.T, s *State, want ...JVMRoute) {
	t.Helper()
	var got []JVMRoute
	for _, n := range s.Nodes() {
		if c := n.Context("", "/shop"); c != nil && c.Hold.Mode != HoldNone {
			got = append(got, n.Route)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("drained on %v, want %v", got, want)
	}
}

func TestNextRolloutWaitsUntilALoserDeploysAgain(t *testing.T) {
	s := release(t, deployment(t, 6, "blue1", "blue2"), "green1")
	s = mustAccept(t, s, deployCommands("blue1")...) // a restart of the old version
	wantDrained(t, s, "blue1", "blue2")

	reusing := startCommand("blue")
	reusing.Rollout.ReusesWorkers = true
	wantDrained(t, mustAccept(t, s, reusing))

	s = mustAccept(t, s, startCommand("blue"), deployCommands("blue1")[0]) // a worker sends CONFIG whenever it reconnects
	wantDrained(t, s, "blue1", "blue2")
	restored := deployCommands("blue1")[1]
	restored.Origin = FromOperator
	wantDrained(t, mustAccept(t, s, restored), "blue1", "blue2")
	wantDrained(t, mustAccept(t, s, deployCommands("blue1")...), "blue2")
	wantDrained(t, mustAccept(t, s, deployCommands("blue3")...), "blue1", "blue2")
}

func TestLosingDomainIsDrainedUnderANewName(t *testing.T) {
	started := mustAccept(t, deployment(t, 6, "blue1", "green1"), startCommand("green"))
	for name, c := range map[string]struct {
		state *State
		want  []JVMRoute
	}{
		"rolled back":              {act(t, started, RolloutRollBack, RolloutFinish), []JVMRoute{"green1", "green2"}},
		"rolled back and replaced": {mustAccept(t, act(t, started, RolloutRollBack), startCommand("red")), []JVMRoute{"green1", "green2"}},
		"completed":                {act(t, started, RolloutPromote, RolloutPromote, RolloutFinish), []JVMRoute{"blue1", "blue2"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, c.state)))
			if err != nil {
				t.Fatal(err)
			}
			wantDrained(t, mustAccept(t, s, slices.Concat(deployCommands("blue2"), deployCommands("green2"), deployCommands("other1"))...), c.want...)
		})
	}
}

func TestLosingDomainConcernsOnlyItsSite(t *testing.T) {
	s := sitesState(t, 6)
	start := startSiteRollout(s, "git.example", "")
	start.Rollout.NewWorkers, start.Rollout.Domain = nil, "green"
	s = applySites(t, s, OK, start)
	s = applySites(t, s, OK, s.Rollout("/").Command(RolloutRollBack, Figures{}), s.Rollout("/").Command(RolloutFinish, Figures{}))
	for alias, want := range map[string]int{"git.example": 1, "sso.example": 0} {
		after := applySites(t, s, OK, deployCommands("green1")[0], Command{Op: OpEnable, Route: "green1", Aliases: []string{alias}, Contexts: []Path{"/"}})
		if got := len(after.Intents()); got != want {
			t.Errorf("%s: %d drains, want %d", alias, got, want)
		}
	}
}

func TestReleaseOfALoserForgetsItsDomain(t *testing.T) {
	s := release(t, deployment(t, 6, "blue1"), "green1")
	s = mustAccept(t, s, Command{Op: OpRelease, Origin: FromOperator, Route: "blue1", Context: "/shop"})
	wantDrained(t, mustAccept(t, s, slices.Concat(deployCommands("blue1"), deployCommands("blue2"))...))
}

func TestWinnerInALosingDomainSurvivesARestart(t *testing.T) {
	start := startCommand("")
	start.Rollout.NewWorkers = []JVMRoute{"blue2"}
	s := mustAccept(t, release(t, deployment(t, 6, "blue1"), "green1"), append([]Command{start}, deployCommands("blue2")...)...)
	s = act(t, s, RolloutPromote, RolloutPromote, RolloutFinish)
	wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "blue1", "green1")
}

func TestOperatorDoesNotTakeOverTheDrainOfALoser(t *testing.T) {
	for _, op := range []Op{OpDrain, OpHold} {
		s := release(t, deployment(t, 6, "blue1"), "green1")
		s = mustAccept(t, s, Command{Op: op, Origin: FromOperator, Route: "blue1", Context: "/shop", By: "ops", Reason: "ticket 12"})
		if got := s.Node("blue1").Context("", "/shop").Hold.Mode; (got == HoldAll) != (op == OpHold) {
			t.Errorf("after %s: the mode is %s", op, got)
		}
		wantDrained(t, release(t, s, "blue1"), "green1")
	}
}

func TestRestoreLeavesALaterReleaseInService(t *testing.T) {
	for _, schema := range []uint16{5, 6} {
		backup := release(t, deployment(t, schema, "blue1"), "green1")
		s := release(t, backup, "blue1")
		plan := s.PlanRestore(backup, func(JVMRoute) bool { return true })
		s = mustAccept(t, s, plan.Commands...)
		wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "green1")
		if len(plan.Skipped) != 1 || !strings.Contains(plan.Skipped[0], laterRelease) {
			t.Errorf("schema %d: skipped %q", schema, plan.Skipped)
		}
	}
}

func TestRestoreIntoANewClusterRemembersTheLoser(t *testing.T) {
	backup := release(t, deployment(t, 6, "blue1"), "green1")
	s := deployment(t, 6, "blue1", "green1") // the workers have registered again
	s = mustAccept(t, s, s.PlanRestore(backup, func(JVMRoute) bool { return true }).Commands...)
	wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "blue1", "blue2")
}

func TestKeepProtectsTheLastOldWorkerFromSchema6(t *testing.T) {
	for schema, want := range map[uint16]string{5: "", 6: "the old version of /shop would have no available worker, so its rollout could not be rolled back"} {
		s := act(t, mustAccept(t, deployment(t, schema, "blue1", "green1"), startCommand("green")), RolloutPromote)
		drain := Command{Op: OpDrain, Origin: FromOperator, Route: "blue1"}
		drain.SetKeep(1, nil)
		if _, got := try(t, s, drain); got != want {
			t.Errorf("schema %d: got %q, want %q", schema, got, want)
		}
	}
}

func TestAgentsRepeatedMessageIsNoDeployment(t *testing.T) {
	agent := deployCommands("blue1")
	agent[0].Config.KeepsBalancer = true
	s := release(t, mustAccept(t, raisedState(t, 6), agent...), "green1")
	s = mustAccept(t, s, append([]Command{startCommand("blue")}, agent...)...)
	wantDrained(t, s, "blue1")
	stop := agent[1]
	stop.Op = OpStop
	wantDrained(t, mustAccept(t, s, stop, agent[1]))
}
