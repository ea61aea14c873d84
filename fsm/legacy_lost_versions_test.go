package fsm

import (
	"bytes"
	"slices"
	"strconv"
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
		if c := n.Context("", "/shop"); c != nil && max(c.Hold.Mode, c.NotLive) != HoldNone {
			got = append(got, n.Route)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("drained on %v, want %v", got, want)
	}
}

func TestNextRolloutWaitsUntilALoserDeploysAgain(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		s := release(t, deployment(t, schema, "blue1", "blue2"), "green1")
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
	})
}

func TestLosingDomainIsDrainedUnderANewName(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		started := mustAccept(t, deployment(t, schema, "blue1", "green1"), startCommand("green"))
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
	})
}

func TestLosingDomainConcernsOnlyItsSite(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		s := sitesState(t, schema)
		start := startSiteRollout(s, "git.example", "")
		start.Rollout.NewWorkers, start.Rollout.Domain = nil, "green"
		s = applySites(t, s, OK, start)
		s = applySites(t, s, OK, s.Rollout("/").Command(RolloutRollBack, Figures{}), s.Rollout("/").Command(RolloutFinish, Figures{}))
		for alias, want := range map[string]int{"git.example": 1, "sso.example": 0} {
			after := applySites(t, s, OK, deployCommands("green1")[0], Command{Op: OpEnable, Route: "green1", Aliases: []string{alias}, Contexts: []Path{"/"}})
			if got := len(after.EffectiveIntents()); got != want {
				t.Errorf("%s: %d drains, want %d", alias, got, want)
			}
		}
	})
}

func TestReleaseOfALoserForgetsItsDomain(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		s := release(t, deployment(t, schema, "blue1"), "green1")
		s = mustAccept(t, s, Command{Op: OpRelease, Origin: FromOperator, Route: "blue1", Context: "/shop"})
		wantDrained(t, mustAccept(t, s, slices.Concat(deployCommands("blue1"), deployCommands("blue2"))...))
	})
}

func TestWinnerInALosingDomainSurvivesARestart(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		start := startCommand("")
		start.Rollout.NewWorkers = []JVMRoute{"blue2"}
		s := mustAccept(t, release(t, deployment(t, schema, "blue1"), "green1"), append([]Command{start}, deployCommands("blue2")...)...)
		s = act(t, s, RolloutPromote, RolloutPromote, RolloutFinish)
		wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "blue1", "green1")
	})
}

func TestOperatorDoesNotTakeOverTheDrainOfALoser(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		for _, op := range []Op{OpDrain, OpHold} {
			s := release(t, deployment(t, schema, "blue1"), "green1")
			s = mustAccept(t, s, Command{Op: op, Origin: FromOperator, Route: "blue1", Context: "/shop", By: "ops", Reason: "ticket 12"})
			if got := s.Node("blue1").Context("", "/shop").Hold.Mode; (got == HoldAll) != (op == OpHold) {
				t.Errorf("after %s: the mode is %s", op, got)
			}
			wantDrained(t, release(t, s, "blue1"), "green1")
		}
	})
}

// finalized returns s with the lowest schema version into which a backup can be restored.
func finalized(s *State) *State { return s.PreviewAll([]Command{{Op: OpSchema, Version: MinSchema}}) }

func TestRestoreLeavesALaterReleaseInService(t *testing.T) {
	for _, schema := range []uint16{5, 6, 7} {
		backup := release(t, deployment(t, schema, "blue1"), "green1")
		s := release(t, mustAccept(t, finalized(backup), deployCommands("blue1")...), "blue1")
		plan := s.PlanRestore(backup, func(JVMRoute) bool { return true })
		s = mustAccept(t, s, plan.Commands...)
		wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "green1")
		if len(plan.Skipped) != 1 || !strings.Contains(plan.Skipped[0], laterRelease) {
			t.Errorf("schema %d: skipped %q", schema, plan.Skipped)
		}
	}
}

