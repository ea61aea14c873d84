package whatif

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

// Warnings report restrictions that another host name bypasses, and balancers without workers.
func TestRuleWarningsDependOnWorkers(t *testing.T) {
	s := statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpConfig, Route: "app-1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}},
		fsm.Command{Op: fsm.OpEnable, Route: "app-1", Aliases: []string{"admin.example", "www.example"}, Contexts: []fsm.Path{"/manager"}})
	next := *s.Settings()
	next.Rules = []fsm.Rule{
		{Hosts: []string{"admin.example"}, PathPrefix: "/manager", AllowClients: []string{"10.0.0.0/8"}},
		{Hosts: []string{"*"}, Action: "reject"},
		{Hosts: []string{"www.example"}, PathPrefix: "/a", Action: "route", Balancer: "Nix"},
		{PathPrefix: "/b", Action: "route", Balancer: "nix"},
		{Hosts: []string{"www.example"}, Action: "route"},
	}
	want := []string{
		"shared.rules[0].allow_clients restricts /manager for admin.example, but the path is still reachable through www.example. " +
			`Restrict that name too, or redirect it. To leave it open on purpose, append the rule {hosts: ["www.example"], path_prefix: "/manager", allow_clients: [all]}`,
		"shared.rules[2].balancer: Nix: no worker belongs to this balancer, so clients receive 404",
	}
	change := fsm.Command{Op: fsm.OpSettings, Settings: &next}
	if got := warningsAfter(s, []fsm.Command{change}); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	worker := fsm.Command{Op: fsm.OpConfig, Route: "x", Config: &fsm.NodeConfig{Fixed: true, Balancer: "nix", Type: "http", Host: "10.0.0.2", Port: 80}}
	if got := warningsAfter(s, []fsm.Command{change, worker}); !slices.Equal(got, want[:1]) {
		t.Errorf("with the balancer: %q, want %q", got, want[:1])
	}
}

func TestApplicationsWithoutWorkersAreReported(t *testing.T) {
	empty := statetest.Newest(t)
	next := *empty.Settings()
	next.Applications = []fsm.Application{
		{Context: "/shop"},
		{Context: "/shop", Hosts: []string{"*.example"}},
		{Context: "/shpo"},
		{Context: "/shop", Hosts: []string{"other.test"}},
		{Context: "/shop", Balancer: "other"},
		{Context: "/shop/cart"},
	}
	change := []fsm.Command{{Op: fsm.OpSettings, Settings: &next}}
	if got := warningsAfter(empty, change); len(got) > 0 {
		t.Errorf("without workers: %q", got)
	}
	s := statetest.MustApply(t, empty,
		fsm.Command{Op: fsm.OpConfig, Route: "app-1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}},
		fsm.Command{Op: fsm.OpEnable, Route: "app-1", Aliases: []string{"www.example"}, Contexts: []fsm.Path{"/shop"}})
	want := []string{
		"shared.applications[2]: /shpo: no worker has registered this context path; see `quorate contexts`",
		"shared.applications[3]: /shop: no worker of this context path matches the item's hosts and balancer; see `quorate contexts`",
		"shared.applications[4]: /shop: no worker of this context path matches the item's hosts and balancer; see `quorate contexts`",
		"shared.applications: no worker matches 1 more item",
	}
	if got := warningsAfter(s, change); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestZoneWarningsNameTheWorkersThatAreLeftOut(t *testing.T) {
	register := func(route fsm.JVMRoute, host, zone string) fsm.Command {
		return fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Type: "http", Host: host, Port: 80, Zone: zone}}
	}
	s := statetest.MustApply(t, statetest.Newest(t),
		register("near", "10.1.0.1", ""), register("far", "10.2.0.1", ""), register("pod", "10.3.0.1", "dc1"), register("typo", "10.1.0.2", "cd1"))
	if got := warningsAfter(s, nil); len(got) > 0 {
		t.Errorf("without zones: %q", got)
	}
	next := *s.Settings()
	next.Zones = []fsm.Zone{{Name: "dc1", Networks: []string{"10.1.0.0/16"}}}
	got := warningsAfter(s, []fsm.Command{{Op: fsm.OpSettings, Settings: &next}})
	if len(got) != 2 || !strings.Contains(got[0], "named by typo (cd1);") || !strings.Contains(got[1], "no network contains far;") {
		t.Errorf("%q", got)
	}
}

func TestRuleThatTakesRequestsFromItsBalancerIsReported(t *testing.T) {
	s := statetest.Newest(t)
	for i, balancer := range []string{"prod", "staging"} {
		route := fsm.JVMRoute(balancer)
		s = statetest.MustApply(t, s,
			fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Balancer: balancer, Type: "http", Host: "10.0.0.1", Port: 80 + i}},
			fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop", fsm.Path("/only-" + balancer)}},
			fsm.Command{Op: fsm.OpStatus, Route: route, Load: 50})
	}
	for name, c := range map[string]struct {
		rule fsm.Rule
		want string
	}{
		"one host":       {fsm.Rule{Hosts: []string{"api.example"}, Action: "route", Balancer: "prod"}, "/only-prod now serves will receive 404"},
		"some clients":   {fsm.Rule{When: []fsm.Condition{{Cookie: "pin"}}, Action: "route", Balancer: "prod"}, "the balancer prod gets only the requests of shared.rules[0]"},
		"its own path":   {fsm.Rule{PathPrefix: "/only-staging", Action: "route", Balancer: "staging"}, ""},
		"another action": {fsm.Rule{PathPrefix: "/only-prod", Action: "reject"}, ""},
	} {
		settings := *s.Settings()
		settings.Rules = []fsm.Rule{c.rule}
		got := strings.Join(warningsAfter(s, []fsm.Command{{Op: fsm.OpSettings, Settings: &settings}}), "\n")
		if !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestApplicationThatLosesASecondHostNameIsReported(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Sites = []fsm.Site{{Hosts: []string{"www.example"}, Path: "/", Balancer: "shop"}} // takes the worker's main name
	s := statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpSettings, Settings: &settings},
		fsm.Command{Op: fsm.OpConfig, Route: "pay-1", Config: &fsm.NodeConfig{Balancer: "pay", Type: "http", Host: "10.0.0.1", Port: 80}},
		fsm.Command{Op: fsm.OpEnable, Route: "pay-1", Aliases: []string{"www.example", "10.0.0.1"}, Contexts: []fsm.Path{"/pay"}},
		fsm.Command{Op: fsm.OpStatus, Route: "pay-1", Load: 50})
	next := settings
	next.Rules = []fsm.Rule{{Hosts: []string{"staging.example"}, Action: "route", Balancer: "pay"}}
	got := warningsAfter(s, []fsm.Command{{Op: fsm.OpSettings, Settings: &next}})
	if len(got) != 1 || !strings.Contains(got[0], "www.example/pay now serves will receive 404") {
		t.Errorf("got %q", got)
	}
}

// warningsAfter returns the warnings about an operator's commands.
func warningsAfter(before *fsm.State, commands []fsm.Command) (list []string) {
	c := Change{Kind: Settings, Before: before, Commands: commands}
	for _, x := range c.findings(warns) {
		list = append(list, x.Detail)
	}
	return list
}
