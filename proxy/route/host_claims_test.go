package route

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestAddingAndRemovingAnAlias(t *testing.T) {
	const visitor, session = "shop.example/shop/", "shop.example/shop/;jsessionid=A.w2"
	w := newFixture()
	w.start(t, 2, "localhost", 100, "/shop")
	w.start(t, 1, "localhost,Shop.example:443", -1, "/shop")
	w.checkOutcomes(t, map[string]string{visitor: "w2", session: "w2"})
	if steps := w.explainedSteps(hostRequest(visitor)); !strings.Contains(steps, "counts as an unknown host") {
		t.Errorf("before the claim: %s", steps)
	}
	if d := Decide(w.table.WithNode(w.state.Node("w1")), hostRequest(visitor)); d.Node == nil {
		t.Error("an override has claimed the name")
	}

	w.apply(t, statusCommand("w1", 100))
	w.start(t, 3, "localhost", 100, "/shop")
	w.checkOutcomes(t, map[string]string{visitor: "w1", session: "w2", "shop.example/shop/;jsessionid=A.w3": "w1"})
	if steps := w.explainedSteps(hostRequest(session)); !strings.Contains(steps, "served it before") {
		t.Errorf("after the claim: %s", steps)
	}

	w.apply(t, leaveCommand("w1"), leaveCommand("w3"))
	w.checkOutcomes(t, map[string]string{visitor: "404", session: "w2"})
	w.start(t, 1, "localhost", -1, "/shop")
	w.checkOutcomes(t, map[string]string{visitor: "w2", session: "w2"})
	if c := w.table.claims; c.unclaimed.size+c.sessionHosts.size > 0 {
		t.Errorf("the table still has %d names and %d workers", c.unclaimed.size, c.sessionHosts.size)
	}
}

func TestSessionIDReachesNoOtherSite(t *testing.T) {
	rule := func(r fsm.Rule) func(*fsm.Settings) { return func(s *fsm.Settings) { s.Rules = []fsm.Rule{r} } }
	for name, c := range map[string]struct {
		change func(*fsm.Settings)
		want   string
	}{
		"use_alias": {func(s *fsm.Settings) { s.UseAlias = "true" }, "w1"},
		"declared": {func(s *fsm.Settings) {
			s.Applications = []fsm.Application{{Context: "/", Hosts: []string{"sso.example"}}}
		}, "w1"},
		"a rule for other hosts": {rule(fsm.Rule{Hosts: []string{"intranet"}, AllowClients: []string{"10.0.0.0/8"}}), "w1"},
		"a rule for this host":   {rule(fsm.Rule{Hosts: []string{"sso.example"}, PathPrefix: "/admin", Action: "reject"}), "w2"},
		"a rule for the remaining hosts": {func(s *fsm.Settings) {
			s.Rules = []fsm.Rule{{Hosts: []string{"sso.example", "git.example"}, Action: "route"}, {Action: "reject"}}
		}, "w1"},
		"a rule for all hosts": {rule(fsm.Rule{PathPrefix: "/admin", Action: "reject"}), "w2"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture()
			w.start(t, 2, "localhost", 100, "/")
			w.start(t, 1, "localhost,sso.example", 100, "/")
			w.start(t, 3, "localhost,git.example", 100, "/")
			w.changeSettings(t, c.change)
			for url, want := range map[string]string{"sso.example/;jsessionid=A.w2": c.want, "sso.example/;jsessionid=A.w3": "w1", "git.example/;jsessionid=A.w2": "w3"} {
				if d := Decide(w.table, hostRequest(url)); d.Node != w.table.Node(want) {
					t.Errorf("%s: got %s, want %s", url, d.describeOutcome(), want)
				}
			}
		})
	}
}

func TestDeclaredHostReachesNoOtherSite(t *testing.T) {
	for aliases, want := range map[string]string{"localhost": "w1", "localhost,www.shop.example": "w1", "localhost,git.example": "503"} {
		w := newFixture()
		w.start(t, 1, aliases, 100, "/")
		w.setApplications(t, fsm.Application{Context: "/", Hosts: []string{"shop.example", "www.shop.example"}})
		w.checkOutcomes(t, map[string]string{"shop.example/": want, "other.example/": "w1"})
	}
}

