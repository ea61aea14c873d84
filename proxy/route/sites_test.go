package route

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// joinBalancer registers a worker in a balancer.
func (w *fixture) joinBalancer(t fataler, route, balancer, aliases string, paths ...string) {
	config := nodeConfig(9000 + len(w.table.State().Nodes()))
	config.Balancer = balancer
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
		appCommand(fsm.OpEnable, route, aliases, paths...), statusCommand(route, 100))
}

func (w *fixture) declareSite(t *testing.T, hosts, path, balancer string) {
	w.change(t, func(s *fsm.Settings) {
		s.Sites = append(slices.Clip(s.Sites), fsm.Site{Hosts: strings.Split(hosts, ","), Path: path, Balancer: balancer})
	})
}

// companyWithSites has declared sites, and workers without a site that register their names.
func companyWithSites(t *testing.T) *fixture {
	w := newFixture()
	w.apply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	w.change(t, func(s *fsm.Settings) { s.ServeWithoutSite = true })
	w.joinBalancer(t, "plain", "", "localhost", "/", "/wiki")
	w.joinBalancer(t, "impostor", "other", "shop.example,www.shop.example", "/", "/cart")
	w.joinBalancer(t, "shop1", "shop", "localhost", "/")
	w.declareSite(t, "www.shop.example,shop.example", "/", "shop")
	w.declareSite(t, "*.blog.example", "/", "blog")
	w.declareSite(t, "vip.blog.example", "/news", "vip")
	w.declareSite(t, "portal.example", "/billing", "billing")
	w.declareSite(t, "empty.example", "/", "empty")
	w.joinBalancer(t, "blog1", "blog", "localhost", "/news")
	w.joinBalancer(t, "vip1", "vip", "localhost", "/news")
	w.joinBalancer(t, "billing1", "billing", "portal.example", "/", "/billing", "/v2")
	return w
}

func urlRequest(url string, cookies ...string) *Request {
	host, path, _ := strings.Cut(url, "/")
	return new(NewFacts(host, pathRequest("/"+path).Path, cookies))
}

// wantDestinations checks the worker or the status for each URL, whatever worker the session ID names.
func (w *fixture) wantDestinations(t *testing.T, want map[string]string) {
	t.Helper()
	for _, table := range []*Table{w.table, Compile(w.table.State(), Options{})} {
		for url, receiver := range want {
			for _, route := range []string{"", "plain", "shop1", "billing1", "blog1"} {
				d := Decide(table, urlRequest(url, "JSESSIONID=1."+route))
				got := strconv.Itoa(d.Status)
				if d.Node != nil {
					got = d.Node.Route
				}
				if got != receiver {
					t.Errorf("%s with a session of %q: got %s, want %s", url, route, got, receiver)
				}
			}
		}
	}
}

func TestDeclaredSitesReachOnlyTheirBalancer(t *testing.T) {
	for _, useAlias := range []string{"auto", "true", "false"} {
		for _, neighbors := range []int{0, 2 * maxScannedGroups} {
			w := companyWithSites(t)
			w.change(t, func(s *fsm.Settings) { s.UseAlias = useAlias })
			for i := range neighbors {
				name := fmt.Sprint("team", i)
				w.declareSite(t, name+".example", "/", name)
				w.joinBalancer(t, name, name, "localhost", "/", "/news")
			}
			w.wantDestinations(t, map[string]string{
				"shop.example/cart":           "shop1",
				"WWW.Shop.Example.:8443/wiki": "shop1",
				"a.b.blog.example/news":       "blog1",
				"vip.blog.example/news/1":     "vip1",
				"vip.blog.example/newsletter": "404",
				"portal.example/billing;x/y":  "billing1",
				"portal.example//billing":     "400",
				"empty.example/wiki":          "503",
				"localhost/billing":           "plain",
			})
		}
	}
}

func TestSiteClaimsOnlyItsPath(t *testing.T) {
	w := companyWithSites(t)
	w.change(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/billing", Hosts: []string{"portal.example"}, MinWorkers: 1}}
	})
	w.wantDestinations(t, map[string]string{"portal.example/wiki": "plain", "portal.example/billing2": "plain"})
}

