package rules

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestBalancerThatARuleNamesIsHiddenFromOtherRequests(t *testing.T) {
	registered := func(c fsm.Condition) fsm.Rule {
		c.Field = "registered_balancer"
		return fsm.Rule{Action: "route", When: when(c)}
	}
	set := Compile(&fsm.Settings{DefaultBalancer: "Main", Rules: []fsm.Rule{
		registered(fsm.Condition{}),
		registered(fsm.Condition{Equals: "api"}),
		{Action: "route", Balancer: "Beta", Clients: []string{"10.0.0.0/8"}},
		{Action: "route", Balancer: "beta", When: when(fsm.Condition{Cookie: "beta"})},
		{Action: "route", Balancer: "main", Clients: []string{"10.0.0.0/8"}},
		{Action: "route", Balancer: "api", PathPrefix: "/api"},
		{Action: "route", Balancer: "staging", Hosts: []string{"staging.example"}},
	}}, nil)
	for name, c := range map[string]struct {
		route *Rule
		want  []string
	}{
		"no route":                       {nil, []string{"beta", "api", "staging"}},
		"all registered applications":    {&set.List[0], []string{"beta"}},
		"the applications of a balancer": {&set.List[1], []string{"beta", "staging"}},
	} {
		hidden := slices.DeleteFunc([]string{"main", "unnamed", "beta", "api", "staging"}, func(b string) bool { return !set.Balancers.Hides(b, c.route) })
		if !slices.Equal(hidden, c.want) {
			t.Errorf("%s: got %v, want %v", name, hidden, c.want)
		}
	}
}

func TestRulePublishesItsBalancerUnderTheHostsThatItLists(t *testing.T) {
	set := Compile(&fsm.Settings{DefaultBalancer: "main", Rules: []fsm.Rule{
		{Action: "route", Balancer: "staging", Hosts: []string{"staging.example", "*.preview.example", "test-?.example", "*"}},
		{Action: "route", Balancer: "main", Hosts: []string{"shop.example"}},
		{Action: "route", Balancer: "api", PathPrefix: "/api"},
		{Hosts: []string{"a.preview.example"}, Compress: new(true)},
	}}, nil)
	for _, c := range []struct {
		balancer, host string
		want           bool
	}{
		{"staging", "staging.example", true},
		{"staging", "a.preview.example", false},
		{"staging", "test-1.example", false},
		{"", "staging.example", true},
		{"staging", "other.example", false},
		{"api", "staging.example", false},
		{"main", "shop.example", false},
		{"", "shop.example", false},
	} {
		if got := set.PublishesHost(c.balancer, c.host); got != c.want {
			t.Errorf("%q under %s: got %t", c.balancer, c.host, got)
		}
	}
}
