package fsm

import (
	"strings"
	"testing"
)

func TestFinalizationAndRestoreKeepWorkersWithoutASiteInService(t *testing.T) {
	worker := func(balancer, aliases string, then ...Command) []Command {
		return append([]Command{
			{Op: OpConfig, Route: "w1", Config: &NodeConfig{Balancer: balancer, Type: "http", Host: "w1", Port: 8080}},
			{Op: OpEnable, Route: "w1", Aliases: strings.Split(aliases, ","), Contexts: []Path{"/app"}},
			{Op: OpStatus, Route: "w1", Load: 50},
		}, then...)
	}
	routeTo := func(balancer string) func(*Settings) {
		return func(s *Settings) {
			s.Rules = []Rule{{Hosts: []string{"old.example"}, Action: "route", Balancer: balancer}}
		}
	}
	withoutSites := func(s *Settings) { s.Sites = nil }
	withoutAliases := func(s *Settings) { s.UseAlias = "false" }
	expire := Command{Op: OpExpire, Route: "w1"}
	static := worker("", "localhost")
	static[0].Config.Fixed = true
	tcp := []Command{{Op: OpConfig, Route: "w1", Config: &NodeConfig{Balancer: "db", Type: "tcp", Host: "w1", Port: 5432}}}
	for name, c := range map[string]struct {
		commands     []Command
		change       func(*Settings)
		needsSetting bool
	}{
		"stock worker":                    {worker("", "localhost"), nil, true},
		"stock WildFly":                   {worker("other", "default-host,localhost"), nil, true},
		"starting worker":                 {worker("", "localhost")[:1], nil, true},
		"failed worker":                   {worker("", "localhost", expire), nil, true},
		"stopped worker":                  {worker("", "localhost", Command{Op: OpRemove, Route: "w1", Whole: true}), func(s *Settings) { s.RemoveDelay = 0 }, true},
		"worker that has joined the site": {append(worker("", "localhost", Command{Op: OpRemove, Route: "w1", Whole: true}), worker("shop", "localhost")...), nil, false},
		"outage":                          {worker("", "localhost", expire), func(s *Settings) { s.RemoveDelay = 0 }, true},
		"rule for the default balancer":   {worker("", "localhost"), routeTo("mycluster"), true},
		"ignored alias":                   {worker("", "docs.example"), withoutAliases, true},
		"no worker":                       {nil, nil, false},
		"no site":                         {worker("", "localhost"), withoutSites, false},
		"worker of the site":              {worker("shop", "localhost"), nil, false},
		"alias":                           {worker("", "localhost,docs.example"), nil, false},
		"alias for all hosts":             {worker("", "*"), withoutAliases, false},
		"rule for the balancer":           {worker("beta", "localhost"), routeTo("Beta"), false},
		"static worker":                   {static, nil, false},
		"TCP worker":                      {tcp, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			settings := DefaultSettings()
			settings.Sites = []Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}
			if c.change != nil {
				c.change(&settings)
			}
			old := applyAccepted(t, raisedState(t, siteRequiredSchema-1), append([]Command{{Op: OpSettings, Settings: &settings}}, c.commands...)...)
			if old.RequiresSite() {
				t.Error("a site is required before the finalization")
			}
			raise := Command{Op: OpSchema, Origin: FromOperator, Version: siteRequiredSchema}
			finalized, results := mustApply(t, old, Entry{Schema: old.Schema(), Time: old.Time(), Commands: []Command{raise}})
			isInHistory := strings.Contains(results[0].Events[len(results[0].Events)-1].Detail, "serve_without_site")
			if finalized.Settings().ServeWithoutSite != c.needsSetting || isInHistory != c.needsSetting {
				t.Errorf("the finalization stores %t, with the events %+v", finalized.Settings().ServeWithoutSite, results[0].Events)
			}
			empty := raisedState(t, SchemaVersion)
			restored := applyAccepted(t, empty, restoreCommands(empty, old)...)
			if restored.Settings().ServeWithoutSite != c.needsSetting {
				t.Errorf("the restore stores %t", restored.Settings().ServeWithoutSite)
			}
		})
	}
}

func TestRestoreOfAFinalizedClusterLeavesOutTheSameWorkers(t *testing.T) {
	settings := DefaultSettings()
	settings.Sites = []Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}
	empty := raisedState(t, SchemaVersion)
	backup := applyAccepted(t, empty, append(startWorker("w1", "", ""), Command{Op: OpSettings, Settings: &settings})...)
	if restored := applyAccepted(t, empty, restoreCommands(empty, backup)...); !restored.RequiresSite() {
		t.Error("the restore has published the worker")
	}
}

func TestRestoreOfAnEarlierBackupKeepsTheSetting(t *testing.T) {
	settings := DefaultSettings()
	settings.Sites = []Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}
	backup := applyAccepted(t, raisedState(t, siteRequiredSchema-1), Command{Op: OpSettings, Settings: &settings})
	settings.ServeWithoutSite = true
	now := applyAccepted(t, raisedState(t, SchemaVersion), Command{Op: OpSettings, Settings: &settings})
	if applyAccepted(t, now, restoreCommands(now, backup)...).RequiresSite() {
		t.Error("the restore would leave out the workers that have started since the backup")
	}
}

func TestKeepDoesNotProtectAWorkerThatIsLeftOut(t *testing.T) {
	for isServed, want := range map[bool]bool{false: true, true: false} {
		settings := DefaultSettings()
		settings.Sites, settings.ServeWithoutSite = []Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}, isServed
		s := applyAccepted(t, raisedState(t, SchemaVersion), append(startWorker("w1", "", ""), Command{Op: OpSettings, Settings: &settings})...)
		drain := Command{Op: OpDrain, Origin: FromOperator, Route: "w1"}
		drain.SetKeep(1, nil)
		if _, results := mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time(), Commands: []Command{drain}}); (results[0].Code == OK) != want {
			t.Errorf("with serve_without_site %t: %+v", isServed, results[0])
		}
	}
}