func TestWelcomePageDoesNotServeASiteWithAPath(t *testing.T) {
	w := companyWithSites(t)
	w.apply(t, appCommand(fsm.OpRemove, "billing1", "portal.example", "/billing"))
	w.wantDestinations(t, map[string]string{"portal.example/billing": "503"})
}

func TestOutageOfASiteConcernsNoOtherRequest(t *testing.T) {
	w := companyWithSites(t)
	w.joinBalancer(t, "shop2", "shop", "localhost", "/cart2")
	w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "shop2"}, fsm.Command{Op: fsm.OpExpire, Route: "impostor"})
	w.wantDestinations(t, map[string]string{"shop.example/cart2": "503", "shop.example/cart": "shop1", "unknown/cart2": "plain"})
}

func TestRulesOnDeclaredSites(t *testing.T) {
	w := companyWithSites(t)
	w.joinBalancer(t, "wiki1", "wiki", "localhost", "/wiki")
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{
			{Hosts: []string{"shop.example"}, PathPrefix: "/wiki", Action: "route", Balancer: "wiki"},
			{Hosts: []string{"shop.example", "intranet"}, PathPrefix: "/billing", Action: "route", Balancer: "billing"},
			{Hosts: []string{"portal.example"}, PathPrefix: "/billing/new", ReplacePrefix: "/v2"},
			{Hosts: []string{"portal.example"}, PathPrefix: "/sneak", ReplacePrefix: "/billing"},
		}
	})
	w.wantDestinations(t, map[string]string{
		"shop.example/wiki":          "wiki1",
		"shop.example/billing":       "billing1",
		"intranet/billing":           "billing1",
		"portal.example/billing/new": "billing1",
		"portal.example/v2":          "plain",
		"portal.example/sneak":       "plain",
	})
}

func TestMaintenanceCoversExactlyOneSite(t *testing.T) {
	w := companyWithSites(t)
	w.apply(t, fsm.Command{Op: fsm.OpHold, Alias: "shop.example", Context: "/"},
		fsm.Command{Op: fsm.OpHold, Alias: "*.blog.example", Context: "/news"},
		fsm.Command{Op: fsm.OpHold, Alias: "portal.example", Context: "/"})
	w.wantDestinations(t, map[string]string{"a.blog.example/news": "503", "vip.blog.example/news": "vip1", "portal.example/billing": "billing1"})
	if d := Decide(w.table, urlRequest("www.shop.example/")); d.Why != OnHold {
		t.Errorf("the site's other name: got %v, want the maintenance page", d.Why)
	}
}

func TestFirstHostIdentifiesADeclaredSite(t *testing.T) {
	w := companyWithSites(t)
	for url, want := range map[string]string{"shop.example/x": "www.shop.example/", "empty.example/x": "empty.example/"} {
		f := urlRequest(url)
		var d Decision
		if allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) }); allocations > 0 {
			t.Errorf("%s: %v allocations", url, allocations)
		}
		if got := w.table.ApplicationOf(f, &d).String(); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestTableAndStateAgreeOnTheSite(t *testing.T) {
	w := companyWithSites(t)
	w.declareSite(t, "*.example", "/billing/old", "archive")
	for _, host := range []string{"", "example", "shop.example", "blog.example", "x.blog.example", "vip.blog.example", "portal.example"} {
		for _, path := range []string{"/", "/news", "/news/", "/billing", "/billing/old", "/billing/older", "/billing/old/1"} {
			var got *fsm.Site
			if s := w.table.sites.find(host, path); s != nil {
				got = s.Site
			}
			if want := w.table.State().SiteAt(host, fsm.Path(path)); got != want {
				t.Errorf("%s%s: got %v, want %v", host, path, got, want)
			}
		}
	}
}

func TestDeclarationOfExactlyTheRegisteredAliases(t *testing.T) {
	w := companyWithSites(t)
	w.joinBalancer(t, "docs1", "docs", "docs.example", "/manual")
	w.declareSite(t, "docs.example", "/", "docs")
	w.wantDestinations(t, map[string]string{"docs.example/manual": "docs1", "unknown/manual": "plain"})
}