func TestRestoreIntoANewClusterRemembersTheLoser(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		backup := release(t, deployment(t, schema, "blue1"), "green1")
		s := restoreFrom(t, deployment(t, MinSchema, "blue1", "green1"), backup) // the workers have registered again
		wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "blue1", "blue2")
	})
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
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		agent := deployCommands("blue1")
		agent[0].Config.KeepsBalancer = true
		s := release(t, mustAccept(t, raisedState(t, schema), agent...), "green1")
		s = mustAccept(t, s, append([]Command{startCommand("blue")}, agent...)...)
		wantDrained(t, s, "blue1")
		stop := agent[1]
		stop.Op = OpStop
		wantDrained(t, mustAccept(t, s, stop, agent[1]))
	})
}

// inBothSchemas runs a test with drains by name, and with drains that follow from the domain.
func inBothSchemas(t *testing.T, test func(*testing.T, uint16)) {
	t.Run("by name", func(t *testing.T) { test(t, versionsSchema) })
	t.Run("derived", func(t *testing.T) { test(t, derivedSchema) })
}

// deployIn is like deployCommands, with the given domain.
func deployIn(w JVMRoute, domain string) []Command {
	commands := deployCommands(w)
	commands[0].Config.Domain = domain
	return commands
}

// depart unregisters workers, and waits until the state has forgotten their domains.
func depart(t *testing.T, s *State, workers ...JVMRoute) *State {
	for _, w := range workers {
		s = mustAccept(t, s, Command{Op: OpRemove, Route: w, Whole: true})
	}
	s, _ = mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time() + tombstoneMillis, Commands: []Command{{Op: OpTick}}})
	return s
}

func onShop(op Op, w JVMRoute) Command {
	return Command{Op: op, Origin: FromOperator, Route: w, Context: "/shop", By: "ops"}
}

func startOnWorkers(workers ...JVMRoute) Command {
	start := startCommand("")
	start.Rollout.NewWorkers = workers
	return start
}

// upgraded returns s after the automatic upgrade, which precedes any restore.
func upgraded(s *State) *State {
	return s.PreviewAll([]Command{{Op: OpSchema, Version: 9}})
}

// restoreFrom upgrades s, and restores a backup while all workers are running.
func restoreFrom(t *testing.T, s, backup *State) *State {
	s = upgraded(s)
	return mustAccept(t, s, s.PlanRestore(backup, func(JVMRoute) bool { return true }).Commands...)
}

var finalize = Command{Op: OpSchema, Version: derivedSchema}

func wantIntents(t *testing.T, s *State, want ...JVMRoute) {
	t.Helper()
	var got []JVMRoute
	for _, i := range s.Intents() {
		got = append(got, i.Route)
	}
	if !slices.Equal(got, want) {
		t.Errorf("records of %v, want %v", got, want)
	}
}

func TestDrainFollowsTheCurrentDomain(t *testing.T) {
	for _, old := range []string{"blue", ""} {
		s := release(t, mustAccept(t, raisedState(t, 7), deployIn("a", old)...), "green1")
		s = mustAccept(t, s, onShop(OpDrain, "a")) // waits for the last sessions
		wantDrained(t, s, "a")
		wantIntents(t, s)
		if len(s.EffectiveIntents()) != 1 {
			t.Errorf("the drain of the domain %q is not reported", old)
		}
		s = mustAccept(t, s, onShop(OpHold, "a")) // moves them
		wantDrained(t, mustAccept(t, s, deployIn("a", "green")[0]))
		wantDrained(t, mustAccept(t, depart(t, s, "a"), slices.Concat(deployIn("a", "green"), deployIn("b", old))...), "b")
	}
}

func TestDomainLosesLongAfterItsWorkersHaveLeft(t *testing.T) {
	s := act(t, mustAccept(t, deployment(t, 7, "blue1", "green1"), startCommand("green")), RolloutPromote, RolloutPromote)
	s = act(t, depart(t, s, "blue1"), RolloutFinish)
	wantDrained(t, mustAccept(t, s, deployCommands("blue2")...), "blue2")
}

