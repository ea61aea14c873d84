package console

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestNoteNamesTheObstacleOfAWorker(t *testing.T) {
	for _, c := range []struct {
		status    string
		obstacles eligibility.Obstacles
		want      workerNote
	}{
		{"slow", eligibility.Silent, workerNote{class: "bad", cause: "not responding", lastResort: true}},
		{"down", eligibility.Silent | eligibility.Down, workerNote{class: "bad", cause: "down"}},
		{"new", eligibility.Down, workerNote{class: "planned", cause: "new"}},
		{"up", eligibility.Down, workerNote{class: "planned"}},
		{"up", eligibility.DeniesAll, workerNote{class: "bad", cause: "denying all requests"}},
		{"up", eligibility.Withheld, workerNote{class: "planned", cause: "withheld by a rollout"}},
	} {
		wantEqual(t, c.status, noteOn(&api.Worker{Status: c.status}, &api.Context{Effective: enabled, Obstacles: c.obstacles}), c.want)
	}
}

func TestFailuresAreAttributedToTheirSite(t *testing.T) {
	type states = map[string]appState
	sites := []api.Worker{siteWorker("w1", "a.example"), siteWorker("w2", "b.example")}
	for name, c := range map[string]struct {
		workers []api.Worker
		failing api.FailingApplication
		want    states
	}{
		"by worker":                  {sites, api.FailingApplication{Context: "/", Workers: []string{"w2"}}, states{"a.example/": appHealthy, "b.example/": appFailing}},
		"by neither host nor worker": {sites, api.FailingApplication{Context: "/"}, states{"a.example/": appHealthy, "b.example/": appHealthy}},
		"the only site":              {sites[:1], api.FailingApplication{Context: "/", Workers: []string{"gone"}}, states{"a.example/": appFailing}},
		"vanished":                   {sites[:1], api.FailingApplication{Context: "/api", Host: "a.example", Cause: outcome.Vanished}, states{"a.example/": appHealthy, "a.example/api": appFailing}},
		"vanished and back":          {sites[:1], api.FailingApplication{Context: "/", Host: "a.example", Cause: outcome.Vanished}, states{"a.example/": appFailing}},
	} {
		all := applicationsOn(groupIntoFleets(c.workers), &api.Workers{Workers: c.workers}, api.RecentTraffic{}, []verdict{{FailingApplication: c.failing, level: errorrate.Failing}})
		got := states{}
		for _, a := range all {
			got[a.Host+a.Path] = a.State
		}
		wantEqual(t, name, got, c.want)
		wantEqual(t, name+": rows", len(all), len(c.want))
	}
}

func TestOnlySiteAtAPathHasAllOfItsTraffic(t *testing.T) {
	rate := api.RecentRate{Requests: 5}
	recent := api.RecentTraffic{Applications: map[string]api.RecentRate{"/": rate}, Sites: map[string]api.RecentRate{}}
	list := api.Workers{Workers: []api.Worker{siteWorker("w1", "a.example")}}
	wantEqual(t, "traffic", applicationsOn(groupIntoFleets(list.Workers), &list, recent, nil)[0].Recent, rate)
}

func TestReasonOfAnOutageMentionsNeitherErrorsNorALastResort(t *testing.T) {
	a := application{State: appDegraded, notes: []workerNote{{route: "w1", cause: "ejected", lastResort: true}}}
	wantEqual(t, "degraded", a.Reason(), "w1 is ejected; traffic continues because no other worker is available")
	a.State, a.Unavailable, a.failing = appDown, &api.Unavailable{}, &verdict{Requests: 10, Errors: 10, level: errorrate.Failing}
	wantEqual(t, "down", a.Reason(), "w1 is ejected")
}

func TestHistoricalViewOmitsCurrentFailures(t *testing.T) {
	s := api.Status{Workers: api.WorkerSums{Failing: []api.FailingApplication{{Context: "/"}}}}
	wantEqual(t, "failing", requestFor("/applications?at=7", s, api.Workers{}).failing(), nil)
}

func TestDescriptionOfRequestsSaysWhatWasLeftOut(t *testing.T) {
	var excused application
	excused.Recent.Excused = 1
	wantEqual(t, "expected failures", excused.describeRequests(), []string{"a rule declares 1 failure as expected"})

	failing := application{failing: &verdict{}}
	failing.failing.Requests = 10
	failing.failing.Errors = 10
	failing.failing.Primary = true
	failing.failing.BadMinutes = 1
	wantEqual(t, "a verdict", failing.describeRequests()[1:], []string{"background traffic is left out", errorrate.DescribeBadMinutes(1)})
}

func TestReasonHasTheErrorRateThatIsShownBesideIt(t *testing.T) {
	for name, c := range map[string]struct {
		cause   outcome.Kind
		primary bool
		errors  float64
		want    string
	}{
		"a cause has ended":       {errors: 99, want: "99%"},
		"no figures yet":          {want: "76%"},
		"only primary requests":   {primary: true, errors: 9, want: "76%"},
		"requests that still run": {cause: outcome.NoResponse, errors: 1, want: "76%"},
	} {
		a := application{failing: &verdict{Requests: 100, Errors: 76, Cause: c.cause, Primary: c.primary}}
		a.Recent.Requests, a.Recent.Errors = 100, c.errors
		wantEqual(t, name, a.describeRequests()[0], c.want+" of the application's requests fail")
	}
}
