package stateview

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
)

// withSites returns a state in which prod has a.example and *.w.example, and api has a.example/api.
func withSites(t *testing.T, rules ...fsm.Rule) *fsm.State {
	t.Helper()
	settings := fsm.DefaultSettings()
	settings.Rules = rules
	settings.Sites = []fsm.Site{
		{Hosts: []string{"a.example", "*.w.example"}, Path: "/", Balancer: "prod"},
		{Hosts: []string{"a.example"}, Path: "/api", Balancer: "api"},
	}
	return statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
}

// withWorkerIn registers the worker w1 in a balancer, with one more context.
func withWorkerIn(t *testing.T, s *fsm.State, balancer string, path fsm.Path, aliases ...string) *fsm.State {
	t.Helper()
	if s.Node("w1") == nil {
		config := fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80, Balancer: balancer}
		s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &config})
	}
	return statetest.MustApply(t, s, fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: aliases, Contexts: []fsm.Path{path}})
}

func TestSiteTakesRequestsUnlessARuleSelectsTheBalancer(t *testing.T) {
	rule := func(balancer string, hosts ...string) []fsm.Rule {
		return []fsm.Rule{{Hosts: hosts, PathPrefix: "/x", Action: "route", Balancer: balancer}}
	}
	for name, c := range map[string]struct {
		balancer, host string
		rules          []fsm.Rule
		isTaken        bool
	}{
		"another's site":              {"stage", "a.example", nil, true},
		"its own site":                {"prod", "a.example", nil, false},
		"no site":                     {"stage", "b.example", nil, false},
		"a rule for all hosts":        {"stage", "a.example", rule("stage"), false},
		"a rule for the host":         {"stage", "A.example", rule("stage", "a.example"), false},
		"a rule for another host":     {"stage", "a.example", rule("stage", "b.example"), true},
		"a rule for another balancer": {"stage", "a.example", rule("test"), true},
	} {
		wantEqual(t, name, SiteThatTakes(withSites(t, c.rules...), c.balancer, c.host, "/shop") != nil, c.isTaken)
	}
}

func TestWorkerIsDisplacedOnlyIfSitesTakeAllSelectedRequests(t *testing.T) {
	taken := withWorkerIn(t, withSites(t), "stage", "/shop", "a.example")
	twoNames := withWorkerIn(t, withSites(t), "stage", "/shop", "a.example", "b.example")
	twoContexts := withWorkerIn(t, taken, "stage", "/wiki", "b.example")
	for name, c := range map[string]struct {
		state       *fsm.State
		selector    string
		isDisplaced bool
	}{
		"its only name":     {taken, "", true},
		"an absent context": {taken, "/wiki", false},
		"a free name":       {twoNames, "/shop", false},
		"the taken name":    {twoNames, "a.example/shop", true},
		"the free name":     {twoNames, "b.example/shop", false},
		"a free context":    {twoContexts, "", false},
		"the taken context": {twoContexts, "/shop", true},
		"no site name":      {withWorkerIn(t, withSites(t), "stage", "/shop", "localhost"), "", false},
		"a site of its own": {withWorkerIn(t, withSites(t), "api", "/", "a.example"), "", false},
		"no declared site":  {withWorkerIn(t, statetest.Newest(t), "stage", "/shop", "a.example"), "", false},
		"an unknown worker": {withSites(t), "", false},
	} {
		want := ""
		if c.isDisplaced {
			want = "is in the balancer stage, but shared.sites gives its requests to another; see `quorate contexts`"
		}
		wantEqual(t, name, WhyDisplaced(c.state, "w1", appid.Parse(c.selector)), want)
	}
}