func TestRolloutToADomainForgetsTheNamesOfEarlierLosers(t *testing.T) {
	s := mustAccept(t, deployment(t, 7, "a1", "a2", "a3"), startOnWorkers("a3"))
	s = depart(t, act(t, s, RolloutPromote, RolloutPromote, RolloutFinish), "a1")
	wantIntents(t, s, "a1", "a2")
	wantIntents(t, release(t, s, "b1"))
}

func TestReleaseOfOneLoserLeavesTheOthersAndCanBeRestored(t *testing.T) {
	backup := release(t, deployment(t, 7, "blue1", "blue2"), "green1")
	s := mustAccept(t, backup, onShop(OpRelease, "blue1"))
	wantDrained(t, s, "blue2")
	s = restoreFrom(t, finalized(s), backup)
	wantDrained(t, s, "blue1", "blue2")
	wantIntents(t, s)
}

func TestRestoreOfAnotherSchemaKeepsTheLoserDrained(t *testing.T) {
	for _, schema := range []uint16{5, 6, 7} {
		backup := release(t, deployment(t, schema, "blue1"), "green1")
		s := restoreFrom(t, deployment(t, MinSchema, "blue1", "green1"), backup)
		wantDrained(t, s, "blue1")
		if schema == 6 {
			wantIntents(t, s)
		}
		wantDrained(t, release(t, mustAccept(t, s, deployCommands("blue1")...), "blue1"), "green1")
	}
}

func TestRestoreThatEndsAnOperatorsHoldLeavesTheLoserDrained(t *testing.T) {
	backup := deployment(t, 7, "blue1", "blue2")
	s := release(t, mustAccept(t, backup, onShop(OpHold, "blue1")), "green1")
	wantDrained(t, restoreFrom(t, s, backup), "blue1", "blue2")
}

func TestRolloutNeverEndsAnOperatorsDrain(t *testing.T) {
	for _, start := range []Command{startCommand("green"), startOnWorkers("green1")} {
		start.Rollout.Plan.HoldOnFailure, start.Rollout.ReusesWorkers = true, true
		drain := onShop(OpDrain, "green1")
		drain.By, drain.Reason = rolloutAuthor, RolledBack
		s := act(t, mustAccept(t, deployment(t, 7, "blue1", "green1"), start, drain), RolloutRollBack)
		wantDrained(t, mustAccept(t, s, start), "green1")
	}
}

func TestOperatorsHoldIsEvictedLastAndWithAnEvent(t *testing.T) {
	s := depart(t, mustAccept(t, deployment(t, 7, "a1", "a2", "a3", "a4"), onShop(OpHold, "a1"), onShop(OpHold, "a2")), "a1", "a2")
	s = depart(t, act(t, mustAccept(t, s, startOnWorkers("a4")), RolloutPromote, RolloutPromote, RolloutFinish), "a3")
	settings := *s.Settings()
	settings.MaxWorkers = 1
	s, result := Preview(s, Command{Op: OpSettings, Settings: &settings})
	wantIntents(t, s, "a2")
	releases := slices.DeleteFunc(result.Events, func(e Event) bool { return e.Op != EventRelease })
	if len(releases) != 1 || releases[0].Route != "a1" {
		t.Errorf("got the events %v", releases)
	}
}

func TestFinalizingCleansUpTheDrainsByName(t *testing.T) {
	s := mustAccept(t, deployment(t, 6, "a1", "a2", "a3"), onShop(OpHold, "a3"))
	s = release(t, depart(t, release(t, s, "b1"), "a1", "a2", "a3"), "c1")
	s = mustAccept(t, s, deployIn("a1", "c")...)
	wantDrained(t, s, "a1", "b1")
	s = mustAccept(t, s, finalize)
	wantDrained(t, mustAccept(t, s, deployCommands("a2")...), "a2", "b1")
	wantIntents(t, s, "a3")
}

