package fsm

import (
	"slices"
	"testing"
)

// workerCommands registers a worker with a load factor, and with contexts on one virtual host.
func workerCommands(route JVMRoute, balancer, alias string, load int, paths ...Path) []Command {
	return []Command{
		{Op: OpConfig, Route: route, Config: &NodeConfig{Type: "http", Host: string(route), Port: 8080, Balancer: balancer}},
		{Op: OpEnable, Route: route, Aliases: []string{alias}, Contexts: paths},
		{Op: OpStatus, Route: route, Load: load},
	}
}

func TestKeepCountsOnlyWorkersThatCanTakeTheSessions(t *testing.T) {
	other := func(then ...Command) []Command { return append(workerCommands("w2", "", "a", 100, "/shop"), then...) }
	ignoreAliases := DefaultSettings()
	ignoreAliases.UseAlias = "false"
	for name, c := range map[string]struct {
		commands []Command
		counts   bool
	}{
		"equal":             {other(), true},
		"standby":           {workerCommands("w2", "", "a", 0, "/shop"), true},
		"down":              {workerCommands("w2", "", "a", -1, "/shop"), false},
		"other balancer":    {workerCommands("w2", "test", "a", 100, "/shop"), false},
		"other application": {workerCommands("w2", "", "a", 100, "/other"), false},
		"other host":        {workerCommands("w2", "", "b", 100, "/shop"), false},
		"all hosts":         {workerCommands("w2", "", "*", 100, "/shop"), true},
		"hosts are ignored": {append(workerCommands("w2", "", "b", 100, "/shop"), Command{Op: OpSettings, Settings: &ignoreAliases}), true},
		"disabled":          {other(Command{Op: OpDisable, Route: "w2", Whole: true}), false},
		"drained":           {other(Command{Op: OpDrain, Route: "w2", Context: "/shop"}), false},
		"removed":           {other(Command{Op: OpRemove, Route: "w2", Whole: true}), false},
	} {
		s := mustAccept(t, raisedState(t, 5), append(workerCommands("w1", "", "a", 100, "/shop"), c.commands...)...)
		want := "/shop would have 0 available workers, and must keep 1"
		if c.counts {
			want = ""
		}
		if _, got := try(t, s, Command{Op: OpDrain, Route: "w1", Load: 1}); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestKeepRequiresExactlyItsNumberOfOtherWorkers(t *testing.T) {
	s := deployment(t, 5, "w1", "w2", "w3")
	for _, c := range []struct {
		keep int
		gone []JVMRoute
		want string
	}{
		{0, []JVMRoute{"w2", "w3"}, ""},
		{2, nil, ""},
		{3, nil, "/shop would have 2 available workers, and must keep 3"},
		{1, []JVMRoute{"w2"}, ""},
		{2, []JVMRoute{"w9", "w2"}, "/shop would have 1 available worker, and must keep 2"},
	} {
		if _, got := try(t, s, Command{Op: OpHold, Route: "w1", Load: c.keep, Gone: c.gone}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestKeepConcernsOnlyTheEnabledContextsThatTheCommandTakes(t *testing.T) {
	s := mustAccept(t, raisedState(t, 5), workerCommands("w1", "", "a", 100, "/disabled", "/shared")...)
	s = mustAccept(t, s, Command{Op: OpDisable, Route: "w1", Aliases: []string{"a"}, Contexts: []Path{"/disabled"}})
	s = mustAccept(t, s, workerCommands("w1", "", "b", 100, "/a", "/shared")...)
	s = mustAccept(t, s, workerCommands("w2", "", "a", 100, "/shared")...)
	const tooFew = " would have 0 available workers, and must keep 1"
	for _, c := range []struct {
		alias   string
		context Path
		want    string
	}{
		{"", "", "/a" + tooFew},
		{"", "/disabled", ""},
		{"", "/shared", "/shared" + tooFew},
		{"a", "/shared", ""},
		{"b", "/shared", "/shared" + tooFew},
	} {
		if _, got := try(t, s, Command{Op: OpDrain, Route: "w1", Alias: c.alias, Context: c.context, Load: 1}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestKeepProtectsTheLastWorkerOfANewVersionWhileItIsAnalyzed(t *testing.T) {
	const last = "the new version of /shop would have no available worker, so its rollout would be rolled back"
	started := mustAccept(t, deployment(t, 5, "blue1", "green1", "green2"), startCommand("green"))
	running := act(t, started, RolloutPromote)
	complete := act(t, running, RolloutPromote, RolloutPromote)
	for _, c := range []struct {
		name  string
		state *State
		route JVMRoute
		keep  int
		gone  []JVMRoute
		want  string
	}{
		{"last", running, "green1", 1, []JVMRoute{"green2"}, last},
		{"without keep", running, "green1", 0, []JVMRoute{"green2"}, ""},
		{"not the last", running, "green1", 1, nil, ""},
		{"old version", running, "blue1", 1, []JVMRoute{"green1", "green2"}, "/shop would have 0 available workers, and must keep 1"},
		{"withheld", started, "green1", 9, []JVMRoute{"green2"}, ""},
		{"complete", complete, "green1", 1, []JVMRoute{"green2"}, ""},
	} {
		if _, got := try(t, c.state, Command{Op: OpDrain, Route: c.route, Load: c.keep, Gone: c.gone}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestKeepHasNoEffectBeforeSchema5(t *testing.T) {
	if _, r := Preview(deployment(t, 4, "w1"), Command{Op: OpDrain, Route: "w1", Load: 1}); r.Code != OK {
		t.Error(r.Mess)
	}
}

func TestKeepCountsAnotherBalancerOnlyForTheWorkersOfAMove(t *testing.T) {
	both := []RollWorker{{Route: "w1", Port: 8080}, {Route: "w2", Port: 8080}}
	for name, c := range map[string]struct {
		roll   Roll
		counts bool
	}{
		"moved":               {Roll{Balancer: "common", ToBalancer: "shop", Workers: both}, true},
		"not announced":       {Roll{Balancer: "common", Workers: both}, false},
		"another destination": {Roll{Balancer: "common", ToBalancer: "store", Workers: both}, false},
		"another source":      {Roll{Balancer: "staging", ToBalancer: "shop", Workers: both}, false},
		"not part of it":      {Roll{Balancer: "common", ToBalancer: "shop", Workers: both[:1]}, false},
	} {
		c.roll.Path, c.roll.Run = "/shop", 1
		s := mustAccept(t, raisedState(t, 8), workerCommands("w1", "common", "a", 100, "/shop")...)
		s = mustAccept(t, s, append(workerCommands("w2", "shop", "a", 100, "/shop"), c.roll.StartCommand(0))...)
		for _, w := range both {
			if _, why := try(t, s, Command{Op: OpDrain, Route: w.Route, Load: 1}); (why == "") != c.counts {
				t.Errorf("%s: drain of %s: got %q", name, w.Route, why)
			}
		}
		outage := &Outage{Path: "/shop", Balancer: "common", Aliases: []string{"a"}, Worker: "w1", Status: Enabled}
		if got := s.isSubstitute(outage, s.Node("w2")); got != c.counts {
			t.Errorf("%s: w2 prevents an outage: %t", name, got)
		}
	}
}

func TestMoveRequiresSchema8(t *testing.T) {
	start := (&Roll{Path: "/shop", Run: 1, ToBalancer: "shop"}).StartCommand(0)
	if raisedState(t, 7).NotYet(&start) == "" {
		t.Error("schema version 7 accepts a move")
	}
}

func TestKeepSeparatesDeclaredSitesWhateverUseAliasIs(t *testing.T) {
	for _, useAlias := range []string{"auto", "true", "false"} {
		settings := DefaultSettings()
		settings.UseAlias = useAlias
		settings.Sites = []Site{{Hosts: []string{"a.example"}, Path: "/", Balancer: "team"}, {Hosts: []string{"b.example"}, Path: "/", Balancer: "team"}}
		s := mustAccept(t, raisedState(t, 8), slices.Concat([]Command{{Op: OpSettings, Settings: &settings}},
			workerCommands("w1", "team", "localhost", 100, "/shop"),
			workerCommands("w2", "team", "a.example", 100, "/shop"),
			workerCommands("w2", "team", "b.example", 100, "/other"))...)
		for host, want := range map[string]string{"a.example": "", "b.example": "b.example/shop would have 0 available workers, and must keep 1"} {
			if _, got := try(t, s, Command{Op: OpDrain, Route: "w1", Alias: host, Context: "/shop", Load: 1}); got != want {
				t.Errorf("use_alias %s, %s: got %q, want %q", useAlias, host, got, want)
			}
		}
	}
}
