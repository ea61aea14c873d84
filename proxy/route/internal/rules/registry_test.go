package rules

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// balancersByURL is a Registry with one balancer for each host and path.
type balancersByURL map[string]string

func (b balancersByURL) HasApplication(host, path string, test BalancerTest) bool {
	balancer, exists := b[host+path]
	return exists && test.Accepts(balancer)
}

var isRegistered = fsm.Condition{Field: ruletext.RegisteredBalancer}

func TestConditionOnTheRegisteredBalancer(t *testing.T) {
	for _, c := range []struct {
		when  fsm.Condition
		path  string
		unmet string // "" if the condition holds
	}{
		{fsm.Condition{}, "/shop", ""},
		{fsm.Condition{}, "/wiki", "a registered application has the path, but no registered application has the path"},
		{fsm.Condition{Not: true}, "/wiki", ""},
		{fsm.Condition{Not: true}, "/shop", "no registered application has the path, but a registered application has the path"},
		{fsm.Condition{Equals: "prod"}, "/shop", ""},
		{fsm.Condition{Equals: "stage"}, "/shop", "a registered application of balancer stage has the path, but no"},
		{fsm.Condition{Regex: "^p"}, "/shop", ""},
		{fsm.Condition{Regex: "^s"}, "/shop", "a registered application of a balancer that matches ^s has the path, but no"},
	} {
		c.when.Field = ruletext.RegisteredBalancer
		s := compile(fsm.Rule{Action: "reject", When: []fsm.Condition{c.when}})
		s.Registry = balancersByURL{"shop.example/shop": "prod"}
		holds := c.unmet == ""
		f, _ := requestWithHeaders(c.path)
		explanation := explain(s, f)
		if strings.Contains(explanation, "does not apply: it requires that "+c.unmet) == holds {
			t.Errorf("%+v: %s", c, explanation)
		}
		if isRejected := judge(s, f).Status != 0; isRejected != holds {
			t.Errorf("%+v: rejected = %t", c, isRejected)
		}
		if got := s.List[0].AcceptsRegistry(s.Registry, f.Host, c.path); got != holds {
			t.Errorf("%+v: AcceptsRegistry = %t", c, got)
		}
	}
}

func TestConditionsOnTheRegistryAreToldFromOthers(t *testing.T) {
	header := fsm.Condition{Header: "X", Equals: "1"}
	for _, c := range []struct {
		when                        []fsm.Condition
		testsRegistry, testsRequest bool
	}{
		{nil, false, false},
		{[]fsm.Condition{header}, false, true},
		{[]fsm.Condition{isRegistered}, true, false},
		{[]fsm.Condition{header, isRegistered}, true, true},
	} {
		r := compileRule(fsm.Rule{When: c.when})
		if r.TestsRegistry() != c.testsRegistry || r.TestsRequest() != c.testsRequest {
			t.Errorf("%+v: got %t and %t", c, r.TestsRegistry(), r.TestsRequest())
		}
		if r.AcceptsRegistry(nil, "shop.example", "/") == c.testsRegistry {
			t.Errorf("%+v: wrong result without a registry", c)
		}
	}
}

func TestActionRequiresARegisteredApplicationOnlyIfItsConditionDoes(t *testing.T) {
	isAbsent := fsm.Condition{Field: ruletext.RegisteredBalancer, Equals: "stage", Not: true}
	for name, c := range map[string]struct {
		rule fsm.Rule
		want bool
	}{
		"registered":        {fsm.Rule{Action: "route", When: []fsm.Condition{isRegistered}}, true},
		"named balancer":    {fsm.Rule{Action: "route", When: []fsm.Condition{isRegistered}, Balancer: "prod"}, false},
		"negated":           {fsm.Rule{Action: "route", When: []fsm.Condition{isAbsent}}, false},
		"another condition": {fsm.Rule{Action: "route", When: []fsm.Condition{{Field: "host"}}}, false},
		"no action":         {fsm.Rule{Trace: new(true), When: []fsm.Condition{isRegistered}}, false},
	} {
		s := compile(c.rule)
		s.Registry = balancersByURL{"shop.example/shop": "prod"}
		f, _ := requestWithHeaders("/shop")
		var m Matched
		s.Match(f, &m)
		if !m.Any() || (m.RegisteredRoute() != nil) != c.want {
			t.Errorf("%s: matches = %t, requires = %t", name, m.Any(), m.RegisteredRoute() != nil)
		}
	}
	if (*Matched)(nil).RegisteredRoute() != nil {
		t.Error("a request without rules requires a registered application")
	}
}