// companyWithOuterContext has the site api.example/api/v1, which the context /api serves.
func companyWithOuterContext(t *testing.T) *fixture {
	w := companyWithSites(t)
	w.declareSite(t, "api.example", "/api/v1", "api")
	w.joinBalancer(t, "api1", "api", "localhost", "/api")
	return w
}

func TestApplicationAtAPathOfASite(t *testing.T) {
	w := companyWithOuterContext(t)
	for url, want := range map[string]string{
		"shop.example/cart":   "www.shop.example/",
		"*.blog.example/news": "*.blog.example/news",
		"api.example/api/v1":  "api.example/api/v1",
		"localhost/wiki":      "/wiki",
	} {
		host, path, _ := strings.Cut(url, "/")
		if got := w.table.ApplicationAt(host, fsm.Path("/"+path)); got.String() != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestExplanationNamesTheApplicationOfAnOuterContext(t *testing.T) {
	w := companyWithOuterContext(t)
	const step = "the context is outside the site's path, so the application is named api.example/api/v1"
	if steps := w.explainedSteps(urlRequest("api.example/api/v1/x")); !strings.Contains(steps, step) {
		t.Errorf("the steps are\n%s", steps)
	}
}

func TestDrainOfASiteCountsTheRequestsOfItsOuterContext(t *testing.T) {
	w := companyWithOuterContext(t)
	for _, url := range []string{"api.example/api/v1/x", "shop.example/api/v1/x"} {
		d := Decide(w.table, urlRequest(url))
		d.Begin()
	}
	w.apply(t, fsm.Command{Op: fsm.OpDrain, Alias: "api.example", Context: "/api/v1"})
	for _, got := range [][]Draining{w.table.Draining(0), w.table.DrainingHosts(0)} {
		if len(got) != 1 || got[0].Requests != 1 {
			t.Errorf("got %+v, want one drain with one request", got)
		}
	}
}

func TestSiteWouldSelectOnlyItsOwnLongerContext(t *testing.T) {
	w := companyWithSites(t)
	for _, c := range []struct {
		url, path, aliases string
		want               bool
	}{
		{"shop.example/cart", "/cart", "www.shop.example shop.example", true},
		{"shop.example/cart", "/", "www.shop.example shop.example", false},
		{"shop.example/cart", "/cart", "shop.example", false},
		{"empty.example/cart", "/", "empty.example", true},
		{"unknown/shop", "/shop", "empty.example", false},
	} {
		if got := w.table.WouldSelect(urlRequest(c.url), c.path, strings.Fields(c.aliases)); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestExplanationNamesTheSite(t *testing.T) {
	w := companyWithSites(t)
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/billing", Action: "route", Balancer: "billing"}}
	})
	for url, want := range map[string]string{
		"shop.example/":        "www.shop.example/ (shared.sites[0]): only the balancer shop is considered",
		"shop.example/billing": "www.shop.example/ (shared.sites[0]), but a rule selects the balancer billing",
		"intranet/billing":     "none, but a rule selects the balancer billing",
		"intranet/":            "none in shared.sites has this host and path",
		"empty.example/":       "no worker of the balancer empty has an application for this site",
	} {
		if got := fmt.Sprint(Explain(w.table, urlRequest(url)).Steps); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", url, got, want)
		}
	}
}

func TestVacantSiteIsUnservedUnlessItIsHeld(t *testing.T) {
	w := newFixture()
	w.declareSite(t, "a.example", "/", "a")
	w.declareSite(t, "b.example", "/b", "b")
	w.declareSite(t, "c.example", "/", "c")
	w.joinBalancer(t, "c1", "c", "localhost", "/")
	wantUnserved := func(want string) {
		t.Helper()
		var got []string
		for _, u := range w.table.Unserved(func(Deployment) bool { return true }) {
			got = append(got, u.Balancer+u.Path)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	wantUnserved("a/ b/b")
	w.apply(t, fsm.Command{Op: fsm.OpHold, Alias: "b.example", Context: "/b"})
	wantUnserved("a/")
}

func TestReachedListsTheEnabledContextsOfAURL(t *testing.T) {
	w := companyWithSites(t)
	w.joinBalancer(t, "shop2", "shop", "localhost", "/")
	w.apply(t, appCommand(fsm.OpDisable, "shop2", "localhost", "/"))
	w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{PathPrefix: "/admin", Action: "reject"}} })
	for _, c := range []struct {
		host, path, want string
		isForwarded      bool
	}{
		{"shop.example", "/", "shop1", true},
		{"*.blog.example", "/news", "blog1", true},
		{"", "/wiki", "plain", true},
		{"empty.example", "/", "", true},
		{"shop.example", "/admin", "", false},
	} {
		reach := w.table.Reach(c.host, c.path)
		var got []string
		for _, x := range reach.Contexts {
			got = append(got, x.Node.Route)
		}
		if strings.Join(got, " ") != c.want || reach.IsForwarded != c.isForwarded {
			t.Errorf("%+v: got %q and %t", c, got, reach.IsForwarded)
		}
	}
}

