package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// obstaclesByStatus has the obstacles that the status of a worker gives its contexts.
var obstaclesByStatus = map[string]eligibility.Obstacles{"unreachable": eligibility.Unreachable, "draining": eligibility.Drained}

func TestClientHealthNamesWorstApplicationAndReason(t *testing.T) {
	for _, c := range []struct {
		name, second     string  // the second argument is the status of app-2, the only worker of /news
		errors           float64 // percentage for /shop
		closed           string
		headline, reason string
	}{
		{"healthy", "up", 0.5, "", "good Clients are being served: All applications are healthy.", ""},
		{"many errors", "up", 50, "", "bad Some clients are not being served: /shop is failing.", "50% of the application's requests fail, most recently on app-1"},
		{"errors that the status does not report", "up", 50, "", "good Clients are being served: All applications are healthy.", "too few requests have failed for a judgement"},
		{"affected", "up", 61, "", "some Some clients may not have been served: /shop is affected.", "61% of the application's requests fail; the client gave up waiting for a response"},
		{"crash", "unreachable", 0, "", "bad Some clients are not being served: /news is down. /shop is degraded.", "app-2 is unreachable"},
		{"drain", "draining", 0, "", "bad Some clients are not being served: /news is down.", "app-2 is draining"},
		{"maintenance", "up", 0, "/news", "some Some clients are not being served: /news is in maintenance mode.", "taken out of service by ops"},
	} {
		shop, news := api.Context{Path: "/shop", Effective: enabled}, api.Context{Path: "/news", Effective: enabled}
		list := api.Workers{Workers: []api.Worker{
			{Route: "app-1", Status: "up", Usable: true, Contexts: []api.Context{shop}},
			{Route: "app-2", Status: c.second, Usable: c.second == "up", Contexts: []api.Context{shop, news}},
		}, Applications: []api.Intent{{Context: c.closed, Hold: api.Hold{By: "ops"}}}}
		for i := range list.Workers[1].Contexts {
			list.Workers[1].Contexts[i].Obstacles = obstaclesByStatus[c.second]
		}
		if c.second != "up" {
			list.Unavailable = []api.Unavailable{{Context: "/news", Workers: []string{"app-2"}}}
		}
		if c.second == "draining" {
			list.Workers[1].Hold = &api.Hold{Mode: "drain"}
		}
		rate := api.Rate{Requests: 100, Errors: c.errors}
		recent := api.RecentTraffic{Applications: map[string]api.RecentRate{"/shop": {Rate: rate, Failing: []string{"app-1"}}}}
		var failing []verdict
		if c.name == "many errors" {
			failing = []verdict{{Context: "/shop", Requests: 100, Errors: 50, Workers: []string{"app-1"}, level: errorrate.Failing}}
		}
		if c.name == "affected" {
			failing = verdictsOf(&api.Status{Workers: api.WorkerSums{Affected: []api.FailingApplication{{Context: "/shop", Requests: 100, Errors: 61, Cause: outcome.Abandoned}}}})
		}
		h := newClientHealth(applicationsOn(groupIntoFleets(list.Workers), &list, recent, failing), rate)
		if got := strings.TrimSpace(h.Colour + " " + h.Word + ": " + h.Rest); got != c.headline || h.Grid[0].Reason() != c.reason {
			t.Errorf("%s: got %q with the reason %q", c.name, got, h.Grid[0].Reason())
		}
	}
}

