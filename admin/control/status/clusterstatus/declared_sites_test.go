package clusterstatus

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// withBillingSite declares /billing of two hosts, and makes further changes to the settings.
func (s scenario) withBillingSite(changes ...func(*fsm.Settings)) scenario {
	return s.settings(func(x *fsm.Settings) {
		x.Sites = []fsm.Site{{Hosts: []string{"www.a.example", "a.example"}, Path: "/billing", Balancer: "billing"}}
		for _, change := range changes {
			change(x)
		}
	})
}

var (
	billingWorker      = scenario{}.worker("b1", "billing", "localhost", "/", "/billing")
	billingAndImpostor = billingWorker.worker("x1", "other", "www.a.example,a.example", "/billing")
)

func TestProblemsOfADeclaredSite(t *testing.T) {
	needsTwo := func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/billing", Hosts: []string{"a.example"}, MinWorkers: 2}}
	}
	serveWithoutSite := func(s *fsm.Settings) { s.ServeWithoutSite = true }
	forTesters := func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/billing/test", Action: "route", Balancer: "billing"}}
	}
	maintenance := fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Alias: "a.example", Context: "/billing"}
	const vacant = "no_usable_worker: www.a.example/billing (no worker of the balancer billing has an application for this site)"
	const tooFew = "few_workers: too few workers for a.example/billing (1 available, min_workers is 2)"
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"served":                      {billingWorker.withBillingSite(), ""},
		"adopted with an alias":       {scenario{}.worker("b1", "billing", "a.example", "/billing").withBillingSite(), ""},
		"selected by a rule":          {billingAndImpostor.withBillingSite(forTesters), ""},
		"an impostor is down":         {billingAndImpostor.withBillingSite().down("x1"), ""},
		"in maintenance":              {billingWorker.withBillingSite(needsTwo).then(maintenance), ""},
		"no worker":                   {scenario{}.withBillingSite(), vacant},
		"only a welcome page":         {scenario{}.worker("b1", "billing", "localhost", "/").withBillingSite(), vacant},
		"only an impostor is up":      {billingAndImpostor.withBillingSite().down("b1"), "no_usable_worker: www.a.example/billing: b1 down"},
		"min_workers":                 {billingAndImpostor.withBillingSite(needsTwo), tooFew},
		"min_workers without aliases": {billingAndImpostor.withBillingSite(needsTwo, ignoreAliases, serveWithoutSite), tooFew},
	} {
		t.Run(name, func(t *testing.T) {
			wantEqual(t, "problems", summarize(analyze(inputOf(c.state(t))).detect(pastDetectors)), c.want)
		})
	}
}

func TestOnlyItsBalancerReplacesTheWorkerOfASite(t *testing.T) {
	for _, s := range []scenario{billingAndImpostor.withBillingSite(), billingAndImpostor.withBillingSite(ignoreAliases)} {
		in := inputOf(s.state(t))
		for worker, want := range map[fsm.JVMRoute]string{"b1": "[www.a.example/billing]", "x1": "[]"} {
			wantEqual(t, string(worker), fmt.Sprint(in.Impact(in.State, s.operator(fsm.OpDrop, worker, "").state(t))), want)
		}
	}
}

func TestListsShowTheDeclaredSite(t *testing.T) {
	in := inputOf(billingAndImpostor.withBillingSite().state(t))
	list := stateview.WorkersOf(in.Table, 1, in.Now)
	own, impostor := list.Workers[0], list.Workers[1]
	wantEqual(t, "own", fmt.Sprint(own.Contexts[0].Displaced, own.Unrouted), "false [{/ [localhost] no site of the balancer billing routes to it}]")
	wantEqual(t, "impostor", fmt.Sprint(impostor.Contexts[0].Displaced, impostor.Unrouted),
		"true [{/billing [www.a.example a.example] shared.sites gives these requests to the balancer billing}]")
	sites := []api.HostSite{{Path: "/billing", Balancer: "billing", Workers: 1}}
	wantEqual(t, "hosts", stateview.HostsOf(in.Table).Hosts,
		[]api.Host{{Name: "a.example", Registered: true}, {Name: "www.a.example", Registered: true}})
	wantEqual(t, "sites", stateview.HostsOf(in.Table).Sites, map[string][]api.HostSite{"a.example": sites, "www.a.example": sites})
}

func TestRuleOfASiteIsBypassedOnlyThroughItsBalancer(t *testing.T) {
	for balancer, want := range map[string]int{"billing": 1, "other": 0} {
		s := billingAndImpostor.withBillingSite(func(s *fsm.Settings) {
			s.Rules = []fsm.Rule{{Hosts: s.Sites[0].Hosts, PathPrefix: "/billing", Action: "reject", Status: 403}}
			s.Sites = append(s.Sites, fsm.Site{Hosts: []string{"b.example"}, Path: "/", Balancer: balancer})
		})
		wantEqual(t, balancer, len(route.NewBypassSearch(proxy.TableOf(s.state(t))).All()), want)
	}
}

func TestDrainOfASiteCoversOnlyTheWorkersThatServeIt(t *testing.T) {
	enclosing := billingWorker.settings(func(x *fsm.Settings) {
		x.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/billing/en", Balancer: "billing"}}
	})
	for _, c := range []struct {
		scenario
		selector, want string
	}{
		{billingAndImpostor.withBillingSite(), "www.a.example/billing", "[b1]"},
		{enclosing, "a.example/billing/en", "[b1]"},
		{enclosing, "/billing/en", "[b1]"},
		{enclosing, "b.example/billing/en", "[]"},
		{enclosing, "/billing/de", "[]"},
	} {
		if got := fmt.Sprint(DrainedWorkers(c.state(t), "", appid.Parse(c.selector))); got != c.want {
			t.Errorf("%s: got %s, want %s", c.selector, got, c.want)
		}
	}
}
