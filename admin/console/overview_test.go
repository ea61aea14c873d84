package console

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// Each problem comes with advice and a link to its cause or remedy.
func TestOverviewShowsProblemsWithAdvice(t *testing.T) {
	s := sampleStatus()
	s.Cluster.Healthy = false
	s.Replicas[1].UnreachableWorkers = 1
	s.Replicas[2].Reachable = false
	s.Problems = []api.Problem{
		{Code: "config_differs", Replica: "lb1", Detail: "shared.voters: 3 in its file, 5 in the log", Since: noon},
		{Code: "replica_unreachable", Replica: "lb3", Detail: "connection refused", Since: noon},
	}
	s.Workers.Holds = []api.Intent{{Route: "app-1", Context: "/shop", Hold: api.Hold{Mode: "hold", By: "ops", Reason: "tests", Since: noon}}}
	url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return s } }).URL
	assertPageContains(t, url+"/", `<strong><bdi>lb3</bdi></strong> is unreachable: <bdi>connection refused</bdi>`, "<code>quorate replicas remove lb3</code>",
		`data-act="remove-replica" data-replica="lb3"`, `data-act="release" data-worker="app-1" data-context="/shop"`, "<q><bdi>tests</bdi></q>",
		`<span class="some">3 of 4</span>`)
	if _, body := get(t, url+"/"); strings.Index(body, "connection refused") > strings.Index(body, "5 in the log") {
		t.Error("a warning stands before an error")
	}
	s.Replicas[1].Name, s.Replicas[2].ID = "lb3", "4fecc4a2aaaa" // a replacement has the same name
	assertPageContains(t, url+"/", "<code>quorate replicas remove 4fecc4a2</code>", `data-replica="4fecc4a2"`)
	s.Cluster.Leader = ""
	if _, body := get(t, url+"/"); strings.Contains(body, `data-act="remove-replica"`) || strings.Contains(body, "replicas remove") {
		t.Error("without a leader it offers what would be refused")
	}
}

// The overview lists applications that all workers have disabled.
func TestOverviewListsDisabledApplications(t *testing.T) {
	offers := func(route, shop, backend string) api.Worker {
		on := func(path, status string) api.Context {
			obstacles := eligibility.Stopped.If(status == "STOPPED") | eligibility.Disabled.If(status == "DISABLED")
			return api.Context{Path: path, Effective: status, Obstacles: obstacles}
		}
		return api.Worker{Route: route, Contexts: []api.Context{on("/shop", shop), on("/api", backend)}, Status: "up", Usable: backend == enabled}
	}
	list := []api.Worker{offers("app-1", "STOPPED", "DISABLED"), offers("app-2", "DISABLED", "ENABLED")}
	down := []api.Unavailable{{Context: "/shop", Workers: []string{"app-1", "app-2"}}}
	url := startConsole(t, func(c *Config) {
		c.Workers = func() api.Workers { return api.Workers{Workers: list, Unavailable: down} }
	}).URL
	assertPageContains(t, url+"/", "<bdi>/shop is down. </bdi>", "app-2 is disabled; app-1 is stopped")
}

// The overview shows registration instructions until the first worker registers.
func TestEmptyClusterShowsOnboarding(t *testing.T) {
	s := sampleStatus()
	s.Workers.Total = 0
	url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return s } }).URL + "/"
	assertPageContains(t, url, `proxyList="10.0.0.11:6666,10.0.0.12:6666,10.0.0.13:6666"`, "quorate2:add(host=10.0.0.13, port=6666)", "have shut down")
	for i := range s.Replicas {
		s.Replicas[i].Addresses.MCMP = []string{"127.0.0.1:6666"}
	}
	assertPageContains(t, url, `proxyList="127.0.0.1:6666`, "only workers on the same host")
	s.Workers.Total = 1
	if _, body := get(t, url); strings.Contains(body, "proxyList") {
		t.Error("a worker is there, and the page still says how to register the first one")
	}
}

// The historical overview omits actions and information that applies only to the present.
func TestHistoricalOverviewHasNoActions(t *testing.T) {
	s := sampleStatus()
	url := startConsole(t, func(c *Config) { c.StatusAt = func(string) (api.Status, error) { return s, nil } }).URL + "/?at=14:05"
	assertPageContains(t, url, "Healthy", "Viewing the state as of", `href="/workers?at=14%3A05"`)
	if _, body := get(t, url); strings.Contains(body, "<button type") || strings.Contains(body, "Safe to stop") {
		t.Error("it offers to change the past")
	}
	s.Replicas, s.Cluster = nil, api.Cluster{ID: "c"} // simulate a time at which this replica was not running
	assertPageContains(t, url, "3 of 4</a></b> available")
}

