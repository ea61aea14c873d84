package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/apitest"
)

// A holdFixture is a cluster in which an operator holds /cart without a host.
type holdFixture struct {
	*testAPI
	t *testing.T
}

func newHoldFixture(t *testing.T, sites ...fsm.Site) holdFixture {
	f := apitest.NewEmptyCluster()
	f.MustApply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	f.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = sites
		s.ServeWithoutSite = true
	})
	return holdFixture{openAPI(t, f, nil), t}
}

func siteOf(balancer string) fsm.Site {
	return fsm.Site{Hosts: []string{balancer + ".example"}, Path: "/", Balancer: balancer}
}

func (f holdFixture) change(action, fields string) apitest.Reply {
	return f.Call("POST /api/v1/contexts/"+action, `{"context": "/cart"`+fields+`}`)
}

func (f holdFixture) stop(worker fsm.JVMRoute) {
	f.Cluster.MustApply(f.t, fsm.Command{Op: fsm.OpRemove, Route: worker, Whole: true})
}

// wantHeld checks for each host whether /cart gets the maintenance page.
func (f holdFixture) wantHeld(when string, want map[string]bool) {
	f.t.Helper()
	table := proxy.TableOf(f.Cluster.Current())
	for host, isHeld := range want {
		apitest.WantEqual(f.t, when+", "+host+" is held", table.Reach(host, "/cart").Why == route.OnHold, isHeld)
	}
}

func TestPathAloneSparesOnlyOtherApplications(t *testing.T) {
	for name, c := range map[string]struct {
		owner, other string
		want         map[string]bool
	}{
		"a site by alias beside another":         {"a.example", "b.example", map[string]bool{"a.example": true, "b.example": false}},
		"a site by alias beside a wildcard":      {"a.example", "*.example", map[string]bool{"a.example": true, "b.example": false}},
		"a site by alias and its own root":       {"a.example", "a.example", map[string]bool{"a.example": true}},
		"a site by alias beside stock servers":   {"a.example", "localhost", map[string]bool{"a.example": true, "z.example": false}},
		"a site by alias below a front end":      {"a.example", "*", map[string]bool{"a.example": true, "z.example": false}},
		"stock servers beside a site":            {"localhost", "b.example", map[string]bool{"z.example": true, "b.example": false}},
		"stock servers below a front end":        {"localhost", "*", map[string]bool{"z.example": true}},
		"workers for all hosts above a site's /": {"*", "b.example", map[string]bool{"z.example": true, "b.example": true}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHoldFixture(t)
			f.Cluster.AddWorker(t, "owner", "mycluster", c.owner, "/cart")
			f.Cluster.AddWorker(t, "other", "mycluster", c.other, "/")
			f.change("hold", "").WantStatus(200)
			f.wantHeld("at first", c.want)
			f.stop("owner")
			f.change("hold", "").WantStatus(200)
			f.wantHeld("without its worker", c.want)
			f.Cluster.AddWorker(t, "owner", "mycluster", "new.example", "/cart")
			f.wantHeld("under a new name", map[string]bool{"new.example": true})
			f.change("release", "").WantStatus(200)
			apitest.WantEqual(t, "the holds after the release", len(f.Cluster.Current().AppHolds()), 0)
		})
	}
}

func TestPathAloneSparesAllAliasesIfTheyAreIgnored(t *testing.T) {
	f := newHoldFixture(t, siteOf("shop"))
	f.Cluster.EditSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	f.Cluster.AddWorker(t, "shop-1", "shop", "localhost", "/cart")
	f.Cluster.AddWorker(t, "other", "mycluster", "localhost", "/")
	f.change("hold", "").WantStatus(200)
	f.wantHeld("at first", map[string]bool{"shop.example": true, "localhost": false, "z.example": false})
}

func TestPathAloneSparesOtherSitesThatRulesPublish(t *testing.T) {
	f := newHoldFixture(t)
	f.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{
			{Hosts: []string{"outlet.example"}, Action: "route", Balancer: "shop"},
			{Hosts: []string{"blog.example", "*.blogs.example"}, Action: "route", Balancer: "blog"},
		}
	})
	f.Cluster.AddWorker(t, "shop-1", "shop", "localhost", "/cart")
	f.Cluster.AddWorker(t, "blog-1", "blog", "localhost", "/")
	f.change("hold", `, "all_names": true`).WantStatus(200)
	want := map[string]bool{"outlet.example": true, "blog.example": false, "a.blogs.example": false}
	f.wantHeld("at first", want)
	f.stop("shop-1")
	f.wantHeld("without its worker", want)
}

