package fsm

import (
	"strings"
	"testing"
)

func TestSettingsOfSchema6AwaitIt(t *testing.T) {
	for key, change := range map[string]func(*Settings){
		"applications[0].route_cookie":      func(s *Settings) { s.Applications[0].RouteCookie = "AUTH_SESSION_ID" },
		"applications[0].failover":          func(s *Settings) { s.Applications[0].Failover = new(false) },
		"applications[0].worker_tls.verify": func(s *Settings) { s.Applications[0].VerifyWorkers = "none" },
		"applications[0].locality":          func(s *Settings) { s.Applications[0].IgnoresZones = true },
		"zones":                             func(s *Settings) { s.Zones = []Zone{{Name: "dc1"}} },
		"rules[0].encoded_backslash":        func(s *Settings) { s.Rules[0].EncodedBackslash = "keep" },
	} {
		settings := DefaultSettings()
		settings.Applications = []Application{{Context: "/", SessionCookie: "ROUTEID"}}
		settings.Rules = []Rule{{Trace: new(true)}}
		c, state := Command{Op: OpSettings, Settings: &settings}, New()
		state.cluster.value.Schema = 5
		if why := state.NotYet(&c); why != "" {
			t.Fatalf("without %s: %s", key, why)
		}
		change(&settings)
		if why := state.NotYet(&c); why != notRaisedYet || !strings.Contains(settings.check(5), key) {
			t.Errorf("%s in schema version 5: %q", key, why)
		}
		state.cluster.value.Schema = 6
		if why := state.NotYet(&c) + settings.check(6); why != "" {
			t.Errorf("%s in schema version 6: %s", key, why)
		}
	}
}

func TestJudgeAwaitsSchema8(t *testing.T) {
	settings := DefaultSettings()
	settings.Rules = []Rule{{Judge: new(false)}}
	c, state := Command{Op: OpSettings, Settings: &settings}, New()
	state.cluster.value.Schema = 7
	if why := state.NotYet(&c); why != notRaisedYet || !strings.Contains(settings.check(7), "rules[0].judge") {
		t.Errorf("in schema version 7: %q", why)
	}
	state.cluster.value.Schema = 8
	if why := state.NotYet(&c) + settings.check(8); why != "" {
		t.Errorf("in schema version 8: %s", why)
	}
}

func TestCookieDomainAwaitsSchema9(t *testing.T) {
	settings := DefaultSettings()
	settings.Applications = []Application{{Context: "/", SessionCookie: "ROUTEID", CookieDomain: "shop.example"}}
	c := Command{Op: OpSettings, Settings: &settings}
	why := raisedState(t, 8).NotYet(&c)
	if why != notRaisedYet || !strings.Contains(settings.check(8), "applications[0].affinity_cookie_domain") {
		t.Errorf("in schema version 8: %q", why)
	}
	mustAccept(t, raisedState(t, 9), c)
}

func TestWaitWorkerOfAnApplicationAwaitsSchema10(t *testing.T) {
	settings := DefaultSettings()
	settings.Applications = []Application{{Context: "/", WaitWorker: new(5)}}
	c := Command{Op: OpSettings, Settings: &settings}
	for _, schema := range []uint16{1, 8, 9} {
		why := raisedState(t, schema).NotYet(&c)
		if why != notRaisedYet {
			t.Errorf("in schema version %d: %q", schema, why)
		}
	}
	if why := raisedState(t, 10).NotYet(&c); why != "" {
		t.Errorf("in schema version 10: %q", why)
	}
}
