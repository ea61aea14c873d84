package server

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
)

func TestRoutingChangesOfAllReplicasAreSummed(t *testing.T) {
	name := func(host string) route.Change { return route.Change{Host: host, Path: "/", Effect: "names"} }
	rule := func(path string) route.Change { return route.Change{Path: path, Effect: "rule", ByRule: true} }
	affected := func(change route.Change, requests int) proxy.AffectedRequests {
		return proxy.AffectedRequests{Change: change, Requests: requests}
	}
	got := mergeRoutingChanges([]affectedRequests{
		{time.Hour, []proxy.AffectedRequests{affected(name("a"), 1), affected(rule("/x"), 2)}},
		{time.Minute, []proxy.AffectedRequests{affected(name("a"), 1), affected(name("b"), 9), affected(rule("/y"), 3)}},
		{2 * time.Hour, nil},
	}, []route.Change{name(""), {Path: "/crm", Effect: "balancer"}})
	want := &admin.RoutingChanges{ObservedSeconds: 60, List: []admin.RoutingChange{
		{Host: "b", Path: "/", Effect: "names", Requests: 9},
		{Path: "/x", Effect: "rule", Requests: 5},
		{Host: "a", Path: "/", Effect: "names", Requests: 2},
		{Path: "/crm", Effect: "balancer"},
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestManyHostNamesDoNotDisplaceThePossibleChanges(t *testing.T) {
	var report affectedRequests
	for i := range maxRoutingChanges + 3 {
		report.Requests = append(report.Requests, proxy.AffectedRequests{Change: route.Change{Host: fmt.Sprint(i)}, Requests: 1})
	}
	got := mergeRoutingChanges([]affectedRequests{report}, []route.Change{{Effect: "rule"}})
	if len(got.List) != maxRoutingChanges+1 || got.List[maxRoutingChanges].Effect != "rule" || got.Omitted != 3 {
		t.Errorf("got %+v", got)
	}
}

func TestOpenRulesAreListedWithoutRefusingTheFinalization(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{Action: "route"}, {PathPrefix: "/manager", Action: "reject"}}
	state := statetest.MustApply(t, fsm.New(), fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: 9},
		fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
	got := mergeRoutingChanges(nil, openRuleChanges(state))
	if len(got.List) != 1 || got.List[0].Path != "/manager" || !strings.Contains(got.List[0].Effect, "shared.rules[1].action never takes effect") {
		t.Errorf("got %+v", got.List)
	}
	if err := got.Refusal(); err != nil {
		t.Error(err)
	}
}
