package route

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestMoveSharesRequestsUnlessARuleReservesTheDestination(t *testing.T) {
	w := newFixture()
	w.apply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	w.joinBalancer(t, "waiting", "prod", "localhost", "/")
	w.joinBalancer(t, "moved", "shop", "localhost", "/")
	roll := fsm.Roll{Path: "/", Run: 1, Balancer: "prod", ToBalancer: "shop", Workers: []fsm.RollWorker{{Route: "moved", Port: 9001}}}
	w.apply(t, roll.StartCommand(0))
	reachesMovedWorker := func() bool {
		for range 20 {
			d := Decide(w.table, urlRequest("localhost/"))
			if d.Node.Route == "moved" {
				return true
			}
			d.Begin()
		}
		return false
	}
	if !reachesMovedWorker() {
		t.Error("the moved worker receives no requests")
	}
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Clients: []string{"192.0.2.0/24"}, Action: "route", Balancer: "shop"}}
	})
	if reachesMovedWorker() {
		t.Error("the moved worker receives requests that the rule does not match")
	}
}

func TestMoveAffectsOnlyItsBalancersAndApplication(t *testing.T) {
	w := newFixture()
	w.apply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	w.joinBalancer(t, "waiting", "prod", "localhost", "/", "/other")
	w.joinBalancer(t, "moved", "shop", "localhost", "/")
	w.joinBalancer(t, "resident", "shop", "localhost", "/other")
	w.joinBalancer(t, "bystander", "staging", "localhost", "/")
	roll := fsm.Roll{Path: "/", Run: 1, Balancer: "prod", ToBalancer: "shop", Workers: []fsm.RollWorker{{Route: "moved", Port: 9001}}}
	w.apply(t, roll.StartCommand(0))
	for _, c := range []struct{ url, session, partner string }{
		{"localhost/", "waiting", "shop"},
		{"localhost/", "moved", "prod"},
		{"localhost/", "bystander", ""},
		{"localhost/other", "waiting", ""},
	} {
		steps := w.explainedSteps(urlRequest(c.url, "JSESSIONID=1."+c.session))
		_, rest, _ := strings.Cut(steps, "it shares its requests with ")
		if partner, _, _ := strings.Cut(rest, ","); partner != c.partner {
			t.Errorf("%+v: the steps are\n%s", c, steps)
		}
	}
}
