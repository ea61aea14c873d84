package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func wantRejection(t *testing.T, s *State, c Command, want string) {
	t.Helper()
	if _, why := try(t, s, c); !strings.Contains(why, want) {
		t.Errorf("got the rejection %q, want %q", why, want)
	}
}

func startToWorkers(names ...JVMRoute) Command {
	c := startCommand("")
	c.Rollout.NewWorkers = names
	return c
}

func setLiveCommand(target WorkerSet) Command {
	return SetLiveVersion(&LiveVersion{Path: "/shop", Balancer: "mycluster", Target: target})
}

func TestOnlyTheLiveVersionGetsNewSessions(t *testing.T) {
	s := depart(t, deployment(t, SchemaVersion, "blue1", "blue2"), "blue2")
	s = release(t, s, "green1")
	for _, w := range []JVMRoute{"blue1", "blue2", "green2", "red1"} {
		s = mustAccept(t, s, deployCommands(w)...)
	}
	s = mustAccept(t, s, Command{Op: OpRelease, Origin: FromOperator, Route: "blue1", Context: "/shop"})
	wantDrained(t, s, "blue1", "blue2", "red1")
	if len(s.Intents()) > 0 {
		t.Errorf("the rollout has left drains: %v", s.Intents())
	}
	wantDrained(t, mustAccept(t, s, deployIn("blue1", "green")...), "blue2", "red1")
}

func TestRollbackExcludesOnlyItsTarget(t *testing.T) {
	s := mustAccept(t, deployment(t, SchemaVersion, "blue1", "blue2"), startToWorkers("blue2"))
	s = act(t, s, RolloutRollBack, RolloutFinish)
	s = mustAccept(t, mustAccept(t, s, deployCommands("blue3")...), deployCommands("red1")...)
	wantDrained(t, s, "blue2")

	s = release(t, s, "green1")
	s = mustAccept(t, mustAccept(t, s, deployCommands("green2")...), startToWorkers("green2"))
	s = act(t, s, RolloutRollBack, RolloutFinish)
	wantDrained(t, s, "blue1", "blue2", "blue3", "green2", "red1")
	s = act(t, mustAccept(t, s, startCommand("black")), RolloutRollBack)
	if got := s.LiveVersions()[0].String(); got != "green except green2" {
		t.Errorf("got %q", got)
	}
}

func TestOldVersionOfARolloutIsTheLiveOne(t *testing.T) {
	s := release(t, deployment(t, SchemaVersion, "blue1"), "green1")
	wantRejection(t, s, startCommand("green"), "there is no old version")
	s = mustAccept(t, s, append([]Command{startCommand("red")}, deployCommands("red1")...)...)
	s = depart(t, act(t, s, RolloutPromote), "green1")
	wantDrained(t, s, "blue1")
	wantRejection(t, s, s.Rollout("/shop").Command(RolloutRollBack, Figures{}), "no worker of the old version")
}

func TestRolloutRefusesWorkersThatStillRunAnEarlierVersion(t *testing.T) {
	const refusal = "still runs on blue1"
	enable := deployCommands("blue1")[1]
	stop := enable
	stop.Op = OpStop
	restored := enable
	restored.Origin = FromOperator
	agent := deployCommands("blue1")
	agent[0].Config.KeepsBalancer = true

	replaced := release(t, mustAccept(t, deployment(t, SchemaVersion, "blue1"), agent...), "green1")
	for name, c := range map[string]struct {
		commands []Command
		want     string
	}{
		"no deployment":               {nil, refusal},
		"an agent's repetition":       {[]Command{enable}, refusal},
		"a restore":                   {[]Command{stop, restored}, refusal},
		"another worker":              {deployCommands("blue2"), refusal},
		"another rollout":             {[]Command{setLiveCommand(WorkerSet{Names: []JVMRoute{"green1"}})}, refusal},
		"a deployment":                {[]Command{stop, enable}, ""},
		"a stop":                      {[]Command{stop}, ""},
		"a deployment in advance":     {[]Command{stop, enable, setLiveCommand(WorkerSet{Names: []JVMRoute{"green1"}})}, ""},
		"a worker that has left":      {[]Command{{Op: OpRemove, Route: "blue1", Whole: true}}, ""},
		"a deployment of another app": {[]Command{{Op: OpEnable, Origin: FromWorker, Route: "blue1", Aliases: enable.Aliases, Contexts: []Path{"/api"}}}, refusal},
	} {
		_, why := try(t, mustAccept(t, replaced, c.commands...), startCommand("blue"))
		if (why == "") != (c.want == "") || !strings.Contains(why, c.want) {
			t.Errorf("%s: got %q, want %q", name, why, c.want)
		}
	}

	reuse := startCommand("blue")
	reuse.Rollout.ReusesWorkers = true
	s := mustAccept(t, replaced, reuse)
	wantDrained(t, s)
	s = act(t, mustAccept(t, s, stop, enable), RolloutRollBack)
	wantRejection(t, s, startCommand("blue"), refusal)
	mustAccept(t, act(t, mustAccept(t, s, stop, enable), RolloutFinish), startCommand("blue"))
}

func TestNarrowerRecordMustNotReviveAnotherHost(t *testing.T) {
	s := deployment(t, SchemaVersion, "blue1", "green1")
	other := deployCommands("blue2")
	other[1].Aliases = []string{"b.example"}
	s = mustAccept(t, mustAccept(t, s, other...), setLiveCommand(WorkerSet{Domains: []string{"green"}}))
	start, set := startCommand("red"), setLiveCommand(WorkerSet{})
	start.Rollout.Alias, set.LiveVersion().Alias = "localhost", "localhost"
	for _, c := range []Command{start, set} {
		wantRejection(t, s, c, "an earlier version on blue2")
		mustAccept(t, depart(t, s, "blue2"), c)
	}
}