func TestSparedSiteIsHeldWhileItHasThePath(t *testing.T) {
	f := newHoldFixture(t, siteOf("shop"), siteOf("other"))
	f.Cluster.AddWorker(t, "shop-1", "shop", "localhost", "/cart")
	f.Cluster.AddWorker(t, "other-1", "other", "localhost", "/")
	f.change("hold", "").WantStatus(200)
	f.wantHeld("at first", map[string]bool{"shop.example": true, "other.example": false})
	f.Cluster.AddWorker(t, "other-2", "other", "localhost", "/cart")
	f.wantHeld("with a new worker", map[string]bool{"shop.example": true, "other.example": true})
}

func TestPathAloneCountsTheSiteOfAStoppedWorker(t *testing.T) {
	f := newHoldFixture(t, siteOf("shop"), siteOf("other"))
	f.Cluster.AddWorker(t, "shop-1", "shop", "localhost", "/cart")
	f.Cluster.AddWorker(t, "shop-2", "shop", "localhost", "/")
	f.Cluster.AddWorker(t, "other-1", "other", "localhost", "/cart")
	f.stop("shop-1")
	f.change("hold", "").WantRejected(400, "context")
	held := apitest.Decode[api.Drain](f.change("hold", `, "all_names": true`), 200)
	apitest.WantEqual(t, "the applications", held.Applications, []string{"other.example/cart", "shop.example/cart"})
	f.wantHeld("with all names", map[string]bool{"shop.example": true, "other.example": true})
}

func TestWorkerThatLeftBeforeItsSiteWasDeclaredIsNoOtherSite(t *testing.T) {
	f := newHoldFixture(t)
	f.Cluster.AddWorker(t, "shop-1", "shop", "localhost", "/cart")
	f.stop("shop-1")
	f.Cluster.EditSettings(t, func(s *fsm.Settings) { s.Sites = []fsm.Site{siteOf("shop")} })
	f.Cluster.AddWorker(t, "shop-2", "shop", "localhost", "/cart")
	apitest.WantEqual(t, "the sites", appid.Strings(appid.SitesAt(f.Cluster.Current(), "/cart")), []string{"shop.example/cart"})
}

func TestPathAloneCoversEveryTenant(t *testing.T) {
	f := newHoldFixture(t)
	f.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/cart", Hosts: []string{"b.example"}, SessionTimeout: 300_000}}
	})
	f.Cluster.AddWorker(t, "owner", "mycluster", "a.example", "/cart")
	f.Cluster.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "owner", Aliases: []string{"a.example", "b.example"}, Contexts: []fsm.Path{"/cart"}})
	f.Cluster.AddWorker(t, "other", "mycluster", "c.example", "/")
	f.change("hold", "").WantStatus(200)
	f.wantHeld("at first", map[string]bool{"a.example": true, "b.example": true, "c.example": false})
}

func TestPathAloneStaysHeldWhenItsSiteIsDeclared(t *testing.T) {
	f := newHoldFixture(t)
	f.Cluster.AddWorker(t, "owner", "shop", "localhost", "/cart")
	f.Cluster.AddWorker(t, "other", "mycluster", "c.example", "/")
	f.change("hold", "").WantStatus(200)
	f.Cluster.EditSettings(t, func(s *fsm.Settings) { s.Sites = []fsm.Site{siteOf("shop")} })
	f.wantHeld("with the site", map[string]bool{"shop.example": true, "c.example": false})
}

func TestPathAloneSparesASiteBelowTheRoot(t *testing.T) {
	blog := siteOf("blog")
	blog.Path = "/cart"
	f := newHoldFixture(t, siteOf("shop"), blog)
	f.Cluster.AddWorker(t, "shop-1", "shop", "localhost", "/cart/api")
	f.Call("POST /api/v1/contexts/hold", `{"context": "/cart/api"}`).WantStatus(200)
	table := proxy.TableOf(f.Cluster.Current())
	apitest.WantEqual(t, "the shop", table.Reach("shop.example", "/cart/api").Why, route.OnHold)
	apitest.WantEqual(t, "the blog", table.Reach("blog.example", "/cart/api").Why, route.NoWorker)
}
