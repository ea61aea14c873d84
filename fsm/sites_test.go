package fsm

import (
	"bytes"
	"slices"
	"testing"
)

// sitesState returns a state with two workers each of git.example, sso.example and an application without
// a site's name, all at / and with the alias localhost.
func sitesState(t *testing.T, schema uint16) *State {
	s := applySites(t, New(), OK, Command{Op: OpSchema, Origin: FromSystem, Version: schema})
	for _, route := range []JVMRoute{"git-1", "git-2", "sso-1", "sso-2", "any-1", "any-2"} {
		aliases := []string{"localhost"}
		if route[:3] != "any" {
			aliases = append(aliases, string(route[:3])+".example")
		}
		s = applySites(t, s, OK, Command{Op: OpConfig, Route: route, Config: &NodeConfig{Type: "http", Host: string(route), Port: 80}},
			Command{Op: OpEnable, Route: route, Aliases: aliases, Contexts: []Path{"/"}}, Command{Op: OpStatus, Route: route, Load: 100})
	}
	return s
}

// applySites applies the commands as one entry, and checks the result of the last.
func applySites(t *testing.T, s *State, want Code, commands ...Command) *State {
	t.Helper()
	next, results, err := Apply(s, Entry{Schema: max(1, s.Schema()), Time: 1000, Commands: commands})
	if err != nil || results[len(results)-1].Code != want {
		t.Fatalf("schema %d: %v %+v", s.Schema(), err, results)
	}
	return next
}

func startSiteRollout(s *State, alias string, worker JVMRoute) Command {
	r := &Rollout{Path: "/", Alias: alias, Balancer: s.Settings().DefaultBalancer, NewWorkers: []JVMRoute{worker}, Plan: DefaultRolloutPlan()}
	return r.Command(RolloutStart, Figures{})
}

func TestSitesHaveSeparateRolloutsFromSchema6(t *testing.T) {
	old := sitesState(t, 5)
	applySites(t, old, Mem, startSiteRollout(old, "git.example", "git-2"), startSiteRollout(old, "sso.example", "sso-2"))

	s := sitesState(t, 6)
	unnamed := startSiteRollout(s, "", "any-2")
	unnamed.Rollout.Unnamed = true
	if old.NotYet(&unnamed) == "" {
		t.Error("schema 5 accepts a field that 0.4.0 cannot decode")
	}
	s = applySites(t, s, OK, startSiteRollout(s, "sso.example", "sso-2"), startSiteRollout(s, "git.example", "git-2"), unnamed)
	for _, alias := range []string{"", "git.example", "localhost"} {
		applySites(t, s, Mem, startSiteRollout(s, alias, "git-1"))
	}
	var snapshot bytes.Buffer
	if err := s.WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	s, err := ReadSnapshot(&snapshot)
	if err != nil || len(s.RolloutsAt("/")) != 3 {
		t.Fatalf("the snapshot has lost a rollout: %v", err)
	}
	for i, loser := range []JVMRoute{"any-2", "git-2", "sso-2"} { // all have started in the same millisecond
		after := applySites(t, s, OK, s.RolloutsAt("/")[i].Command(RolloutRollBack, Figures{}))
		if intents := after.Intents(); len(intents) != 1 || intents[0].Route != loser {
			t.Errorf("the rollback of %s has drained %+v", loser, intents)
		}
	}
}

func TestRolloutContinuesThroughTheFinalization(t *testing.T) {
	s := sitesState(t, 5)
	start := startSiteRollout(s, "git.example", "git-2")
	start.Rollout.Plan.Steps = []int{100}
	s = applySites(t, s, OK, start, Command{Op: OpSchema, Origin: FromSystem, Version: 6})
	s = applySites(t, s, OK, s.Rollout("/").Command(RolloutPromote, Figures{}))
	s = applySites(t, s, OK, s.Rollout("/").Command(RolloutFinish, Figures{}))
	if intents := s.Intents(); len(s.Rollouts()) > 0 || len(intents) != 1 || intents[0].Route != "git-1" {
		t.Errorf("rollouts %v, drains %+v", s.Rollouts(), intents)
	}
}

func TestDefaultAliasMakesNoSubstituteFromSchema6(t *testing.T) {
	for schema, wantKeep := range map[uint16]Code{5: OK, 6: Mem} {
		s := sitesState(t, schema)
		hold := Command{Op: OpHold, Origin: FromOperator, Route: "git-1"}
		hold.SetKeep(2, nil)
		applySites(t, s, wantKeep, hold)
		s = applySites(t, s, OK, Command{Op: OpExpire, Route: "git-1"}, Command{Op: OpExpire, Route: "git-2"},
			Command{Op: OpExpire, Route: "sso-1"}, Command{Op: OpExpire, Route: "sso-2"})
		if got, want := len(s.Outages()), 2*int(schema-5); got != want {
			t.Errorf("schema %d: %d outages, want %d", schema, got, want)
		}
	}
}

func TestDistinctAliasesKeepTheDefaultsOfMachines(t *testing.T) {
	for alias, want := range map[string]int{"shop.example": 1, "*.example": 1, "alpha": 2, "app1.corp.example": 2, "w.corp.example": 2, "10.0.0.1": 2} {
		if got := DistinctAliases([]string{"localhost", alias}, "w"); len(got) != want {
			t.Errorf("%s: %v", alias, got)
		}
	}
}

