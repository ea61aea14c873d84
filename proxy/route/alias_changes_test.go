package route

import (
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
	if steps := w.explainedSteps(hostRequest(visitor)); !strings.Contains(steps, "is not listed until") {
		t.Errorf("before the first session: %s", steps)
	}

	w.apply(t, statusCommand("w1", 100))
	w.start(t, 3, "localhost", 100, "/shop")
	w.checkOutcomes(t, map[string]string{visitor: "w1", session: "w2", "shop.example/shop/;jsessionid=A.w3": "w1"})
	if steps := w.explainedSteps(hostRequest(session)); !strings.Contains(steps, "the session stays on its worker") {
		t.Errorf("after the first session: %s", steps)
	}

	w.apply(t, leaveCommand("w1"), leaveCommand("w3"))
	w.start(t, 1, "localhost", -1, "/shop")
	w.checkOutcomes(t, map[string]string{visitor: "404", session: "404"})
	w.apply(t, fsm.ForgetHosts("shop.example"))
	w.checkOutcomes(t, map[string]string{visitor: "w2", session: "w2"})
}

func TestSessionStaysOnlyOnAnOlderWorkerThatListsNoName(t *testing.T) {
	rules := func(list ...fsm.Rule) func(*fsm.Settings) { return func(s *fsm.Settings) { s.Rules = list } }
	office := []string{"10.0.0.0/8"}
	for name, c := range map[string]struct {
		change func(*fsm.Settings)
		want   string
	}{
		"no settings":                    {rules(), "w2"},
		"use_alias":                      {func(s *fsm.Settings) { s.UseAlias = "true" }, "w1"},
		"a rule for all hosts":           {rules(fsm.Rule{PathPrefix: "/admin", Action: "reject"}), "w2"},
		"a route without a restriction":  {rules(fsm.Rule{Hosts: []string{"other.example"}, Action: "route", Balancer: "other"}), "w2"},
		"a rule for other hosts":         {rules(fsm.Rule{Hosts: []string{"intranet"}, AllowClients: office}), "w1"},
		"a rule for the remaining hosts": {rules(fsm.Rule{Hosts: []string{"sso.example"}, Action: "route"}, fsm.Rule{Action: "reject"}), "w1"},
		"a rule for unlisted hosts":      {rules(fsm.Rule{Hosts: []string{"sso.example"}, Compress: new(true)}, fsm.Rule{Hosts: []string{"*"}, AllowClients: office}), "w1"},
		"a condition on the host":        {rules(fsm.Rule{When: when(fsm.Condition{Field: "host", Equals: "intranet"}), Action: "reject"}), "w1"},
		"a condition on the header":      {rules(fsm.Rule{When: when(fsm.Condition{Header: "host", Equals: "intranet"}), Action: "reject"}), "w1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture()
			w.start(t, 2, "localhost", 100, "/")
			w.start(t, 3, "localhost,git.example", 100, "/")
			w.start(t, 5, "localhost", 100, "/", "/own")
			w.startIn(t, "w6", "blue", "localhost", "/")
			w.start(t, 1, "localhost,sso.example", 100, "/")
			w.start(t, 4, "localhost", 100, "/")
			w.changeSettings(t, c.change)
			w.wantReceivers(t, map[string]string{
				"sso.example/;jsessionid=A.w2":     c.want,
				"sso.example/;jsessionid=A.w3":     "w1", // it lists a name
				"sso.example/;jsessionid=A.w4":     "w1", // it is newer
				"sso.example/own/;jsessionid=A.w5": "w1", // another context
				"sso.example/;jsessionid=A.w6":     "w1", // another balancer
			})
		})
	}
}

// wantReceivers checks the worker, or else the status, that a request for each URL gets.
func (w *fixture) wantReceivers(t *testing.T, byURL map[string]string) {
	t.Helper()
	for url, want := range byURL {
		f := hostRequest(url)
		d := Decide(w.table, f)
		if got := formatDecision(w.table, &d, f); !strings.HasPrefix(got, want+" ") {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestNameOfAStartingWorkerReachesNoOtherSite(t *testing.T) {
	w := newFixture()
	w.start(t, 3, "localhost,git.example", 100, "/")
	w.start(t, 2, "localhost", 100, "/shop")
	w.start(t, 1, "localhost,shop.example,*.shop.example", -1, "/shop", "/new")
	w.checkOutcomes(t, map[string]string{"shop.example/shop/": "w2", "shop.example/new": "503", "shop.example/login": "404", "eu.shop.example/login": "404"})
}
