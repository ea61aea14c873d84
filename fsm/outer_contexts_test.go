package fsm

import (
	"slices"
	"strings"
	"testing"
)

// sitesAroundShop gives prod a site below its context /shop, and the balancer home a site with the given hosts, if any.
func sitesAroundShop(s *State, hostsOfHome ...string) Command {
	c := prodSites(s, "p.example")
	c.Settings.Sites[0].Path = "/shop/v1"
	if len(hostsOfHome) > 0 {
		c.Settings.Sites = append(c.Settings.Sites, Site{hostsOfHome, "/", "home"})
	}
	return c
}

func TestNewSiteCannotTakeTheNameOfAHeldOuterContext(t *testing.T) {
	s := stages(t, SchemaVersion)
	s = mustAccept(t, s, sitesAroundShop(s))
	s = mustAccept(t, s, shopIntent(OpHold, "", "p.example"))
	wantSiteConflict(t, s, sitesAroundShop(s, "p.example"), "quorate release --context p.example/shop")
	mustAccept(t, s, sitesAroundShop(s, "other.example"))
}

func TestWildcardSiteOwnsTheNameOfAnOuterContext(t *testing.T) {
	s := stages(t, SchemaVersion)
	s = mustAccept(t, s, sitesAroundShop(s, "*.example"))
	if _, balancer := s.SiteOfContext("p.example", "/shop"); balancer != "home" {
		t.Errorf("got the balancer %q, want home", balancer)
	}
}

func TestItemOfAContextThatBecomesOuterNeedsItsBalancer(t *testing.T) {
	s := stages(t, SchemaVersion)
	c := prodSites(s, "p.example")
	c.Settings.Applications = []Application{{Context: "/shop", Hosts: []string{"p.example"}}}
	s = mustAccept(t, s, c)
	c = sitesAroundShop(s, "p.example")
	wantSiteConflict(t, s, c, "add an item with that context and balancer")
	c.Settings.Applications = append(c.Settings.Applications, Application{Context: "/shop", Balancer: "prod"})
	mustAccept(t, s, c)
}

func TestOuterContextsEncloseASiteOrAreTheTargetOfARewrite(t *testing.T) {
	s := stages(t, SchemaVersion)
	c := sitesAroundShop(s, "p.example")
	c.Settings.Sites = append(c.Settings.Sites, Site{[]string{"q.example"}, "/", "prod"})
	c.Settings.Rules = []Rule{{PathPrefix: "/shop/v1/new", ReplacePrefix: "/next"}}
	s = mustAccept(t, s, c, Command{Op: OpEnable, Origin: FromWorker, Route: "prod-green", Aliases: []string{"localhost"},
		Contexts: []Path{"/next", "/other", "/shop/v1/inner"}})
	for url, want := range map[string][]Path{
		"p.example/shop/v1":       {"/next", "/shop"},
		"p.example/shop/v1/inner": nil,
		"q.example/":              nil,
		"r.example/shop/v1":       nil,
	} {
		host, path, _ := strings.Cut(url, "/")
		if got := s.OuterContexts(host, Path("/"+path)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

func TestNameOfAnotherSite(t *testing.T) {
	s := stages(t, SchemaVersion)
	s = mustAccept(t, s, sitesAroundShop(s, "p.example"))
	for _, c := range []struct {
		host            string
		context         Path
		hosts, balancer string
		want            bool
	}{
		{"p.example", "/shop", "p.example", "prod", true},
		{"p.example", "/shop/v1", "p.example", "prod", false},
		{"p.example", "/shop/v1", "p.example q.example", "prod", true},
		{"r.example", "/shop", "p.example", "prod", false},
		{"p.example", "/shop", "p.example", "stage", false},
	} {
		if got := s.IsNameOfAnotherSite(c.host, c.context, strings.Fields(c.hosts), c.balancer); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestSiteHostsMustMatchExactly(t *testing.T) {
	s := withProdSites(t, stages(t, SchemaVersion), "p.example,q.example")
	for hosts, want := range map[string]bool{"p.example q.example": true, "q.example p.example": false, "p.example": false, "": false} {
		if got := s.AreSiteHosts(strings.Fields(hosts)); got != want {
			t.Errorf("%q: got %t", hosts, got)
		}
	}
}

func TestItemOfASiteAppliesOnlyInItsBalancer(t *testing.T) {
	for _, schema := range []uint16{explicitSchema - 1, explicitSchema} {
		s := stages(t, schema)
		c := prodSites(s, "p.example")
		c.Settings.Applications = []Application{
			{Context: "/shop", Hosts: []string{"p.example", "q.example"}},
			{Context: "/shop", Hosts: []string{"p.example"}, Balancer: "beta"},
		}
		s = mustAccept(t, s, c)
		for _, x := range []struct {
			alias, balancer string
			hasItem         bool
		}{
			{"p.example", "prod", true},
			{"p.example", "beta", true},
			{"q.example", "laptops", true},
			{"p.example", "laptops", schema < explicitSchema},
		} {
			item := s.Application("/shop", []string{x.alias}, x.balancer)
			if hasItem := len(item.Hosts) > 0; hasItem != x.hasItem {
				t.Errorf("schema %d, %+v: got %+v", schema, x, item)
			}
		}
	}
}