// The routing table decides whether clients are served, not the number of workers in a row.
func TestApplicationStateFollowsAvailability(t *testing.T) {
	const misrouted = "shared.rules[0] routes it to the balancer gren, which has no workers"
	for name, c := range map[string]struct {
		status      string
		unavailable []api.Unavailable
		want        string
	}{
		"served by a static worker": {"draining", nil, "Degraded: w1 is draining; its clients are served by other workers or by rules"},
		"misspelled balancer":       {"up", []api.Unavailable{{Rule: "shared.rules[0]", Why: misrouted}}, "Down: " + misrouted},
		"one replica":               {"up", []api.Unavailable{{Replica: "lb2", Partial: true, Why: "w1 unreachable"}}, "Failing: not served by lb2: w1 unreachable"},
	} {
		list := api.Workers{Unavailable: c.unavailable, Workers: []api.Worker{
			{Route: "w1", Status: c.status, Usable: c.status == "up", Contexts: []api.Context{{Path: "/shop", Effective: enabled, Obstacles: obstaclesByStatus[c.status]}}}}}
		if c.status == "draining" {
			list.Workers[0].Hold = &api.Hold{Mode: "drain"}
		}
		for i := range list.Unavailable {
			list.Unavailable[i].Context, list.Unavailable[i].Workers = "/shop", []string{"w1"}
		}
		a := applicationsOn(groupIntoFleets(list.Workers), &list, api.RecentTraffic{}, nil)[0]
		if got := a.State.String() + ": " + a.Reason(); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// The pages show outages, shortages, health checks, weights and slow start, with their actions.
func TestPagesShowApplicationStates(t *testing.T) {
	worker := func(route, path, health string) api.Worker {
		c := api.Context{Path: path, Effective: enabled}
		if health != "" {
			c.Health = &api.ContextHealth{State: health, Reason: "status 500", AllFailing: health == "failing"}
			c.Obstacles = eligibility.OfHealth(health, c.Health.AllFailing)
		}
		return api.Worker{Route: route, Status: "up", Usable: true, Contexts: []api.Context{c}}
	}
	list := api.Workers{
		Workers:   []api.Worker{worker("w1", "/shop", "ejected"), worker("w2", "/shop", ""), worker("w3", "/api", "failing"), worker("w4", "/wiki", "")},
		Outages:   []api.Outage{{Context: "/news", Worker: "w9", Why: "its last worker, w9, expired", Since: noon}},
		Shortages: []api.Shortage{{Context: "/shop", Available: 1, MinWorkers: 2}, {Context: "/pay", MinWorkers: 1}},

		Unavailable: []api.Unavailable{{Context: "/news", Workers: []string{"w9"}}, {Context: "/pay"}},
	}
	list.Workers[1].SlowStart, list.Workers[3].Weight = map[string]int{"/shop": 40}, &api.Weight{Percent: 10, By: "ops"}
	url := startConsole(t, func(c *Config) { c.Workers = func() api.Workers { return list } }).URL
	for _, path := range []string{"/", "/applications"} {
		assertInOrder(t, fetchPageText(t, url+path), "Down its last worker, w9, expired", "Forget…", "Down 0 available, min_workers is 1",
			"Unhealthy w3 is unhealthy; traffic continues", "Degraded w1 is ejected; w2 is in slow start; 1 available, min_workers is 2",
			"Healthy w4 is at 10% weight")
	}
	assertPageContains(t, url+"/workers/w1", "is ejected: status 500")
	assertPageContains(t, url+"/workers/w2", "in slow start at 40%")
	assertPageContains(t, url+"/workers/w4", "weight <strong>10%</strong>", `data-act="weight"`)
	assertPageContains(t, url+"/act?do=forget&context=/news", `data-send="POST /api/v1/contexts/forget"`, "quorate contexts forget /news<")
	assertPageContains(t, url+"/act?do=forget&context=/shop", "has no outage to forget")
}

// manyWorkers returns 500 pairs of workers with 50 applications each. The last worker is unreachable.
func manyWorkers() (list api.Workers) {
	for i := range 1000 {
		w := api.Worker{Route: fmt.Sprint("w", i), Status: "up", Usable: true}
		for n := range 50 {
			w.Contexts = append(w.Contexts, api.Context{Path: fmt.Sprintf("/app%d-%d", i/2, n), Effective: enabled})
		}
		list.Workers = append(list.Workers, w)
	}
	list.Workers[999].Status, list.Workers[999].Usable = "unreachable", false
	for i := range list.Workers[999].Contexts {
		list.Workers[999].Contexts[i].Obstacles = eligibility.Unreachable
	}
	return list
}

func TestGridSelectsWorstOfManyApplications(t *testing.T) {
	list := manyWorkers()
	h := newClientHealth(applicationsOn(groupIntoFleets(list.Workers), &list, api.RecentTraffic{}, nil), api.Rate{})
	if len(h.Grid) != maxGridTiles || h.Grid[0].Path != "/app499-0" || h.Grid[7].Path != "/app499-7" || h.Healthy != 24950 {
		t.Errorf("%d tiles from %s, %d healthy", len(h.Grid), h.Grid[0].Path, h.Healthy)
	}
}

func BenchmarkClientHealth(b *testing.B) {
	list := manyWorkers()
	for b.Loop() {
		newClientHealth(applicationsOn(groupIntoFleets(list.Workers), &list, api.RecentTraffic{}, nil), api.Rate{})
	}
}

// The pages show the status, even if their own traffic figures have no errors yet.
func TestPagesShowTheFailingApplicationsOfTheStatus(t *testing.T) {
	s := sampleStatus()
	s.Workers.Failing = []api.FailingApplication{{Context: "/pay", Requests: 40, Errors: 10, Workers: []string{"w1"}}}
	list := api.Workers{Workers: []api.Worker{{Route: "w1", Status: "up", Usable: true, Contexts: []api.Context{{Path: "/pay", Effective: enabled}}}}}
	url := startConsole(t, func(c *Config) {
		c.Status = func() api.Status { return s }
		c.Workers = func() api.Workers { return list }
	}).URL
	for _, path := range []string{"/", "/applications"} {
		assertInOrder(t, fetchPageText(t, url+path), "Failing", "25% of the application", "most recently on w1")
	}
}

func TestVanishedApplicationIsListedBesideItsNeighbor(t *testing.T) {
	s := sampleStatus()
	s.Workers.Failing = []api.FailingApplication{{Context: "/", Host: "wiki.example", Requests: 40, Errors: 40, Cause: outcome.Vanished}}
	shop := api.Context{Path: "/", Host: "shop.example", Aliases: []string{"shop.example"}, Effective: enabled}
	url := startConsole(t, func(c *Config) {
		c.Status = func() api.Status { return s }
		c.Workers = func() api.Workers {
			return api.Workers{Workers: []api.Worker{{Route: "w1", Status: "up", Usable: true, Contexts: []api.Context{shop}}}}
		}
	}).URL
	for _, path := range []string{"/", "/applications"} {
		assertInOrder(t, fetchPageText(t, url+path), "wiki.example", "Failing", "shop.example", "Healthy")
	}
}

func TestHeadlineAddsOnlyProblemsThatItDoesNotShowYet(t *testing.T) {
	for _, c := range []struct {
		colour  string
		problem api.Problem
		want    string
	}{
		{"bad", api.Problem{Code: "no_usable_worker", Context: "/shop"}, "Rest."},
		{"some", api.Problem{Code: "no_usable_worker", Context: "/shop"}, "Problem. Rest."},
		{"bad", api.Problem{Code: "clients_refused"}, "Problem. Rest."},
		{"bad", api.Problem{Code: "application_failing", Context: "/shop", Cause: "vanished"}, "Rest."},
	} {
		h := clientHealth{Colour: c.colour, Rest: "Rest.", Total: 1}
		c.problem.Summary = "Problem"
		h.addProblems([]api.Problem{c.problem})
		wantEqual(t, c.colour+" "+c.problem.Code, h.Rest, c.want)
	}
}
