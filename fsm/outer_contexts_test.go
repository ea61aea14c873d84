package fsm

import "testing"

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