func TestRolledBackTargetsAreLimited(t *testing.T) {
	var names []JVMRoute
	for i := range maxRolledBack {
		names = append(names, JVMRoute(fmt.Sprintf("pod%04d", i)))
	}
	s := act(t, mustAccept(t, deployment(t, SchemaVersion, "blue1"), startToWorkers(names...)), RolloutRollBack, RolloutFinish)
	wantRejection(t, s, startCommand("green"), "set-live")
	mustAccept(t, s, setLiveCommand(WorkerSet{}), startCommand("green"))
}

func TestOnlyUnusedLiveVersionsAreForgotten(t *testing.T) {
	s := release(t, deployment(t, SchemaVersion, "blue1"), "green1")
	full := *s
	for i := range maxLiveVersions - 1 {
		full.liveVersions = append(full.liveVersions, &LiveVersion{Path: Path(fmt.Sprintf("/z%05d", i)), Since: s.Time() + 1 + int64(i%7)})
	}
	s, _ = Preview(&full, SetLiveVersion(&LiveVersion{Path: "/new"}))
	if len(s.liveVersions) != maxLiveVersions || len(s.LiveVersionsAt("/shop")) != 1 {
		t.Errorf("%d records, %d of them for /shop", len(s.liveVersions), len(s.LiveVersionsAt("/shop")))
	}
}

func TestRestoreKeepsTheMoreRecentLiveVersion(t *testing.T) {
	restore := func(s, backup *State) (*State, string) {
		plan := s.PlanRestore(backup, func(JVMRoute) bool { return true })
		return mustAccept(t, s, plan.Commands...), strings.Join(append(plan.Changes, plan.Skipped...), "\n")
	}
	for _, schema := range []uint16{versionsSchema, 9, SchemaVersion} {
		green := release(t, deployment(t, schema, "blue1"), "green1")
		fresh := deployment(t, SchemaVersion, "blue1", "green1")
		s, report := restore(fresh, green)
		wantDrained(t, s, "blue1")
		wantRejection(t, s, startCommand("blue"), "still runs on blue1")
		if !strings.Contains(report, "~ live version of /shop") || len(s.Intents()) > 0 {
			t.Errorf("schema %d: %s; drains: %v", schema, report, s.Intents())
		}
		if _, report = restore(s, green); report != "" {
			t.Errorf("schema %d, again: %s", schema, report)
		}

		s, _, _ = Apply(s, Entry{Schema: SchemaVersion, Time: green.Time() + 1000})
		all := mustAccept(t, s, setLiveCommand(WorkerSet{}))
		blue := mustAccept(t, s, setLiveCommand(WorkerSet{Domains: []string{"blue"}}))
		after, report := restore(all, green)
		wantDrained(t, after)
		if !strings.Contains(report, laterRelease) {
			t.Errorf("schema %d: %s", schema, report)
		}
		after, _ = restore(blue, green)
		wantDrained(t, after, "green1")
		after, _ = restore(s, blue)
		wantDrained(t, after, "green1")
	}
}

func TestRestoreDoesNotDrainAWorkerThatHasBecomeLive(t *testing.T) {
	drain := func(w JVMRoute) Command { return Command{Op: OpDrain, Origin: FromOperator, Route: w} }
	s := release(t, deployment(t, SchemaVersion, "blue1", "red1"), "green1")
	backup := mustAccept(t, s, drain("blue1"), drain("red1"))
	s = mustAccept(t, backup, Command{Op: OpRelease, Origin: FromOperator, Route: "blue1"}, Command{Op: OpRelease, Origin: FromOperator, Route: "red1"})
	s = release(t, mustAccept(t, s, deployCommands("blue1")...), "blue1")
	plan := s.PlanRestore(backup, func(JVMRoute) bool { return true })
	s = mustAccept(t, s, plan.Commands...)
	if s.Intent("blue1") != nil || s.Intent("red1") == nil || !slices.Contains(plan.Skipped, "blue1  drain: "+laterRelease) {
		t.Errorf("drains %v; not restored: %q", s.Intents(), plan.Skipped)
	}
}

func TestEachRollbackDecidesAboutTheSessionsOfItsTarget(t *testing.T) {
	s := deployment(t, SchemaVersion, "blue1", "green1", "red1")
	for _, c := range []struct {
		domain     string
		holds      bool
		green, red HoldMode
	}{
		{"green", true, HoldAll, HoldNone},
		{"red", false, HoldAll, HoldDrain},
		{"green", false, HoldDrain, HoldDrain},
	} {
		start := startCommand(c.domain)
		start.Rollout.Plan.HoldOnFailure, start.Rollout.ReusesWorkers = c.holds, true
		s = act(t, mustAccept(t, s, start), RolloutRollBack)
		green, red := s.Node("green1").Context("", "/shop").NotLive, s.Node("red1").Context("", "/shop").NotLive
		if green != c.green || red != c.red {
			t.Errorf("%+v: got %q and %q", c, green, red)
		}
	}
}

// Its rollback would leave no worker live.
func TestRolloutToTheAbsentLiveVersionIsRefused(t *testing.T) {
	s := depart(t, release(t, deployment(t, SchemaVersion, "blue1"), "green1"), "green1")
	wantRejection(t, s, startCommand("green"), "the live version is already green")
	mustAccept(t, s, startCommand("red"))
}
