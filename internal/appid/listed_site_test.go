package appid

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func listShop(s *fsm.Settings) {
	s.Applications = []fsm.Application{
		{Context: "/", Hosts: []string{"tenant.example"}},
		{Context: "/api", Hosts: []string{"shop.example", "api.example"}},
		{Context: "/", Hosts: []string{"shop.example", "www.shop.example"}},
	}
}

var shopHold = &fsm.AppHold{Alias: "Shop.example", Path: "/"}

func TestListedSiteIncludesVirtualHostsWithoutForeignNames(t *testing.T) {
	s, _ := fsm.Preview(stateWith(t, listShop), fsm.RememberHosts("shop2", "node8"))
	site := ListedSiteOf(s, shopHold)
	worker := &fsm.Node{Route: "w1"}
	for aliases, want := range map[string]bool{
		"shop.example":                        true,
		"SHOP.example:80 www.shop.example":    true,
		"shop.example localhost default-host": true,
		"shop.example node7":                  true,
		"shop.example localhost node8":        true,
		"shop.example shop2":                  false, // looks like a machine, but is a known site
		"shop.example tenant.example":         false,
		"shop.example api.example":            false, // listed for another path
		"www.shop.example":                    false,
	} {
		if got := site.Includes(s, worker, strings.Fields(aliases)); got != want {
			t.Errorf("%s: got %t", aliases, got)
		}
	}
}

func TestListedSiteIsEmptyIfHostsAreSeparated(t *testing.T) {
	hosts := []string{"shop.example"}
	for name, c := range map[string]struct {
		rules    []fsm.Rule
		sites    []fsm.Site
		includes bool
	}{
		"balancer by host": {rules: []fsm.Rule{{Hosts: hosts, Action: "route", Balancer: "prod"}}},
		"declared site":    {sites: []fsm.Site{{Hosts: hosts, Path: "/", Balancer: "prod"}}},
		"balancer by path": {rules: []fsm.Rule{{PathPrefix: "/a", Action: "route", Balancer: "prod"}}, includes: true},
		"rule for a host":  {rules: []fsm.Rule{{Hosts: hosts, Action: "route"}}, includes: true},
	} {
		s := stateWith(t, func(s *fsm.Settings) {
			listShop(s)
			s.Rules = c.rules
			s.Sites = c.sites
		})
		if got := ListedSiteOf(s, shopHold).Includes(s, &fsm.Node{Route: "w1"}, hosts); got != c.includes {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestListedSiteNeedsAnItemForTheHeldPath(t *testing.T) {
	s := stateWith(t, listShop)
	site := ListedSiteOf(s, &fsm.AppHold{Alias: "node7", Path: "/"})
	if site.Includes(s, &fsm.Node{Route: "w1"}, []string{"node7"}) {
		t.Error("an unlisted name has a site")
	}
}

func TestListedSiteIncludesAHostOnlyWithAllItsWorkers(t *testing.T) {
	listed := stateWith(t, listShop)
	shop := withWorker(t, listed, "w1", "", "shop.example www.shop.example localhost", "/")
	twoVHosts := withWorker(t, listed, "w1", "", "tenant.example", "/")
	twoVHosts = withWorker(t, twoVHosts, "w1", "", "shop.example www.shop.example", "/")
	for name, c := range map[string]struct {
		state *fsm.State
		host  string
		want  bool
	}{
		"no worker":                {listed, "www.shop.example", false},
		"one worker":               {shop, "WWW.shop.example:443", true},
		"unlisted alias":           {shop, "localhost", false},
		"second virtual host":      {twoVHosts, "www.shop.example", true},
		"also without the name":    {withWorker(t, shop, "w2", "", "www.shop.example", "/"), "www.shop.example", false},
		"another path of the host": {withWorker(t, shop, "w2", "", "www.shop.example", "/api"), "www.shop.example", true},
		"another host":             {withWorker(t, shop, "w2", "", "tenant.example", "/"), "www.shop.example", true},
	} {
		if got := ListedSiteOf(c.state, shopHold).IncludesHost(c.state, c.host); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
