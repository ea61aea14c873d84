package whatif

import (
	"cmp"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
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
		got := strings.Join(warningsAfter(s, sharedsettings.RegistrationCommands(w.Canonical("mycluster"), nil)), "\n")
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
		if got := catchAllWarnings(&Change{Before: s, Commands: sharedsettings.RegistrationCommands(w, nil)}); len(got) > 0 {
			t.Errorf("with a site for %s: got %q", balancer, got)
		}
	}
}

func TestStaticWorkerWithoutHostsMustNotShareANamedSite(t *testing.T) {
	const api = `{name: api-1, url: "http://10.0.0.5:9000", contexts: [/api]`
	rule := func(r fsm.Rule) func(*fsm.Settings) { return func(s *fsm.Settings) { s.Rules = []fsm.Rule{r} } }
	existing := config.Worker{Name: "api-1", URL: "http://10.0.0.5:9000", Contexts: []string{"/api"}, Load: 100}
	for name, c := range map[string]struct {
		alias     string
		settings  func(*fsm.Settings)
		exists    bool
		workers   string
		isRefused bool
	}{
		"no hosts":              {workers: api + "}", isRefused: true},
		"a standby":             {workers: api + ", load: 0}", isRefused: true},
		"another balancer":      {workers: api + ", balancer: api}", isRefused: true},
		"a restricted site":     {workers: api + "}", settings: rule(fsm.Rule{AllowClients: []string{"10.0.0.0/8"}}), isRefused: true},
		"a further context":     {workers: `{name: api-1, url: "http://10.0.0.5:9000", contexts: [/api, /v2]}`, exists: true, isRefused: true},
		"all hosts":             {workers: api + `, hosts: ["*"]}`},
		"its own host":          {workers: api + ", hosts: [api.example]}"},
		"another load factor":   {workers: api + ", load: 50}", exists: true},
		"unchanged":             {workers: api + "}", exists: true},
		"a further pool member": {workers: api + `}, {name: api-2, url: "http://10.0.0.6:9000", contexts: [/api]}`, exists: true},
		"a stock server":        {workers: api + "}", alias: "localhost"},
		"aliases are ignored":   {workers: api + "}", settings: func(s *fsm.Settings) { s.UseAlias = "false" }},
		"its balancer is named": {workers: api + ", balancer: api}", settings: rule(fsm.Rule{PathPrefix: "/api", Action: "route", Balancer: "api"})},
		"the site's is named":   {workers: api + "}", settings: rule(fsm.Rule{Hosts: []string{"staging.example"}, Action: "route", Balancer: "shop"})},
		"the path is rejected":  {workers: api + "}", settings: rule(fsm.Rule{Hosts: []string{"shop.example"}, PathPrefix: "/api", Action: "reject", Status: 404})},
		"the site is declared": {workers: api + "}", settings: func(s *fsm.Settings) {
			s.Sites = []fsm.Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}
		}},
		"the site comes with it": {workers: api + `}, {name: a, url: "http://10.0.0.6:9000", hosts: [a.example]}`, alias: "localhost"},
	} {
		settings := fsm.DefaultSettings()
		if c.settings != nil {
			c.settings(&settings)
		}
		before := statetest.MustApply(t, fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
			fsm.Command{Op: fsm.OpSettings, Settings: &settings},
			fsm.Command{Op: fsm.OpConfig, Route: "shop-1", Config: &fsm.NodeConfig{Balancer: "shop", Type: "http", Host: "10.0.0.1", Port: 80}},
			fsm.Command{Op: fsm.OpEnable, Route: "shop-1", Aliases: []string{cmp.Or(c.alias, "shop.example")}, Contexts: []fsm.Path{"/"}})
		if c.exists {
			before = before.PreviewAll(sharedsettings.RegistrationCommands(existing, nil))
		}
		bodies, text := new(sharedsettings.Bodies), []byte("shared: {workers: ["+c.workers+"]}")
		commands, _, err := bodies.PlanStaticWorkers(text, before, &settings)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := sharedRequests(&Change{Before: before, Commands: commands, Workers: bodies.Workers(text)})
		if (len(got) > 0) != c.isRefused || (c.isRefused && !strings.HasSuffix(got[0].Detail, " of shop.example")) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
