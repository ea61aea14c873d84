package route

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// portalURLs has the URL of each worker's site in portalWithOuterContexts.
var portalURLs = map[string]string{"home": "p.example/", "wiki": "p.example/wiki", "v1": "p.example/api/v1", "v2": "p.example/api/v2"}

func portalWithOuterContexts(t *testing.T) *fixture {
	w := newFixture()
	w.apply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{PathPrefix: "/wiki", ReplacePrefix: "/"}} })
	for name, context := range map[string]string{"home": "/", "wiki": "/", "v1": "/api", "v2": "/api"} {
		w.declareSite(t, "p.example,www.p.example", string(appid.Parse(portalURLs[name]).Path), name)
		w.joinBalancer(t, name, name, "localhost", context)
	}
	return w
}

func TestURLOfASiteHoldsOrDrainsOnlyThatSite(t *testing.T) {
	for held, selector := range portalURLs {
		for _, op := range []fsm.Op{fsm.OpHold, fsm.OpDrain} {
			w, id := portalWithOuterContexts(t), appid.Parse(selector)
			context := Decide(w.table, urlRequest(selector)).Context
			w.apply(t, fsm.Command{Op: op, Alias: id.Host, Context: id.Path})
			for worker, url := range portalURLs {
				if d := Decide(w.table, urlRequest("www."+url)); (d.Why == OnHold) != (worker == held) || (d.Node == nil) != (worker == held) {
					t.Errorf("%v of %s: a new session at %s: %v", op, selector, url, d.Why)
				}
				if d := Decide(w.table, urlRequest(url, "JSESSIONID=1."+worker)); (d.Node == nil) != (worker == held && op == fsm.OpHold) {
					t.Errorf("%v of %s: a session at %s: %v", op, selector, url, d.Why)
				}
			}
			if got := w.table.receiversOf(id); !slices.Equal(got, []*Context{context}) {
				t.Errorf("%v of %s waits for %d contexts, want only its own", op, selector, len(got))
			}
		}
	}
}

func TestHoldOfAnEnclosingPathSparesOtherSites(t *testing.T) {
	w := portalWithOuterContexts(t)
	w.apply(t, fsm.Command{Op: fsm.OpHold, Alias: "p.example", Context: "/api"})
	w.wantDestinations(t, map[string]string{"p.example/api": "503", "p.example/api/v1": "v1", "p.example/wiki/api": "wiki"})
}

func TestHoldWithinASiteClosesOnlyItsPath(t *testing.T) {
	w := portalWithOuterContexts(t)
	w.apply(t, fsm.Command{Op: fsm.OpHold, Alias: "p.example", Context: "/wiki/edit"})
	w.wantDestinations(t, map[string]string{"p.example/wiki/edit/a": "503", "p.example/wiki/a": "wiki"})
}

func TestItemAppliesToAnOuterContextOnlyWithItsBalancer(t *testing.T) {
	for balancer, want := range map[string]string{"": "home", "wiki": "wiki"} {
		w := portalWithOuterContexts(t)
		w.change(t, func(s *fsm.Settings) {
			s.Applications = []fsm.Application{{Context: "/", Hosts: []string{"p.example"}, Balancer: balancer}}
		})
		for _, worker := range []string{"home", "wiki"} {
			applies := Decide(w.table, urlRequest(portalURLs[worker])).Context.Application().Context != ""
			matches := slices.Collect(w.table.State().MatchingApplications("/", []string{"p.example", "www.p.example"}, worker))
			if applies != (worker == want) || (len(matches) > 0) != applies {
				t.Errorf("item with the balancer %q on %s: applies is %v, matches are %v", balancer, worker, applies, matches)
			}
		}
	}
}

func TestOuterContextIsNamedAfterItsSite(t *testing.T) {
	w := portalWithOuterContexts(t)
	for _, url := range portalURLs {
		f := urlRequest("www." + url)
		for _, d := range []Decision{Decide(w.table, f), {}} {
			if got := w.table.ApplicationOf(f, &d).String(); got != url {
				t.Errorf("%s is counted as %s; with a decision: %t", url, got, d.Node != nil)
			}
		}
	}
	for down, url := range portalURLs {
		list := w.table.Unserved(func(d Deployment) bool { return d.Node.Route != down })
		if len(list) != 1 || "p.example"+list[0].Path != url || list[0].Partial {
			t.Errorf("without %s: got %+v, want only %s", down, list, url)
		}
	}
}

func TestContextOfASiteWithTheSameWorkersKeepsItsName(t *testing.T) {
	w := portalWithOuterContexts(t)
	w.declareSite(t, "p.example,www.p.example", "/wiki/old", "home")
	f := urlRequest("p.example/wiki/old")
	d := Decide(w.table, f)
	if got := w.table.ApplicationOf(f, &d).String(); got != "p.example/" || d.Node == nil {
		t.Errorf("got %s, %v; want p.example/", got, d.Why)
	}
}