func TestButtonsAreDisabledWithoutLeader(t *testing.T) {
	for leader, want := range map[string]bool{"lb1": false, "": true} {
		_, body := get(t, startConsole(t, func(c *Config) {
			c.Status = func() (s api.Status) { s.Cluster.Leader = leader; return s }
		}).URL+"/workers")
		if got := strings.Contains(body, `disabled title="The cluster has no leader" data-act="add"`); got != want {
			t.Errorf("with the leader %q, disabled is %t", leader, got)
		}
	}
}

func TestHeadlineFollowsProblemsThatNoApplicationShows(t *testing.T) {
	for _, p := range []api.Problem{
		{Code: "certificate_expires", Cause: "expired", Summary: "the certificate a.pem of lb1 has expired"},
		{Code: "clients_refused", Replica: "lb2", Detail: "has refused 12 clients"},
		{Code: "application_failing", Cause: "vanished", Context: "/gone", Summary: "/gone is failing"},
	} {
		s := sampleStatus()
		s.Cluster.Healthy, s.Cluster.Sound, s.Problems = false, true, []api.Problem{p}
		url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return s } }).URL
		assertPageContains(t, url+"/", `class="bad"><h1>Some clients are not being served</h1> <p><bdi>`+p.Brief(), `class="good" href="#cluster"`)
	}
}

func TestPastHeadlineIsUnknownOnlyIfItDependsOnAnUnobservedWorker(t *testing.T) {
	for want, c := range map[string]struct {
		isUsable bool
		problems []api.Problem
	}{
		"Unknown":                           {true, nil},
		"Clients are being served":          {false, nil},
		"Some clients are not being served": {true, []api.Problem{{Code: "clients_refused"}}},
	} {
		workers := []api.Worker{siteWorker("w1", "a.example"), siteWorker("w2", "a.example")}
		workers[1].Unobserved, workers[1].Usable = true, c.isUsable
		workers[1].Contexts[0].Obstacles = eligibility.Down.If(!c.isUsable)
		q := requestFor("/?at=7", api.Status{Problems: c.problems}, api.Workers{Workers: workers})
		wantEqual(t, "headline", mustLoad[*overviewPage](t, q, q.loadOverview).Clients.Word, want)
	}
}

func TestOnboardingNeedsAFormedClusterWithoutApplications(t *testing.T) {
	formed := api.Status{Cluster: api.Cluster{ID: "c"}}
	failing := formed
	failing.Workers.Failing = []api.FailingApplication{{Context: "/shop"}}
	for name, q := range map[string]*request{
		"an earlier time": requestFor("/?at=7", formed, api.Workers{}),
		"not formed":      requestFor("/", api.Status{}, api.Workers{}),
		"an outage":       requestFor("/", formed, api.Workers{Outages: []api.Outage{{Context: "/shop"}}}),
		"failed requests": requestFor("/", failing, api.Workers{}),
	} {
		wantEqual(t, name, mustLoad[*overviewPage](t, q, q.loadOverview).First, nil)
	}
}

func TestProblemsAreGroupedByCause(t *testing.T) {
	held, down := api.Problem{Code: "no_usable_worker", Cause: "held"}, api.Problem{Code: "no_usable_worker", Cause: "down"}
	s := api.Status{Problems: []api.Problem{held, down, held}}
	var got [][]api.Problem
	for _, group := range requestFor("/", s, api.Workers{}).groupProblems(&s) {
		got = append(got, group.Cases)
	}
	wantEqual(t, "groups", got, [][]api.Problem{{held, held}, {down}})
}

func TestTraceLinkHasOnlyAnExactHost(t *testing.T) {
	for alias, want := range map[string]string{"": "", "*.a.example": "", "a.example": "http://a.example"} {
		wantEqual(t, alias, aliasURL(alias), want)
	}
}

func TestOverviewReadsOnlyADayOfHistory(t *testing.T) {
	queries := make(chan api.HistoryQuery, 10)
	base := startShop(t, func(c *Config) {
		c.History = func(q api.HistoryQuery) (api.History, error) {
			queries <- q
			return api.History{}, nil
		}
	}).URL
	fetchPageText(t, base+"/")
	q := <-queries
	if since, err := time.Parse(time.RFC3339, q.Since); err != nil || time.Since(since) > 26*time.Hour {
		t.Errorf("the overview asks for %+v", q)
	}
}