func TestDeclarationMakesAMachineNameASite(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost,shop2", 100, "/")
	w.start(t, 2, "localhost", 100, "/")
	w.setApplications(t, fsm.Application{Context: "/", Hosts: []string{"shop2"}})
	if id := w.contextOf("w1", "/").ID(); id.Host != "shop2" {
		t.Errorf("the identity is %s", id)
	}
	w.apply(t, leaveCommand("w1"))
	w.checkOutcomes(t, map[string]string{"shop2/": "404"})
}

func TestFallbackBalancers(t *testing.T) {
	const found, none = "map[/shop:staging]", "map[]"
	staging := fsm.Rule{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"}
	for name, c := range map[string]struct {
		command fsm.Command
		want    string
	}{
		"undeployed":       {appCommand(fsm.OpRemove, "w1", "localhost", "/shop"), found},
		"stopped":          {appCommand(fsm.OpStop, "w1", "localhost", "/shop"), found},
		"expired":          {fsm.Command{Op: fsm.OpExpire, Route: "w1"}, found},
		"down":             {statusCommand("w1", -1), none},
		"staging has left": {leaveCommand("w2"), none},
	} {
		w := newFixture()
		check := func(when, want string) {
			if got := fmt.Sprint(w.table.FallbackBalancers()); got != want {
				t.Errorf("%s, %s: got %s, want %s", name, when, got, want)
			}
		}
		w.changeSettings(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{staging} })
		config := nodeConfig(9000)
		config.Balancer = "staging"
		w.apply(t, fsm.Command{Op: fsm.OpConfig, Route: "w2", Config: config}, appCommand(fsm.OpEnable, "w2", "localhost", "/shop"), statusCommand("w2", 100))
		check("while only staging has had it", none)
		w.start(t, 1, "localhost", 100, "/shop")
		w.apply(t, c.command)
		check("afterwards", c.want)
		w.changeSettings(t, func(s *fsm.Settings) {
			s.Rules = []fsm.Rule{staging, {PathPrefix: "/shop", Action: "route", Balancer: "staging"}}
		})
		check("with a rule for the path", none)
	}
}

func TestDeclaredHostIgnoresSitesThatItCannotReach(t *testing.T) {
	for name, c := range map[string]struct {
		isStatic bool
		want     string
	}{
		"a static worker serves only its names": {true, "w1"},
		"a registered worker serves any host":   {false, "503"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture()
			w.start(t, 1, "localhost", 100, "/")
			config := nodeConfig(9000)
			config.Fixed = c.isStatic
			for _, command := range []fsm.Command{{Op: fsm.OpConfig, Route: "w2", Config: config}, appCommand(fsm.OpEnable, "w2", "git.example", "/"), statusCommand("w2", 100)} {
				command.Origin = fsm.FromOperator
				w.apply(t, command)
			}
			w.setApplications(t, fsm.Application{Context: "/", Hosts: []string{"shop.example"}})
			w.checkOutcomes(t, map[string]string{"shop.example/": c.want, "git.example/": "w2"})
		})
	}
}

func TestUnclaimedNameReachesNoOtherSite(t *testing.T) {
	w := newFixture()
	w.start(t, 3, "localhost,git.example", 100, "/")
	w.start(t, 2, "localhost", 100, "/shop")
	w.start(t, 1, "localhost,shop.example,*.shop.example", -1, "/shop")
	w.setApplications(t, fsm.Application{Context: "/shop", Hosts: []string{"old.example", "www.git.example"}})
	w.checkOutcomes(t, map[string]string{"shop.example/shop/": "w2", "shop.example/login": "404", "eu.shop.example/login": "404",
		"other.example/login": "w3", "old.example/shop/": "w2", "www.git.example/": "w3"})
}