func TestDisplacedContextDoesNotCountTowardsMinWorkers(t *testing.T) {
	taken, both := []string{"a.example"}, []string{"a.example", "b.example"}
	for name, c := range map[string]struct {
		balancer string
		item     fsm.Application
		aliases  []string
		counts   bool
	}{
		"a taken name":                  {"stage", fsm.Application{}, taken, false},
		"a free name":                   {"stage", fsm.Application{}, both, true},
		"an item for a site's balancer": {"prod", fsm.Application{Balancer: "prod"}, taken, true},
		"an item for the taken name":    {"stage", fsm.Application{Hosts: taken}, both, false},
		"an item for both names":        {"stage", fsm.Application{Hosts: both}, both, true},
		"without the item's free name":  {"stage", fsm.Application{Hosts: both}, []string{"a.example", "c.example"}, false},
	} {
		s := withWorkerIn(t, withSites(t), c.balancer, "/shop", c.aliases...)
		c.item.Context = "/shop"
		c.item.MinWorkers = 1
		settings := *s.Settings()
		settings.Applications = []fsm.Application{c.item}
		s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpSettings, Settings: &settings}, fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 1})
		shortages := WorkersOf(route.Compile(s, route.Options{}), 1, time.Unix(1, 0)).Shortages
		wantEqual(t, name, len(shortages) == 0, c.counts)
	}
}

func TestUnroutedContextsSayWhy(t *testing.T) {
	const given = "shared.sites gives these requests to the balancer "
	for name, c := range map[string]struct {
		balancer string
		path     fsm.Path
		aliases  []string
		want     []api.Unrouted
	}{
		"within its site": {"api", "/api", []string{"localhost"}, nil},
		"outside its site": {"api", "/shop", []string{"localhost"},
			[]api.Unrouted{{Path: "/shop", Aliases: []string{"localhost"}, Why: "no site of the balancer api routes to it"}}},
		"a free name": {"stage", "/shop", []string{"b.example"}, nil},
		"taken names": {"stage", "/api", []string{"x.w.example", "a.example", "b.example", "y.w.example"},
			[]api.Unrouted{{Path: "/api", Aliases: []string{"x.w.example", "a.example", "y.w.example"}, Why: given + "api, prod"}}},
	} {
		s := withWorkerIn(t, withSites(t), c.balancer, c.path, c.aliases...)
		w := WorkerOf(route.Compile(s, route.Options{}), s.Node("w1"), ContextsOf(s, s.Node("w1")), time.Unix(1, 0))
		wantEqual(t, name, w.Unrouted, c.want)
	}
}

func TestDeclaredHostIsRegisteredWhileItsBalancerHasAWorker(t *testing.T) {
	s := statetest.MustApply(t, withSites(t), fsm.RememberHosts("a.example", "old.example", "x.w.example"))
	table := route.Compile(withWorkerIn(t, s, "api", "/api", "localhost"), route.Options{})
	prod, ofAPI := api.HostSite{Path: "/", Balancer: "prod"}, api.HostSite{Path: "/api", Balancer: "api", Workers: 1}
	wantEqual(t, "hosts", HostsOf(table), api.Hosts{
		Hosts:      []api.Host{{Name: "*.w.example"}, {Name: "a.example", Registered: true}, {Name: "old.example"}, {Name: "x.w.example"}},
		Sites:      map[string][]api.HostSite{"a.example": {prod, ofAPI}, "*.w.example": {prod}, "x.w.example": {prod}},
		Replicated: true,
	})
	wantEqual(t, "vacant hosts", VacantHostsOf(table), []string{"old.example"})
}

func TestRollWithoutABalancerHasThatOfItsWorkers(t *testing.T) {
	s := withWorkerIn(t, blueAndGreen(t), "stage", "/shop", "localhost")
	one, two := []fsm.RollWorker{{Route: "w1"}}, []fsm.RollWorker{{Route: "w1"}, {Route: "w2"}}
	s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpConfig, Route: "w2", Config: &fsm.NodeConfig{Type: "http", Host: "w2", Port: 80, Balancer: "test"}})
	for want, r := range map[string]fsm.Roll{
		"stage": {Workers: one},
		"prod":  {Workers: one, Balancer: "prod"},
		"":      {Workers: two},
	} {
		wantEqual(t, "the balancer", RollOf(s, &r, nil).Balancer, want)
	}
}

func TestContextOfASitesBalancerCountsEvenUnderAnotherSitesName(t *testing.T) {
	s := withWorkerIn(t, withSites(t), "api", "/shop", "localhost")
	item := fsm.Application{Context: "/shop", Hosts: []string{"a.example"}, Balancer: "api"}
	wantEqual(t, "the context counts", countsFor(s, &item, s.Node("w1"), item.Hosts), true)
}
