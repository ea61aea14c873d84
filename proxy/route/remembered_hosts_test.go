package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func leaveCommand(route fsm.JVMRoute) fsm.Command {
	return fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: route, Whole: true}
}

func checkNotForwarded(t *testing.T, table *Table, url string) {
	t.Helper()
	if d := Decide(table, hostRequest(url)); d.Node != nil {
		t.Errorf("%s reaches %s", url, d.Node.Route)
	}
}

func TestHostOfStoppedSiteReachesNoOtherSite(t *testing.T) {
	const aliases = "SSO.example:443,*.sso.example,bücher.example"
	for how, c := range map[string]struct {
		command fsm.Command
		status  string
	}{
		"stopped":    {leaveCommand("w1"), "404"},
		"undeployed": {appCommand(fsm.OpRemove, "w1", aliases, "/login"), "404"},
		"removed":    {fsm.Command{Op: fsm.OpDrop, Route: "w1"}, "404"},
		"expired":    {fsm.Command{Op: fsm.OpExpire, Route: "w1"}, "503"},
	} {
		for _, other := range []string{"git.example", "localhost", "*.example"} {
			t.Run(how+" beside "+other, func(t *testing.T) {
				w := newFixture()
				w.start(t, 1, aliases, 100, "/login")
				w.start(t, 2, other, 100, "/")
				w.apply(t, c.command)
				w.checkOutcomes(t, map[string]string{"sso.example/login": c.status, "sso.example/": "404", "eu.sso.example/": "404",
					"sso.example./": "404", "sso.example../": "404",
					"xn--bcher-kva.example/": "404"})
				w.checkOutcomes(t, map[string]string{"git.example/": "w2"})
				w.start(t, 3, aliases, 100, "/login")
				w.checkOutcomes(t, map[string]string{"sso.example/login": "w3"})
				if vacant, _ := w.table.HostUsage(); vacant != 0 {
					t.Errorf("%d names count as vacant after the return", vacant)
				}
			})
		}
	}
}

func TestOperatorCanOpenRememberedHost(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a,b", 100, "/")
	w.start(t, 2, "localhost", 100, "/")
	w.start(t, 3, "*", 100, "/assets")
	w.apply(t, leaveCommand("w1"))
	if steps := fmt.Sprint(Explain(w.table, hostRequest("a/")).Steps); !strings.Contains(steps, "`quorate hosts forget a`") {
		t.Errorf("explanation: %s", steps)
	}
	w.apply(t, fsm.ForgetHosts("a"))
	w.checkOutcomes(t, map[string]string{"a/": "w2", "b/": "404", "b/assets": "w3"})
	w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	w.checkOutcomes(t, map[string]string{"b/": "w2"})
}

func TestOnlyStockAliasesAreNotRemembered(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "default-host,localhost,node1,w1.corp.example,10.0.0.1", 100, "/")
	w.start(t, 2, "localhost", 100, "/")
	w.apply(t, leaveCommand("w1"))
	w.checkOutcomes(t, map[string]string{"default-host/": "w2", "localhost/": "w2", "node1/": "404", "w1.corp.example/": "404", "10.0.0.1/": "404"})
}

func TestMinWorkersProtectsHostThatWasNeverRegistered(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/", "/login")
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/", Hosts: []string{"sso.example"}, MinWorkers: 1}}
	})
	w.checkOutcomes(t, map[string]string{"sso.example/": "503", "sso.example/login": "503", "unclaimed/": "w1"})
	w.start(t, 2, "*.example", 100, "/")
	w.checkOutcomes(t, map[string]string{"sso.example/": "w2"})
}

func TestMinWorkersProtectsEveryPathOfItsHosts(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	w.start(t, 2, "*", 100, "/assets")
	w.start(t, 4, "git.example", 100, "/")
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{
			{Context: "/login", Hosts: []string{"sso.example", "*.login.example", "git.example"}, MinWorkers: 1},
			{Context: "/shop", MinWorkers: 1},
		}
	})
	w.checkOutcomes(t, map[string]string{"sso.example/login": "503", "sso.example/": "503", "sso.example/other": "503", "eu.login.example/": "503",
		"sso.example/assets": "w2", "git.example/": "w4", "login.example/": "w1", "unclaimed/": "w1"})
	w.start(t, 3, "sso.example", 100, "/login")
	w.checkOutcomes(t, map[string]string{"sso.example/login": "w3", "sso.example/": "404"})
	w.apply(t, leaveCommand("w4"))
	w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	w.checkOutcomes(t, map[string]string{"eu.login.example/": "w1"})
}

func TestRuleCanSendProtectedHostToAnotherBalancer(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/login", Hosts: []string{"sso.example"}, Balancer: "login", MinWorkers: 1}}
		s.Rules = []fsm.Rule{{PathPrefix: "/static", Action: "route", Balancer: w.state.Node("w1").Config.Balancer}}
	})
	if d := Decide(w.table, hostRequest("sso.example/static")); d.Node == nil {
		t.Errorf("the rule's path gets status %d, want w1", d.Status)
	}
	checkNotForwarded(t, w.table, "sso.example/other")
}

func TestHostIsRememberedWithoutLeader(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a", 100, "/")
	w.start(t, 2, "localhost", 100, "/")
	var u Updater
	w.table, _ = u.Override(w.table, appCommand(fsm.OpEnable, "w1", "a,uncommitted", "/"))
	w.table, _ = u.Override(w.table, leaveCommand("w1"))
	checkNotForwarded(t, w.table, "a/")
	checkNotForwarded(t, w.table, "uncommitted/")
	w.apply(t, leaveCommand("w1"))
	w.checkOutcomes(t, map[string]string{"a/": "404", "uncommitted/": "w2"})
}

func TestRememberedHostsAreListedInOrder(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "d.example,b.example", 100, "/")
	w.start(t, 2, "c.example,e.example,a.example", 100, "/")
	w.apply(t, fsm.Command{Op: fsm.OpDrop, Route: "w1"})
	want := []RememberedHost{{"a.example", true}, {"b.example", false}, {"c.example", true}, {"d.example", false}, {"e.example", true}}
	if got := w.table.RememberedHosts(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if vacant, full := w.table.HostUsage(); vacant != 2 || full {
		t.Errorf("%d are vacant, full: %t", vacant, full)
	}
}
