package history

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/statetest"
)

func TestFilterForASiteMatchesItsWorkersAndEvents(t *testing.T) {
	s := shopState(t)
	for e, want := range map[api.Event]bool{
		{Route: "w1"}:                                       false,
		{Route: "w2"}:                                       true,
		{Route: "w2", Context: "/site"}:                     true,
		{Route: "w2", Context: "/other"}:                    false,
		{Route: "w9", Context: "/site"}:                     false,
		{Route: "w9", Context: "/site", Alias: "a.example"}: true,
		{Context: "/site", Alias: "a.example"}:              true,
		{Context: "/site", Alias: "b.example"}:              false,
		{Context: "/site", Alias: "localhost"}:              true,
	} {
		matches := Wanted{About: "a.example/site"}.Of([]api.Event{e}, s)
		wantEqual(t, e.Route+" "+e.Alias+e.Context, len(matches) == 1, want)
	}
}

func TestFilterForADeclaredSiteOmitsTheWorkersOfOtherBalancers(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/", Balancer: "shop"}}
	member := historytest.Config("member", "", "http://10.0.0.1:80")
	member.Config.Balancer = "shop"
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings},
		member, historytest.Config("stray", "", "http://10.0.0.2:80"))
	events := []api.Event{{Route: "member", Alias: "a.example", Context: "/"}, {Route: "stray", Alias: "a.example", Context: "/"}}
	wantEqual(t, "events", Wanted{About: "a.example/"}.Of(events, s), events[:1])
}

func TestFilterWithASlashCanBeAPathOrAWorker(t *testing.T) {
	s := statetest.MustApply(t, statetest.Newest(t), historytest.Config("dc/w1", "", "http://10.0.0.1:80"), historytest.Enable("dc/w1", "/api/v1"))
	events := []api.Event{{Route: "dc/w1"}}
	for _, about := range []string{"api/v1", "dc/w1"} {
		wantEqual(t, about, WantedBy(api.HistoryQuery{About: about}, s).Of(events, s), events)
	}
}

func TestRemovedWorkerHasItsLingeringApplications(t *testing.T) {
	n := &fsm.Node{Linger: []fsm.Linger{{Aliases: []string{"a.example"}, Path: "/site"}}}
	for selector, want := range map[string]bool{"a.example/site": true, "b.example/site": false} {
		wantEqual(t, selector, HasApplication(n, appid.Parse(selector)), want)
	}
}