func TestFinalizingKeepsTheResultOfARollback(t *testing.T) {
	for _, start := range []Command{startCommand("green"), startOnWorkers("green1", "green2")} {
		s := act(t, mustAccept(t, deployment(t, 6, "blue1", "green1", "green2"), start), RolloutRollBack)
		wantDrained(t, mustAccept(t, s, onShop(OpRelease, "green1"), finalize), "green2")
		s = mustAccept(t, depart(t, s, "green2"), finalize)
		wantDrained(t, mustAccept(t, s, deployCommands("green2")...), "green1", "green2")
	}
}

func TestRolloutWithoutWorkersCanBeEnded(t *testing.T) {
	s := depart(t, act(t, mustAccept(t, deployment(t, 7, "blue1", "green1"), startCommand("green")), RolloutPromote), "blue1", "green1")
	act(t, s, RolloutRollBack, RolloutFinish)
	wantDrained(t, mustAccept(t, act(t, s, RolloutFinish), slices.Concat(deployCommands("blue1"), deployCommands("green1"))...))
}

func TestRolloutCanRepairAnOutage(t *testing.T) {
	start := startCommand("green")
	start.SetFailedWorkers([]JVMRoute{"blue1"})
	mustAccept(t, deployment(t, 7, "blue1"), start)
	if mustAccept(t, deployment(t, 7, "blue1", "green1"), start).Rollout("/shop").Percent() == 0 {
		t.Error("the only worker that serves is withheld")
	}
	if _, why := try(t, deployment(t, 7, "green1"), start); why == "" {
		t.Error("started without an old version")
	}
}

func TestSkippingTheJudgementIsRecordedAndNeedsSchema7(t *testing.T) {
	s := deployment(t, 7, "blue1")
	started := mustAccept(t, s, startCommand("green"))
	start, resume := startCommand("green"), started.Rollout("/shop").Command(RolloutResume, Figures{})
	for state, c := range map[*State]Command{s: start, started: resume} {
		c.Rollout.SkipsJudgement = true
		got := describeResult(state, c)
		if !strings.Contains(got, "without judgement") || !mustAccept(t, state, c).Rollout("/shop").SkipsJudgement || raisedState(t, 6).NotYet(&c) == "" {
			t.Errorf("after %q", got)
		}
	}
}

func TestLoserStaysDrainedWhenItsDomainIsEvicted(t *testing.T) {
	s := release(t, deployment(t, derivedSchema, "blue1"), "green1")
	blue := s.lostDomains[0]
	for i := range maxLostDomains {
		other := *blue
		other.domain = "red" + strconv.Itoa(i)
		s.addLostDomain(&other) // far faster than a command each
	}
	if _, exists := s.findLostDomain(blue); exists {
		t.Fatal("the oldest domain was not evicted")
	}
	wantDrained(t, mustAccept(t, s, deployCommands("blue1")...), "blue1")
}

func TestRollbackKeepsALostDomainBesideAnOperatorsDrain(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		s := mustAccept(t, deployment(t, schema, "blue1", "blue2"), Command{Op: OpDrain, Origin: FromOperator, Route: "blue1", Context: "/shop", By: "ops"})
		s = release(t, s, "green1")
		start := startCommand("")
		start.Rollout.NewWorkers = []JVMRoute{"red1"}
		s = mustAccept(t, s, append([]Command{start}, deployCommands("red1")...)...)
		wantDrained(t, act(t, s, RolloutRollBack, RolloutFinish), "blue1", "blue2", "red1")
	})
}

// shopScope returns the scope of /shop under an alias, which can be "".
func shopScope(alias string) scope {
	return scope{path: "/shop", alias: alias, balancer: "mycluster"}
}

// loseCommand returns the command that records that a domain's version of an application has been replaced.
func loseCommand(app scope, domain string) Command {
	return Command{Op: opLostDomain, payload: &lostDomain{scope: app, mode: HoldDrain, domain: domain}}
}

func enableCommand(w JVMRoute, p Path, aliases ...string) Command {
	return Command{Op: OpEnable, Origin: FromWorker, Route: w, Aliases: aliases, Contexts: []Path{p}}
}

