package fsm

import (
	"strings"
	"testing"
)

// prodSites returns the command that gives the balancer prod one site for each comma-separated list of hosts.
func prodSites(s *State, lists ...string) Command {
	settings := s.Settings().clone()
	settings.Sites = nil
	for _, hosts := range lists {
		settings.Sites = append(settings.Sites, Site{strings.Split(hosts, ","), "/", "prod"})
	}
	return Command{Op: OpSettings, Origin: FromOperator, Settings: &settings}
}

func withProdSites(t *testing.T, s *State, lists ...string) *State {
	t.Helper()
	return throughSnapshot(t, mustAccept(t, s, prodSites(s, lists...)))
}

func wantSiteConflict(t *testing.T, s *State, c Command, want string) {
	t.Helper()
	after, r := Preview(s, c)
	if !strings.Contains(r.Mess, want) || after.sum != s.sum {
		t.Errorf("got %q, want no change and a refusal with %q", r.Mess, want)
	}
}

func shopIntent(op Op, worker JVMRoute, alias string) Command {
	return Command{Op: op, Origin: FromOperator, Route: worker, Alias: alias, Context: "/shop"}
}

// forgetWorker removes a worker, and lets its record and its tombstone expire.
func forgetWorker(t *testing.T, s *State, worker JVMRoute) *State {
	s = mustAccept(t, s, Command{Op: OpRemove, Origin: FromWorker, Route: worker, Whole: true})
	for range 2 {
		s, _, _ = Apply(s, Entry{Schema: s.Schema(), Time: s.Time() + 24*3600*1000})
	}
	return s
}

func TestRecordsFollowTheirSite(t *testing.T) {
	lose := func(s *State, workers ...JVMRoute) *State {
		start := startIn("prod")
		if workers != nil {
			start.Rollout.Domain, start.Rollout.NewWorkers, start.Rollout.Alias = "", workers, "localhost"
		}
		start.Rollout.Unnamed = workers == nil
		return actIn(t, mustAccept(t, s, start), "prod", RolloutRollBack)
	}
	initial := stages(t, SchemaVersion)
	for name, s := range map[string]*State{
		"hold":          mustAccept(t, initial, shopIntent(OpHold, "prod-green", "localhost")),
		"rollout":       lose(initial),
		"losing domain": actIn(t, lose(initial), "prod", RolloutFinish),
		"losing worker": actIn(t, lose(initial, "prod-green"), "prod", RolloutFinish),
	} {
		t.Run(name, func(t *testing.T) {
			absent := forgetWorker(t, s, "prod-green")
			for _, sites := range [][]string{{"a.example"}, {"b.example,a.example"}, {"a.example"}, {"c.example"}, {"c.example", "d.example"}, {"d.example"}, nil} {
				s, absent = withProdSites(t, s, sites...), withProdSites(t, absent, sites...)
				wantDrained(t, s, "prod-green")
				wantDrained(t, deployInStage(t, absent, "prod-green"), "prod-green")
				for _, r := range s.Rollouts() {
					if r.ContextOn(s.Node("prod-blue")) == nil {
						t.Errorf("%v: the rollout of %q has no workers", sites, r.Alias)
					}
				}
			}
		})
	}
}

func TestChangeOfSitesMustNotOrphanALosingDomain(t *testing.T) {
	start := startIn("prod")
	start.Rollout.Alias = "a.example"
	s := mustAccept(t, withProdSites(t, stages(t, SchemaVersion), "a.example", "b.example"), start)
	s = actIn(t, s, "prod", RolloutRollBack, RolloutFinish)
	withProdSites(t, s) // the workers show which application the sites were
	s = forgetWorker(t, forgetWorker(t, s, "prod-blue"), "prod-green")
	wantSiteConflict(t, s, prodSites(s), "`quorate rollout set-live a.example/shop --balancer prod --all`")
}

func TestMaintenanceFollowsItsSite(t *testing.T) {
	s := mustAccept(t, stages(t, SchemaVersion), shopIntent(OpDrain, "", "a.example"), shopIntent(OpHold, "", "b.example"))
	for _, hosts := range []string{"a.example,b.example", "b.example", "c.example,d.example"} {
		s = withProdSites(t, s, hosts)
		if list := s.AppHolds(); len(list) != 1 || list[0].Hold.Mode != HoldAll || !strings.HasPrefix(hosts, list[0].Alias) {
			t.Errorf("%s: got %v, want one hold of the first host", hosts, list)
		}
	}
	wantDrained(t, mustAccept(t, s, shopIntent(OpRelease, "", "d.example")))
	wantSiteConflict(t, s, prodSites(s), "`quorate release --context c.example/shop`")
	wantSiteConflict(t, s, prodSites(s, "c.example", "d.example"), "the hold of c.example/shop on all workers")

	for _, alias := range []string{"localhost", "*.example"} {
		s = mustAccept(t, stages(t, SchemaVersion), shopIntent(OpHold, "", alias))
		wantSiteConflict(t, s, prodSites(s, "a.example"), "the hold of "+alias+"/shop")
	}
}