func TestRegisteredBalancerOfASite(t *testing.T) {
	for _, neighbors := range []int{0, 2 * maxScannedGroups} {
		w := companyWithSites(t)
		for i := range neighbors {
			name := fmt.Sprint("team", i)
			w.declareSite(t, name+".example", "/", name)
			w.joinBalancer(t, name, name, "localhost", "/", "/news")
		}
		w.change(t, func(s *fsm.Settings) {
			when := []fsm.Condition{{Field: "registered_balancer", Equals: "shop"}}
			s.Rules = []fsm.Rule{{When: when, Action: "reject", Status: 410}}
		})
		w.wantDestinations(t, map[string]string{"shop.example/": "410", "a.blog.example/news": "blog1", "localhost/": "plain"})
	}
}

// Only a site below / can be served from outside its path, so other sites do not pay for the index.
func TestSitesWithoutPathsNeedNoIndexOfOuterContexts(t *testing.T) {
	for path, wantContexts := range map[string]int{"/": 0, "/shop/cart": 1} {
		w := newFixture()
		w.apply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
		w.declareSite(t, "shop.example", path, "shop")
		w.joinBalancer(t, "shop1", "shop", "localhost", "/shop")
		if got := len(w.table.outerContextsAt(fsm.Path(path))); got != wantContexts {
			t.Errorf("%s: got %d outer contexts, want %d", path, got, wantContexts)
		}
		if isIndexed := w.table.byAlias.outer != nil; isIndexed != (wantContexts > 0) {
			t.Errorf("%s: the index is built: %t", path, isIndexed)
		}
	}
}

// The counts change their form when the first site below / is added, and when the last is removed.
func TestSiteUsageFollowsChangesOfTheSites(t *testing.T) {
	w := newFixture()
	w.apply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	countsOf := func(table *Table) map[string]int {
		counts := map[string]int{}
		table.siteUsage.each(func(key string, n int) { counts[key] = n })
		return counts
	}
	check := func(step string, wantKeys int) {
		t.Helper()
		got := countsOf(w.table)
		if want := countsOf(Compile(w.table.State(), Options{})); !maps.Equal(got, want) || len(got) != wantKeys {
			t.Errorf("%s: got %v, want %v with %d keys", step, got, want, wantKeys)
		}
	}
	w.declareSite(t, "shop.example", "/", "shop")
	w.joinBalancer(t, "shop1", "shop", "localhost", "/", "/cart", "/cart/v2")
	check("one site at /", 1)
	w.declareSite(t, "portal.example", "/billing", "billing")
	check("the first site below /", 3)
	w.joinBalancer(t, "billing1", "billing", "localhost", "/billing")
	w.apply(t, appCommand(fsm.OpRemove, "shop1", "localhost", "/cart/v2"))
	w.change(t, func(s *fsm.Settings) { s.Sites = s.Sites[:1] })
	check("only the site at / again", 1)
	w.apply(t, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "shop1"})
	check("no worker", 0)
}
