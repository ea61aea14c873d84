package sharedsettings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func settingsWithSite() *fsm.Settings {
	s := fsm.DefaultSettings()
	s.Voters, s.DefaultBalancer = 1, "general"
	s.Sites = []fsm.Site{{Hosts: []string{"shop.example"}, Path: "/shop", Balancer: "shop"}}
	return &s
}

func TestSiteCannotHaveTheDefaultBalancerOfTheCluster(t *testing.T) {
	for text, want := range map[string]string{
		"shared: {sites: [{hosts: [a.example], balancer: general}]}":   "shared.sites[0].balancer: general: must not be shared.default_balancer",
		"shared: {default_balancer: shop}":                             "shared.default_balancer: shop: is the balancer of the site shop.example/shop",
		"shared: {sites: [{hosts: [a.example], balancer: mycluster}]}": "<nil>",
	} {
		var b Bodies
		if err := b.Check([]byte(text), false); err != nil {
			t.Errorf("%s is refused for every cluster: %v", text, err)
		}
		_, _, err := b.Merge([]byte(text), settingsWithSite(), true)
		if !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s: error %v, want %s", text, err, want)
		}
	}
}

func TestChangeThatOmitsSitesKeepsThem(t *testing.T) {
	next, _, err := new(Bodies).Merge([]byte("shared: {no_context_status: 410}"), settingsWithSite(), true)
	if err != nil || len(next.Sites) != 1 {
		t.Errorf("settings %+v, error %v", next, err)
	}
}

func TestStaticWorkerOfASiteKeepsItsDefinition(t *testing.T) {
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: settingsWithSite()})
	for _, contexts := range [][]string{{"/other", "/shop"}, {"/shop"}} {
		w := config.Worker{Name: "w", URL: "http://127.0.0.1:1", Balancer: "shop", Load: 1, Contexts: contexts}
		s = statetest.MustApply(t, s, RegistrationCommands(w, s.Node("w"))...)
		if got := StaticWorkers(s, "general")["w"]; !SameWorker(got, w.Canonical("general")) {
			t.Errorf("the state has %s, want %s", got, w)
		}
	}
}