func TestRollAllowsOnlyNewNames(t *testing.T) {
	s := mustAccept(t, stages(t, SchemaVersion), rollOn(1, "stage-blue").StartCommand(0))
	s = mustAccept(t, withProdSites(t, s, "a.example"), rollOn(2, "prod-blue").StartCommand(0))
	s = withProdSites(t, s, "b.example,a.example")
	wantSiteConflict(t, s, prodSites(s, "b.example"), "the rolling deployment of /shop (balancer prod)")
	wantSiteConflict(t, s, prodSites(s), "--abandon")
}

func TestRolloutKeepsItsSiteFromBeingRemoved(t *testing.T) {
	start := startIn("prod")
	start.Rollout.Alias = "a.example"
	s := mustAccept(t, withProdSites(t, stages(t, SchemaVersion), "a.example", "b.example"), start)
	wantSiteConflict(t, s, prodSites(s, "b.example"), "`quorate rollout finish`")
	withProdSites(t, s, "a.example")
}

func TestHoldOfAWorkerWithAnUnknownBalancerPreventsADeclaration(t *testing.T) {
	holdAbsent := func(alias string) *State {
		hold := shopIntent(OpHold, "absent", alias)
		hold.markRestoring()
		return mustAccept(t, stages(t, SchemaVersion), hold)
	}
	s := holdAbsent("localhost")
	wantSiteConflict(t, s, prodSites(s, "a.example"), "`quorate release absent --context localhost/shop`")
	withProdSites(t, mustAccept(t, s, shopIntent(OpRelease, "absent", "localhost")), "a.example")
	withProdSites(t, holdAbsent("a.example"), "a.example")
	withProdSites(t, holdAbsent("other.example"), "a.example")
}

func TestApplicationSettingsMustFollowTheirSite(t *testing.T) {
	withItem := func(c Command, host string) Command {
		c.Settings.Applications = []Application{{Context: "/shop", Hosts: []string{host}, MinWorkers: 1}}
		return c
	}
	s := stages(t, SchemaVersion)
	s = mustAccept(t, s, withItem(prodSites(s), "localhost"))
	wantSiteConflict(t, s, prodSites(s, "a.example"), "shared.applications for localhost/shop")
	s = mustAccept(t, s, withItem(prodSites(s, "a.example"), "a.example"))
	s = withProdSites(t, s, "b.example,a.example")
	wantSiteConflict(t, s, prodSites(s, "b.example"), "to its hosts: b.example")
	wantSiteConflict(t, s, prodSites(s), "to its hosts: localhost")
}

func TestRestoreOfOtherSitesKeepsALaterLoser(t *testing.T) {
	backup := stages(t, SchemaVersion)
	s := withProdSites(t, forgetWorker(t, backup, "stage-blue"), "a.example")
	start := startIn("prod")
	start.Rollout.Alias, start.Rollout.Domain, start.Rollout.NewWorkers = "a.example", "", []JVMRoute{"prod-green"}
	s = actIn(t, mustAccept(t, s, start), "prod", RolloutRollBack, RolloutFinish)
	s = mustAccept(t, s, shopIntent(OpHold, "", "a.example"))
	isRunning := func(JVMRoute) bool { return true }
	wantDrained(t, mustAccept(t, s, s.PlanRestore(backup, isRunning).Commands...), "prod-green")

	plan := mustAccept(t, s, rollOn(1, "prod-blue").StartCommand(0)).PlanRestore(backup, isRunning)
	if len(plan.Commands) > 0 || !strings.Contains(plan.Refusal, "the rolling deployment") {
		t.Errorf("during a roll: %d commands, refusal %q", len(plan.Commands), plan.Refusal)
	}
}

func TestDeploymentEndsALossWhateverAliasesTheWorkerOfASiteRegisters(t *testing.T) {
	s := loseIn(t, withProdSites(t, stages(t, SchemaVersion), "a.example"), "prod")
	if _, result := Preview(s, startIn("prod")); !strings.Contains(result.Mess, "still runs on prod-green") {
		t.Errorf("before the deployment: %q", result.Mess)
	}
	wantDrained(t, mustAccept(t, deployInStage(t, s, "prod-green"), startIn("prod")))
}

func TestMergedSitesKeepTheStricterHold(t *testing.T) {
	for _, ops := range [][]Op{{OpDrain, OpHold}, {OpHold, OpDrain}} {
		s := withProdSites(t, stages(t, SchemaVersion), "a.example", "b.example")
		s = mustAccept(t, s, shopIntent(ops[0], "prod-green", "a.example"), shopIntent(ops[1], "prod-green", "b.example"))
		holds := withProdSites(t, s, "a.example,b.example").Intent("prod-green").Contexts
		if len(holds) != 1 || holds[0].Hold.Mode.String() != "hold" {
			t.Errorf("%v: got %+v, want one hold", ops, holds)
		}
	}
}

func TestRecordsThatMoveToASiteNoLongerSelectByListedNames(t *testing.T) {
	start := startIn("prod")
	start.Rollout.Unnamed = true
	start.Rollout.ByListedNames = true
	s := actIn(t, mustAccept(t, stages(t, SchemaVersion), start), "prod", RolloutRollBack)
	s = withProdSites(t, s, "a.example")
	want := scope{path: "/shop", alias: "a.example", balancer: "prod"}
	if got := s.Rollout("/shop").scope(); got != want {
		t.Errorf("the rollout has %+v, want %+v", got, want)
	}
	if got := s.LiveVersions()[0].scope(); got != want {
		t.Errorf("the live version has %+v, want %+v", got, want)
	}
}
