package route

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// siteWithStrayWorker has a site, one of whose workers has started without its balancer, and a worker with an alias.
func siteWithStrayWorker(t *testing.T) *fixture {
	w := newFixture()
	w.declareSite(t, "intranet.example", "/", "intranet")
	w.startIn(t, "good", "intranet", "localhost", "/hr")
	w.startIn(t, "stray", "mycluster", "localhost", "/hr")
	w.startIn(t, "docs", "mycluster", "docs.example", "/docs")
	return w
}

func (w *fixture) leftOutRoutes() (routes string) {
	for _, x := range w.table.LeftOutWorkers() {
		routes += x.Route + " "
	}
	return strings.TrimSpace(routes)
}

func TestWorkerWithoutSiteOrAliasIsLeftOut(t *testing.T) {
	route := func(r fsm.Rule) func(*fsm.Settings) {
		r.Action = "route"
		return func(s *fsm.Settings) { s.Rules = []fsm.Rule{r} }
	}
	toRegistered := fsm.Rule{When: []fsm.Condition{{Field: "registered_balancer"}}}
	for name, c := range map[string]struct {
		change                              func(*fsm.Settings)
		byAddress, byLocalhost, docs, found string
	}{
		"defaults":               {func(*fsm.Settings) {}, "404", "404", "docs", "stray"},
		"the setting":            {func(s *fsm.Settings) { s.ServeWithoutSite = true }, "stray", "stray", "docs", ""},
		"aliases are required":   {func(s *fsm.Settings) { s.UseAlias = "true" }, "404", "404", "docs", "stray"},
		"aliases are ignored":    {func(s *fsm.Settings) { s.UseAlias = "false" }, "404", "404", "404", "stray docs"},
		"route to the registry":  {route(toRegistered), "404", "404", "docs", "stray"},
		"route to the balancer":  {route(fsm.Rule{Hosts: []string{"localhost"}, Balancer: "mycluster"}), "404", "stray", "docs", ""},
		"route for another path": {route(fsm.Rule{PathPrefix: "/docs", Balancer: "mycluster"}), "404", "404", "docs", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := siteWithStrayWorker(t)
			w.change(t, c.change)
			w.wantDestinations(t, map[string]string{"intranet.example/hr/": "good", "192.0.2.1/hr/": c.byAddress, "localhost/hr/": c.byLocalhost, "docs.example/docs/": c.docs})
			if got := w.leftOutRoutes(); got != c.found {
				t.Errorf("%q are left out, want %q", got, c.found)
			}
		})
	}
}

func TestLeftOutWorkerIsExplained(t *testing.T) {
	w := siteWithStrayWorker(t)
	steps := w.explainedSteps(hostRequest("192.0.2.1/hr/"))
	if !strings.Contains(steps, "stray has neither a site nor an alias") || !strings.Contains(steps, "shared.serve_without_site") {
		t.Errorf("the explanation is:\n%s", steps)
	}
	if d := Decide(w.table, hostRequest("192.0.2.1/hr/")); d.UnpublishedCause() != "the application's workers have no site" {
		t.Errorf("the cause is %q", d.UnpublishedCause())
	}
}

func TestFailureOfALeftOutWorkerAffectsNoRequest(t *testing.T) {
	w := siteWithStrayWorker(t)
	w.startIn(t, "other", "mycluster", "*", "/")
	w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "stray"})
	w.checkOutcomes(t, map[string]string{"192.0.2.1/hr/": "other"})
	if unserved := w.table.Unserved(func(Deployment) bool { return true }); len(unserved) > 0 {
		t.Errorf("%+v is reported", unserved)
	}
	w.change(t, func(s *fsm.Settings) { s.ServeWithoutSite = true })
	w.checkOutcomes(t, map[string]string{"192.0.2.1/hr/": "503"})
}

func TestOnlyTheDefaultHostOfAWorkerWithAliasesIsLeftOut(t *testing.T) {
	w := siteWithStrayWorker(t)
	w.apply(t, appCommand(fsm.OpEnable, "docs", "localhost", "/tools"))
	w.startTCP(t, 7)
	w.checkOutcomes(t, map[string]string{"localhost/tools/": "404", "docs.example/docs/": "docs"})
	if got := w.leftOutRoutes(); got != "stray" {
		t.Errorf("%q are left out", got)
	}
}

func TestLeftOutWorkerIsNeitherReadyNorAvailable(t *testing.T) {
	w := siteWithStrayWorker(t)
	w.apply(t, appCommand(fsm.OpEnable, "docs", "localhost", "/tools"))
	for route, want := range map[fsm.JVMRoute]bool{"good": true, "docs": true, "stray": false} {
		_, why := w.table.UnreadyOf(route, appid.ID{Path: ""}, true)
		record := w.table.Record(route)
		isAvailable := w.table.ObstaclesOn(w.state, record).AnyAvailable(record)
		if isAvailable != want || (why == "") != want || strings.Contains(why, "no site has its balancer mycluster") == want {
			t.Errorf("%s: available %t, unready because of %q", route, isAvailable, why)
		}
	}
}
