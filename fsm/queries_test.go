package fsm

import (
	"slices"
	"testing"
)

func TestLowerChangesExactlyTheASCIICapitals(t *testing.T) {
	for text, want := range map[string]string{"A": "a", "Z": "z", "@[Ä": "@[Ä", "xB@AZ[": "xb@az["} {
		if got := Lower(text); got != want || !sameAlias(text, want) {
			t.Errorf("%q: got %q, and sameAlias is %t", text, got, sameAlias(text, want))
		}
	}
	if sameAlias("@", "`") || sameAlias("[", "{") || sameAlias("a", "ab") {
		t.Error("different aliases count as the same")
	}
}

func TestMachineNameIsTheWorkersNameOrAddressOrAShortNameWithADigit(t *testing.T) {
	for name, want := range map[string]bool{"shop": false, "host": true, "app1": true, "app1.example": true, "node2": true, "node2.example": false} {
		if IsMachineName(name, "App1", "host") != want {
			t.Errorf("%s: got %t", name, !want)
		}
	}
	if !IsMachineName("shop", "shop", "") || IsMachineName("shop.example", "shop", "") {
		t.Error("a worker without a digit must match only its exact name")
	}
}

func TestApplicationHasACheckIfItSetsOneOrRequiresHTTP2(t *testing.T) {
	for _, c := range []struct {
		application Application
		enabled     bool
		own         bool
	}{
		{Application{}, false, true},
		{Application{HealthCheck: HealthCheck{Path: "/"}}, true, true},
		{Application{HealthCheck: HealthCheck{GRPC: "*"}, Protocol: ProtocolHTTP2}, true, true},
		{Application{Protocol: ProtocolHTTP2}, true, false},
	} {
		if got := c.application.Check(); got.IsEnabled() != c.enabled || (got == &c.application.HealthCheck) != c.own {
			t.Errorf("%+v: got %+v", c.application, got)
		}
	}
}

func TestEitherLimitMakesConcurrencyLimited(t *testing.T) {
	for c, want := range map[Concurrency]bool{{Queue: 1}: false, {Total: 1}: true, {PerWorker: 1}: true} {
		if c.IsLimited() != want {
			t.Errorf("%+v: got %t", c, !want)
		}
	}
}

func TestMatchingApplicationsAgreeWithMatches(t *testing.T) {
	list := []Application{
		{Context: "/shop"},
		{Context: "/shop", Balancer: "b"},
		{Context: "/shop", Hosts: []string{"a.example"}},
		{Context: "/shop", Hosts: []string{"*.example"}, Balancer: "b"},
	}
	s := mustAccept(t, raisedState(t, 5), settingsWith(func(s *Settings) { s.Applications = list }))
	for _, c := range []struct {
		alias, balancer string
		want            []int
	}{
		{"other", "a", []int{0}},
		{"example", "b", []int{0, 1}},
		{"A.example", "a", []int{0, 2}},
		{"x.y.example", "b", []int{0, 1, 3}},
		{"*", "b", []int{0, 1, 2, 3}},
	} {
		aliases := []string{c.alias}
		if got := slices.Sorted(s.MatchingApplications("/shop", aliases, c.balancer)); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
		for i := range list {
			if matchesDeployment(&list[i], aliases, c.balancer) != slices.Contains(c.want, i) {
				t.Errorf("%+v: matchesDeployment is wrong for item %d", c, i)
			}
		}
	}
}

func TestRejectionOfACommandCanBeLookedUpByItsID(t *testing.T) {
	s, _ := try(t, raisedState(t, 5), Command{ID: CommandID{1}, Op: OpBar})
	if why, known := s.Rejection(CommandID{1}); why != "No replica id" || !known {
		t.Errorf("got %q and %t", why, known)
	}
	if why, known := s.Rejection(CommandID{2}); why != "" || known {
		t.Errorf("another ID: got %q and %t", why, known)
	}
}

func TestStateKnowsRegisteredAndRememberedWorkers(t *testing.T) {
	s := mustAccept(t, deployment(t, 5, "w1", "w2"), Command{Op: OpRemove, Route: "w2", Whole: true})
	s, _ = mustApply(t, s, Entry{Schema: 5, Time: s.Time() + 60_000})
	if s.Node("w2") != nil || !s.Knows("w1") || !s.Knows("w2") || s.Knows("w3") {
		t.Errorf("got %t, %t and %t", s.Knows("w1"), s.Knows("w2"), s.Knows("w3"))
	}
}