func TestListedHostNamesASiteEvenIfItLooksLikeAMachine(t *testing.T) {
	s := raisedState(t, explicitSchema-1)
	settings := s.Settings().clone()
	settings.Applications = []Application{{Context: "/", Hosts: []string{"shop2"}}}
	s = mustAccept(t, s, Command{Op: OpSettings, Origin: FromOperator, Settings: &settings})
	for name, isListed := range map[string]bool{"shop2": true, "node2": false} {
		aliases := []string{"localhost", name}
		if got := s.DeclaresHost(name); got != isListed {
			t.Errorf("%s: DeclaresHost returns %t", name, got)
		}
		if got := s.SiteNames(aliases, "w", "10.0.0.1"); slices.Contains(got, name) != isListed {
			t.Errorf("%s: the site names are %q", name, got)
		}
		if got := s.DistinctAliases(aliases, "w"); slices.Contains(got, "localhost") == isListed {
			t.Errorf("%s: the distinct aliases are %q", name, got)
		}
	}
}

func TestRolloutEndsADrainUnderAnotherAliasFromSchema6(t *testing.T) {
	for schema, wantDrains := range map[uint16]int{5: 1, 6: 0} {
		s := sitesState(t, schema)
		s = applySites(t, s, OK, startSiteRollout(s, "git.example", "git-2"))
		s = applySites(t, s, OK, s.Rollout("/").Command(RolloutRollBack, Figures{}))
		s = applySites(t, s, OK, startSiteRollout(s, "localhost", "git-2"), Command{Op: OpEnable, Route: "git-2", Whole: true})
		if got := s.Intents(); len(got) != wantDrains {
			t.Errorf("schema %d: %d workers are drained, want %d", schema, len(got), wantDrains)
		}
	}
}

func TestKeepProtectsANumberedNameThatSeveralWorkersHave(t *testing.T) {
	for _, c := range []struct {
		first, second string
		want          Code
	}{{"shop2.example", "shop2.example", Mem}, {"host1.corp.example", "host2.corp.example", OK}} {
		s := sitesState(t, 6)
		for route, alias := range map[JVMRoute]string{"any-1": c.first, "any-2": c.second} {
			s = applySites(t, s, OK, Command{Op: OpEnable, Route: route, Aliases: []string{"localhost", alias}, Contexts: []Path{"/"}})
		}
		hold := Command{Op: OpHold, Origin: FromOperator, Route: "any-1"}
		hold.SetKeep(1, []JVMRoute{"any-2"})
		applySites(t, s, c.want, hold)
	}
}

func TestRolloutKeepsTheDrainOfAStoppedWorkerOfAnotherSite(t *testing.T) {
	s := sitesState(t, 6)
	unnamed := startSiteRollout(s, "", "any-2")
	unnamed.Rollout.Unnamed = true
	s = applySites(t, s, OK, unnamed)
	s = applySites(t, s, OK, s.Rollout("/").Command(RolloutRollBack, Figures{}), Command{Op: OpRemove, Route: "any-2", Whole: true})
	s = applySites(t, s, OK, startSiteRollout(s, "git.example", "any-2"))
	for alias, wantDrains := range map[string]int{"localhost": 1, "git.example": 0} {
		back := applySites(t, s, OK, Command{Op: OpConfig, Route: "any-2", Config: &NodeConfig{Type: "http", Host: "any-2", Port: 80}},
			Command{Op: OpEnable, Origin: FromWorker, Route: "any-2", Aliases: []string{alias}, Contexts: []Path{"/"}})
		if got := len(back.Intents()); got != wantDrains {
			t.Errorf("back with %s: %d drains, want %d", alias, got, wantDrains)
		}
	}
}

func TestUnnamedRolloutLeavesANamedSiteOfTheSameWorkerInService(t *testing.T) {
	s := applySites(t, sitesState(t, 6), OK, Command{Op: OpEnable, Route: "any-2", Aliases: []string{"wiki.example"}, Contexts: []Path{"/"}})
	start := startSiteRollout(s, "", "any-2")
	start.Rollout.Unnamed = true
	s = applySites(t, s, OK, start)
	s = applySites(t, s, OK, s.Rollout("/").Command(RolloutRollBack, Figures{}))
	if n := s.Node("any-2"); n.Context("localhost", "/").Hold.Mode != HoldDrain || n.Context("wiki.example", "/").Hold.Mode != HoldNone {
		t.Errorf("the drains are %+v", s.Intent("any-2"))
	}
	s = applySites(t, s, OK, start, Command{Op: OpEnable, Route: "any-2", Aliases: []string{"wiki.example"}, Contexts: []Path{"/"}})
	if s.Intent("any-2") == nil {
		t.Error("the deployment of the other site has ended the drain")
	}
	s = applySites(t, s, OK, Command{Op: OpEnable, Route: "any-2", Aliases: []string{"localhost"}, Contexts: []Path{"/"}})
	if i := s.Intent("any-2"); i != nil {
		t.Errorf("after the next deployment: %+v", i)
	}
}