// loserDrain returns the command that restores a rollout's drain by name.
func loserDrain(w JVMRoute, alias string, p Path) Command {
	c := Command{Op: OpDrain, Origin: FromOperator, Route: w, Alias: alias, Context: p, By: rolloutAuthor, Reason: replaced}
	c.markRestoring()
	return c
}

func TestLostDomainIsValidated(t *testing.T) {
	held := Command{Op: opLostDomain, payload: &lostDomain{scope: shopScope(""), mode: HoldAll, domain: "blue"}}
	for name, c := range map[string]struct {
		schema  uint16
		command Command
		want    string
	}{
		"no record":            {7, Command{Op: opLostDomain}, "No domain"},
		"no name in version 6": {6, loseCommand(shopScope(""), ""), "LBGroup field has bad value"},
		"no name in version 7": {7, loseCommand(shopScope(""), ""), ""},
		"a hold":               {7, held, ""},
	} {
		if got := describeResult(raisedState(t, c.schema), c.command); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnrecordedOwnerIsARolloutOnlyWithItsAuthorAndReason(t *testing.T) {
	for h, want := range map[Hold]bool{
		{By: rolloutAuthor, Reason: RolledBack}:  true,
		{By: rolloutAuthor, Reason: "ticket 12"}: false,
		{By: "ops", Reason: RolledBack}:          false,
	} {
		if h.IsByRollout() != want {
			t.Errorf("%+v: got %t", h, !want)
		}
	}
}

func TestHoldBelongsToARolloutOnlyIfItSelectsJustTheLoser(t *testing.T) {
	s := mustAccept(t, deployment(t, 7, "blue1"), enableCommand("blue1", "/shop", "a.x"),
		loseCommand(shopScope("a.x"), "blue"), loseCommand(shopScope("b.x"), "blue"))
	for alias, want := range map[string]bool{"a.x": true, "localhost": false, "": false} {
		hold := onShop(OpHold, "blue1")
		hold.Alias = alias
		if got := mustAccept(t, s, hold).Intent("blue1").Contexts[0].Hold; got.IsByRollout() != want {
			t.Errorf("%q: got %+v", alias, got)
		}
	}
}

func TestRestoredDrainOfALoserStaysTheOperators(t *testing.T) {
	inBothSchemas(t, func(t *testing.T, schema uint16) {
		drain := onShop(OpDrain, "blue1")
		drain.markRestoring()
		s := mustAccept(t, release(t, deployment(t, schema, "blue1"), "green1"), drain)
		if got := s.Intent("blue1").Contexts[0].Hold; got.By != "ops" || (schema == derivedSchema && got.Since != s.Time()) {
			t.Errorf("got %+v", got)
		}
	})
}

func TestUnrelatedReleaseKeepsALostDomain(t *testing.T) {
	s := deployment(t, 6, "blue1")
	for name, commands := range map[string][]Command{
		"of an operator's drain":      {onShop(OpDrain, "blue1"), loseCommand(shopScope(""), "blue")},
		"on a worker of another site": {onShop(OpDrain, "blue1"), loseCommand(shopScope("a.x"), "blue")},
	} {
		if after := mustAccept(t, s, append(commands, onShop(OpRelease, "blue1"))...); len(after.lostDomains) != 1 {
			t.Errorf("a release %s forgets the domain", name)
		}
	}
	drain, end := onShop(OpDrain, "blue1"), onShop(OpRelease, "blue1")
	drain.Alias, end.Alias = "localhost", "localhost"
	if after := mustAccept(t, s, loseCommand(shopScope("a.x"), "blue"), enableCommand("blue1", "/shop", "a.x"), drain, end); len(after.lostDomains) != 1 {
		t.Error("a release of the loser's other site forgets the domain")
	}
}

func TestLosingDomainReplacesOnlyItsOwnDrainsByName(t *testing.T) {
	s := mustAccept(t, deployment(t, 7, "blue1", "blue2", "green1"), startCommand("green"),
		loserDrain("absent1", "", "/wiki"), loserDrain("absent2", "", "/shop"), loserDrain("blue1", "", "/wiki"), loserDrain("blue2", "", "/shop"))
	wantIntents(t, act(t, s, RolloutRollBack), "absent1", "absent2", "blue1", "blue2")
	wantIntents(t, act(t, s, RolloutPromote, RolloutPromote, RolloutFinish), "absent1", "blue1")
}

func TestRolloutOfAnotherSiteDrainsNoLoserByName(t *testing.T) {
	start := startCommand("blue")
	start.Rollout.Alias = "b.x"
	s := mustAccept(t, deployment(t, 7, "blue1"), enableCommand("blue1", "/shop", "a.x"), loseCommand(shopScope("a.x"), "blue"), start)
	wantIntents(t, s)
}

func TestOnlyTheDeploymentOfTheApplicationEndsItsDrain(t *testing.T) {
	agent := deployCommands("blue1")
	agent[0].Config.KeepsBalancer = true
	start := startCommand("blue")
	start.Rollout.Alias = "localhost"
	s := mustAccept(t, deployment(t, 7, "green1"), loserDrain("blue1", "", "/shop"))

	t.Run("another path", func(t *testing.T) {
		wantIntents(t, mustAccept(t, s, append(deployCommands("blue1"), start, enableCommand("blue1", "/wiki", "localhost"))...), "blue1")
	})
	t.Run("an agent's first message", func(t *testing.T) {
		wantIntents(t, mustAccept(t, s, start, agent[0], agent[1]))
	})
	t.Run("the drain of another site", func(t *testing.T) {
		after := mustAccept(t, s, loserDrain("blue1", "a.x", "/shop"), start, agent[0], agent[1])
		wantDrained(t, after)
		wantIntents(t, after, "blue1")
	})
	t.Run("reused workers", func(t *testing.T) {
		reusing, restored := startCommand("blue"), agent[1]
		reusing.Rollout.ReusesWorkers, restored.Origin = true, FromOperator
		waiting := mustAccept(t, s, agent[0], reusing)
		wantIntents(t, waiting, "blue1")
		wantIntents(t, mustAccept(t, waiting, restored))
	})
}

func TestRollbackSparesOnlyWorkersOfAnotherSite(t *testing.T) {
	start := startOnWorkers("absent", "empty1", "other1")
	start.Rollout.Unnamed = true
	s := mustAccept(t, deployment(t, 7, "blue1"), deployCommands("empty1")[0], deployCommands("other1")[0], enableCommand("other1", "/shop", "a.x"), start)
	wantIntents(t, act(t, s, RolloutRollBack), "absent", "empty1")
}

func TestScopesOfOneApplicationShareAPathAndAHost(t *testing.T) {
	s := mustAccept(t, deployment(t, 7, "blue1"), enableCommand("blue1", "/wiki", "a.x", "b.x"))
	for other, want := range map[scope]bool{shopScope(""): true, shopScope("b.x"): false, {path: "/wiki", alias: "a.x"}: false} {
		if s.isSameApplication(shopScope("a.x"), other) != want {
			t.Errorf("%+v: got %t", other, !want)
		}
	}
}

func TestRolloutWithOnlyItsOldVersionCannotBeFinished(t *testing.T) {
	s := mustAccept(t, deployment(t, 7, "blue1"), startCommand("green"))
	finish := s.Rollout("/shop").Command(RolloutFinish, Figures{})
	if got := describeResult(s, finish); got != "the rollout is running at 0% to green; promote it to 100% or roll it back first" {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTheFirstResumptionSkipsTheJudgement(t *testing.T) {
	s := act(t, mustAccept(t, deployment(t, 7, "blue1"), startCommand("green")), RolloutPause)
	for _, step := range []struct {
		action RolloutAction
		want   string
	}{{RolloutPause, ""}, {RolloutResume, "resumed without judgement at 0%"}, {RolloutResume, ""}} {
		c := s.Rollout("/shop").Command(step.action, Figures{})
		c.Rollout.SkipsJudgement = true
		if got := describeResult(s, c); got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
		s = mustAccept(t, s, c)
	}
}
