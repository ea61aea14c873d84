package console

import (
	"context"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// siteWorker returns a worker that serves the host at /, with and without "www.".
func siteWorker(route, host string) api.Worker {
	return api.Worker{Route: route, Status: "up", Usable: true,
		Contexts: []api.Context{{Path: "/", Host: host, Aliases: []string{host, "www." + host}, Effective: enabled}}}
}

// startSites serves a console for the workers and a rollout of vip.blog.example/, and returns its URL.
func startSites(t *testing.T, workers ...api.Worker) string {
	status := sampleStatus()
	status.Rollouts = []api.Rollout{{Context: "/", Alias: "vip.blog.example", Application: "vip.blog.example/", Target: "green",
		State: "running", Percent: 25, Step: 1, Steps: []int{25, 100}, Old: api.RolloutVersion{Workers: []string{"vip-1"}}}}
	return startConsole(t, func(c *Config) {
		c.Status = func() api.Status { return status }
		c.Workers = func() api.Workers { return api.Workers{Workers: workers} }
	}).URL
}

func assertPageLacks(t *testing.T, url string, texts ...string) {
	t.Helper()
	_, body := get(t, url)
	for _, text := range texts {
		if strings.Contains(body, text) {
			t.Errorf("%s: unexpected %q in\n%s", url, text, body)
		}
	}
}

func TestSitesWithTheirOwnWorkersNeedNoGroupColumns(t *testing.T) {
	git, sso := siteWorker("git-1", "git.example"), siteWorker("sso-1", "sso.example")
	url := startSites(t, git, sso) + "/applications"
	assertPageContains(t, url, "<bdi>git.example/</bdi>", "<bdi>sso.example/</bdi>", "<bdi>git.example,</bdi> <bdi>www.git.example</bdi>")
	assertPageLacks(t, url, "git-1", "sso-1")

	other := siteWorker("git-2", "git.example")
	other.Contexts = append(other.Contexts, api.Context{Path: "/api", Effective: enabled})
	url = startSites(t, git, other, sso) + "/applications"
	assertPageContains(t, url, "<bdi>git-1</bdi>", "<bdi>git-2</bdi>")
	assertPageLacks(t, url, "sso-1")
}

func TestPageOfASiteShowsOnlyItsWorkersAndItsRollout(t *testing.T) {
	url := startSites(t, siteWorker("vip-1", "vip.blog.example"), siteWorker("any-1", "*.blog.example")) + "/application?path="
	const rollout = "Rollout of <bdi>vip.blog.example/</bdi></a>: <bdi>running at 25% to green (step 1 of 2)"
	assertPageContains(t, url+"vip.blog.example/", "vip-1", rollout)
	assertPageLacks(t, url+"vip.blog.example/", "any-1")
	assertPageContains(t, url+"*.blog.example/", "any-1")
	assertPageLacks(t, url+"*.blog.example/", "vip-1", rollout)
	assertPageContains(t, url+"/", "any-1", "vip-1", rollout)
}

func TestPageOfASiteShowsItsOutcomes(t *testing.T) {
	recent := api.RecentTraffic{Sites: map[string]api.RecentRate{
		"git.example/": {Outcomes: outcome.Counts{outcome.Unknown: 20, outcome.Incomplete: 30, outcome.Maintenance: 150}},
		"sso.example/": {Outcomes: outcome.Counts{outcome.ProxyError: 1}},
	}}
	workers := []api.Worker{siteWorker("git-1", "git.example"), siteWorker("sso-1", "sso.example")}
	url := startConsole(t, func(c *Config) {
		c.Workers = func() api.Workers { return api.Workers{Workers: workers} }
		c.Traffic = func(context.Context) api.TrafficHistory { return api.TrafficHistory{Recent: recent} }
	}).URL + "/application?path=git.example/"
	assertPageContains(t, url, `outcome=incomplete">incomplete</a> <span class="chip bad">failed`, `30</td><td class="number">15%`,
		">maintenance</th>", "the outcome was not recorded")
	assertPageLacks(t, url, "proxy_error")
}

func TestPageOfAnApplicationHasOnlyItsQueuesAndCharts(t *testing.T) {
	queues := []overload.Usage{{Context: "/"}, {Context: "/", Alias: "a.example"}, {Context: "/", Alias: "b.example"}, {Context: "/api"}}
	list := api.Workers{Workers: []api.Worker{siteWorker("w1", "a.example"), siteWorker("w2", "b.example")}}
	for host, want := range map[string][]overload.Usage{"": queues[:3], "a.example": queues[:2]} {
		q := requestFor("/application?path="+host+"/", api.Status{Concurrency: queues}, list)
		q.Counters = func(_ context.Context, asked counters.Query) []counters.Replica {
			wantEqual(t, "query", asked, counters.Query{Context: "/", Host: host})
			return []counters.Replica{}
		}
		p := mustLoad[*applicationPage](t, q, q.loadApplication)
		wantEqual(t, "queues of "+p.Name, p.Queues, want)
		wantEqual(t, "charts of "+p.Name, p.Charts != nil, true)
	}
}

func TestSelectorMatchesContextsByIdentityOrAlias(t *testing.T) {
	w := siteWorker("w1", "a.example")
	lost := api.Context{Path: "/", Host: "b.example"} // no worker has it
	for selector, want := range map[string][2]bool{
		"/":              {true, true},
		"/api":           {false, false},
		"www.a.example/": {true, false},
		"b.example/":     {false, true},
	} {
		matches := contextFilter([]api.Worker{w}, appid.Parse(selector))
		wantEqual(t, selector, [2]bool{matches(&w.Contexts[0]), matches(&lost)}, want)
	}
}

func TestRolloutOfAnApplicationHasItsPathHostAndAWorker(t *testing.T) {
	w := siteWorker("w1", "a.example")
	w.Contexts[0].Aliases = []string{"www.a.example"} // the list can be truncated
	own := api.RolloutVersion{Workers: []string{"w1"}}
	rollouts := []api.Rollout{
		{Context: "/", Alias: "a.example", Old: own},
		{Context: "/", Alias: "www.a.example", New: own},
		{Context: "/api", Alias: "a.example", Old: own},
		{Context: "/", Alias: "b.example", Old: own},
		{Context: "/", Alias: "a.example"},
	}
	q := requestFor("/application?path=a.example/", api.Status{Rollouts: rollouts}, api.Workers{Workers: []api.Worker{w}})
	wantEqual(t, "rollouts", mustLoad[*applicationPage](t, q, q.loadApplication).Rollouts, rollouts[:2])
}

func TestWorkerWithTheNamesOfADeclaredSiteIsNotCountedForIt(t *testing.T) {
	stray := siteWorker("stray-1", "git.example")
	stray.Contexts[0].Displaced = true
	stray.Unrouted = []api.Unrouted{{Path: "/", Aliases: []string{"git.example"}, Why: "the reason"}}
	stray.Balancer = "stray"
	url := startSites(t, siteWorker("git-1", "git.example"), stray)
	assertPageContains(t, url+"/applications", "Not routed", "stray-1", "the reason", `<span class="good">1</span>`)
	assertPageLacks(t, url+"/application?path=git.example/", "stray-1")
}

func TestDeclaredSiteWithoutWorkersIsListedWithTheReason(t *testing.T) {
	vacant := api.Unavailable{Context: "/", Host: "new.example", Hosts: []string{"new.example"}, Balancer: "new", Why: "the reason"}
	url := startConsole(t, func(c *Config) {
		c.Workers = func() api.Workers { return api.Workers{Unavailable: []api.Unavailable{vacant}} }
	}).URL
	assertPageContains(t, url+"/applications", "new.example", "the reason")
}

func TestSiteUnderASharedHostHasItsOwnRow(t *testing.T) {
	home, wiki := siteWorker("home-1", "p.example"), siteWorker("wiki-1", "p.example")
	wiki.Contexts[0].SitePath = "/wiki"
	url := startSites(t, home, wiki)
	assertPageContains(t, url+"/application?path=p.example/wiki", "wiki-1")
	assertPageLacks(t, url+"/application?path=p.example/wiki", "home-1")
	assertPageLacks(t, url+"/application?path=p.example/", "wiki-1")
	assertPageContains(t, startSites(t, wiki)+"/application?path=p.example/", "<bdi>p.example/wiki</bdi>")

	list := api.Workers{Workers: []api.Worker{home, wiki}}
	failing := verdictsOf(&api.Status{Workers: api.WorkerSums{Failing: []api.FailingApplication{{Host: "p.example", Context: "/wiki", Workers: []string{"wiki-1"}}}}})
	states := map[string]appState{}
	for _, a := range applicationsOn(groupIntoFleets(list.Workers), &list, api.RecentTraffic{}, failing) {
		states[a.Name()] = a.State
	}
	wantEqual(t, "states", states, map[string]appState{"p.example/": appHealthy, "p.example/wiki": appFailing})
}
