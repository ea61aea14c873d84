package sharedsettings

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/statetest"
)

func TestStaticWorkerWithoutHostsNamesTheSitesThatItAffects(t *testing.T) {
	for name, c := range map[string]struct {
		alias string
		path  fsm.Path
		hosts []string
		warns bool
	}{
		"above its path":  {"shop.example", "/", nil, true},
		"at its path":     {"shop.example", "/api", nil, true},
		"below its path":  {"shop.example", "/api/v1", nil, false},
		"beside its path": {"shop.example", "/ap", nil, false},
		"no site name":    {"localhost", "/", nil, false},
		"with hosts":      {"shop.example", "/", []string{"api.example"}, false},
	} {
		s := statetest.MustApply(t, statetest.Newest(t),
			fsm.Command{Op: fsm.OpConfig, Route: "shop-1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}},
			fsm.Command{Op: fsm.OpEnable, Route: "shop-1", Aliases: []string{c.alias}, Contexts: []fsm.Path{c.path}})
		w := config.Worker{Name: "api-1", URL: "http://10.0.0.5:9000", Contexts: []string{"/api"}, Hosts: c.hosts}
		got := strings.Join(Warnings(s, RegistrationCommands(w.Canonical("mycluster"), nil)), "\n")
		if (got != "") != c.warns || strings.Contains(got, "for /api of shop.example") != c.warns {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestDeclaredSiteEndsTheWarningAboutAStaticWorker(t *testing.T) {
	for _, balancer := range []string{"shop", "api"} {
		settings := fsm.DefaultSettings()
		settings.Sites = []fsm.Site{{Hosts: []string{balancer + ".example"}, Path: "/", Balancer: balancer}}
		s := statetest.MustApply(t, statetest.Newest(t),
			fsm.Command{Op: fsm.OpConfig, Route: "shop-1", Config: &fsm.NodeConfig{Balancer: "shop", Type: "http", Host: "10.0.0.1", Port: 80}},
			fsm.Command{Op: fsm.OpEnable, Route: "shop-1", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/"}},
			fsm.Command{Op: fsm.OpSettings, Settings: &settings})
		w := config.Worker{Name: "api-1", URL: "http://10.0.0.5:9000", Contexts: []string{"/api"}, Balancer: "api"}
		if got := CatchAllWarnings(s, RegistrationCommands(w, nil)); len(got) > 0 {
			t.Errorf("with a site for %s: got %q", balancer, got)
		}
	}
}
