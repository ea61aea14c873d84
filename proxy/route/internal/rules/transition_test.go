package rules

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestBalancerIsReservedUnlessItIsMeantForEveryone(t *testing.T) {
	office := []string{"10.0.0.0/8"}
	set := Compile(&fsm.Settings{DefaultBalancer: "Main", Rules: []fsm.Rule{
		{Balancer: "Beta", Clients: office},
		{Balancer: "beta", When: when(fsm.Condition{Cookie: "beta"})},
		{Balancer: "beta", Hosts: []string{"beta.example"}},
		{Balancer: "main", Clients: office},
		{Balancer: "api", Clients: office},
		{Balancer: "api", PathPrefix: "/api"},
		{Action: "reject", Clients: office},
	}}, nil)
	if got := set.ReservingRules("beta"); got != nil {
		t.Errorf("after the transition: got %v", got)
	}
	set.InTransition = true
	for balancer, want := range map[string][]*Rule{"beta": {&set.List[0], &set.List[1]}, "main": nil, "api": nil, "other": nil} {
		if got := set.ReservingRules(balancer); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", balancer, got, want)
		}
	}
}

func TestCoversComparesOnlyTheHostAndThePath(t *testing.T) {
	for _, c := range []struct {
		rule fsm.Rule
		want bool
	}{
		{fsm.Rule{Methods: []string{"POST"}}, true},
		{fsm.Rule{PathPrefix: "/shop"}, true},
		{fsm.Rule{PathPrefix: "/sho"}, false},
		{fsm.Rule{Path: "/shop/cart"}, true},
		{fsm.Rule{Path: "/shop"}, false},
		{fsm.Rule{PathRegex: "cart$"}, true},
		{fsm.Rule{PathRegex: "shop$"}, false},
		{fsm.Rule{Hosts: []string{"a.example"}}, true},
		{fsm.Rule{Hosts: []string{"a.*"}}, true},
		{fsm.Rule{Hosts: []string{"b.example", "*"}}, true},
		{fsm.Rule{Hosts: []string{"b.example", "b.*"}}, false},
	} {
		r := newRule(0, c.rule)
		if got := r.Covers("a.example", "/shop/cart"); got != c.want {
			t.Errorf("%s: got %t", r.describeMatchers(fsm.OrdinaryValues), got)
		}
	}
}