func TestAddedHostsAreListedUnlessOneWasForgotten(t *testing.T) {
	remember := func(s *State, names ...string) *State {
		return mustAccept(t, s, RememberHosts(names...))
	}
	old := remember(raisedState(t, 6), "a")
	now := remember(old, "b", "c")
	if names, ok := now.HostsAddedSince(old); !ok || !slices.Equal(names, []string{"c", "b"}) {
		t.Errorf("got %q and %t", names, ok)
	}
	if names, ok := mustAccept(t, now, forgetHostsCommand("a")).HostsAddedSince(old); ok {
		t.Errorf("after a deletion: got %q", names)
	}
}

func TestOnlyAnEntryThatReachesSchema6FromOneWithHeadersMayUnmask(t *testing.T) {
	for _, c := range []struct {
		schema, version uint16
		op              Op
		want            bool
	}{{2, 6, OpSchema, false}, {3, 6, OpSchema, true}, {5, 6, OpSchema, true}, {6, 6, OpSchema, false}, {4, 5, OpSchema, false}, {5, 6, OpTick, false}} {
		if (Entry{Schema: c.schema, Commands: []Command{{Op: c.op, Version: c.version}}}).MayUnmask() != c.want {
			t.Errorf("%+v: got %t", c, !c.want)
		}
	}
}

func TestRampStartsWhenAContextBeginsToServe(t *testing.T) {
	slowStart := settingsWith(func(s *Settings) { s.Applications = []Application{{Context: "/shop", SlowStart: 500}} })
	s := mustAccept(t, raisedState(t, 5), slowStart)
	s = mustAccept(t, s, workerCommands("w1", "", "a", 0, "/other", "/shop")...)
	var want Ramp
	for _, c := range []struct {
		command Command
		starts  bool
	}{
		{Command{Op: OpTick}, false},
		{Command{Op: OpStatus, Load: 1}, true},
		{Command{Op: OpStatus, Load: 100}, false},
		{Command{Op: OpDrain}, false},
		{Command{Op: OpRelease}, true},
		{Command{Op: OpDisable, Aliases: []string{"a"}, Contexts: []Path{"/shop"}}, false},
		{Command{Op: OpEnable, Whole: true}, true},
	} {
		c.command.Route = "w1"
		s = mustAccept(t, s, c.command)
		if c.starts {
			want = Ramp{s.Time(), s.Time() + 500}
		}
		n := s.Node("w1")
		if got, other := n.Context("", "/shop").Ramp, n.Context("", "/other").Ramp; got != want || other != (Ramp{}) {
			t.Errorf("after %s: got %v and %v, want %v and none", c.command.Op, got, other, want)
		}
	}
}

func TestRewindMovesOnlyARampThatStartsInTheFuture(t *testing.T) {
	for now, want := range map[int64]Ramp{99: {99, 129}, 100: {100, 130}} {
		r := Ramp{100, 130}
		if moved := r.rewindClock(now); r != want || moved != (now < 100) {
			t.Errorf("at %d: got %v and %t", now, r, moved)
		}
	}
}

func TestRewindIsDescribedInHoursMinutesAndSeconds(t *testing.T) {
	if got := formatMillis(((2*60+3)*60+4)*1000 + 5); got != "2h3m4s" {
		t.Errorf("got %s", got)
	}
}

func TestSettingsThatConcernAnOrderResetIt(t *testing.T) {
	acme := func(change func(*ACMESettings)) Command {
		return settingsWith(func(s *Settings) {
			s.ACME = ACMESettings{Hosts: []string{"a"}, AcceptTerms: true}
			change(&s.ACME)
		})
	}
	s := mustAccept(t, raisedState(t, 5), acme(func(*ACMESettings) {}),
		ACMERecord{Key: "key"}.WriteCommand(""), ACMERecord{Host: "a", OrderURL: "order", Failures: 1}.WriteCommand(""))
	for name, c := range map[string]struct {
		change               func(*ACMESettings)
		resets, otherAccount bool
	}{
		"hosts":      {func(a *ACMESettings) { a.Hosts = []string{"a", "b"} }, false, false},
		"email":      {func(a *ACMESettings) { a.Email = "x" }, true, false},
		"profile":    {func(a *ACMESettings) { a.Profile = "x" }, true, false},
		"challenges": {func(a *ACMESettings) { a.Challenges = []string{"http-01"} }, true, false},
		"directory":  {func(a *ACMESettings) { a.Directory = "x" }, true, true},
		"EAB key":    {func(a *ACMESettings) { a.EABKeyID = "x" }, true, true},
	} {
		after := mustAccept(t, s, acme(c.change))
		want := s.ACMERecord("a")
		if c.resets {
			want = ACMERecord{Host: "a", Revision: 2}
		}
		if got := after.ACMERecord("a"); got != want || (after.ACMERecord("").Key == "") != c.otherAccount {
			t.Errorf("%s: got %+v and the account %+v", name, got, after.ACMERecord(""))
		}
	}
}
