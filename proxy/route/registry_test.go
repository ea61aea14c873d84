package route

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

var (
	isRegistered = fsm.Condition{Field: "registered_balancer"}
	otherwise302 = fsm.Rule{Action: "redirect", Status: 302, To: "/app/"}
)

func TestRegisteredApplicationKeepsItsPaths(t *testing.T) {
	hold := fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Route: "app"}
	for name, c := range map[string]struct {
		command fsm.Command
		want    string
	}{
		"enabled":  {statusCommand("app", 100), "app"},
		"disabled": {appCommand(fsm.OpDisable, "app", "localhost", "/app"), "503"},
		"stopped":  {appCommand(fsm.OpStop, "app", "localhost", "/app"), "503"},
		"held":     {hold, "503"},
		"failed":   {statusCommand("app", -1), "503"},
		"expired":  {fsm.Command{Op: fsm.OpExpire, Route: "app"}, "503"},
	} {
		w := newFixture()
		redirect := otherwise302
		redirect.When = when(fsm.Condition{Field: "registered_balancer", Not: true})
		w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{redirect} })
		w.join(t, "app", "production")
		w.apply(t, c.command)
		if own, other := w.outcome("/app/x"), w.outcome("/apple"); own != c.want || other != "302" {
			t.Errorf("%s: got %s and %s, want %s and 302", name, own, other, c.want)
		}
	}
}

func TestRouteToRegisteredApplicationsSkipsStaticWorkers(t *testing.T) {
	w := staticFixture(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/wiki", Action: "route", Balancer: "wiki"}, {When: when(isRegistered), Action: "route"}, otherwise302}
	}, "static wiki /,/app,/app/deep")
	w.join(t, "app", "production")
	for path, want := range map[string]string{"/wiki": "static", "/": "302", "/app": "app", "/app/deep": "app"} {
		if got := w.outcome(path); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	f, m := pathRequest("/app"), new(Matched)
	allocations := testing.AllocsPerRun(10, func() {
		m.Reset()
		w.table.Match(f, m)
	})
	if allocations != 0 {
		t.Errorf("the condition takes %v allocations", allocations)
	}
}

func TestConditionOnTheBalancerOfTheLongestContext(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		inShop := fsm.Condition{Field: "registered_balancer", Equals: "shop"}
		s.Rules = []fsm.Rule{{When: when(inShop), Action: "route", Balancer: "shop"}, otherwise302}
	})
	w.join(t, "intranet", "intranet")
	w.apply(t, appCommand(fsm.OpEnable, "intranet", "localhost", "/app/staff"))
	if list := w.table.Unserved(func(Deployment) bool { return true }); len(list) > 0 {
		t.Errorf("reported as unavailable: %+v", list)
	}
	w.join(t, "shop", "shop")
	if shared, longer := w.outcome("/app"), w.outcome("/app/staff"); shared != "shop" || longer != "302" {
		t.Errorf("got %s and %s, want shop and 302", shared, longer)
	}
	steps := fmt.Sprint(Explain(w.table, pathRequest("/app/staff")).Steps)
	if !strings.Contains(steps, "but no registered application of balancer shop has the path") {
		t.Errorf("the steps are %s", steps)
	}
	if list := w.table.Unserved(func(Deployment) bool { return false }); len(list) != 1 || list[0].Path != "/app" {
		t.Errorf("without available workers: %+v", list)
	}
}
