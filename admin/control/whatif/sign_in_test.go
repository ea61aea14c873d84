package whatif

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestSignInPageThatASiteTakesIsReported(t *testing.T) {
	const want = "auth.sign_in_url: tool.example/oauth2/start goes to the site's balancer tool, not to the worker login, so browsers cannot sign in. " +
		"Start the rules with {path_prefix: /oauth2, action: route, balancer: login, auth: {type: none}}"
	auth := fsm.Auth{Type: "forward", URL: "http://10.0.0.2:4180/oauth2/auth", SignInURL: "/oauth2/start?rd=$uri"}
	signIn := fsm.Rule{Auth: auth}
	with := func(change func(*fsm.Rule)) fsm.Rule {
		r := signIn
		change(&r)
		return r
	}
	exempt := fsm.Rule{PathPrefix: "/oauth2", Auth: fsm.Auth{Type: "none"}}
	routed := fsm.Rule{PathPrefix: "/oauth2", Action: "route", Balancer: "login", Auth: exempt.Auth}
	routedElsewhere := routed
	routedElsewhere.Hosts = []string{"other.example"}
	for name, c := range map[string]struct {
		rules        []fsm.Rule
		toolContext  fsm.Path // in addition to /
		loginHasSite bool
		isReported   bool
	}{
		"all hosts":                {rules: []fsm.Rule{exempt, signIn}, isReported: true},
		"the site's host":          {rules: []fsm.Rule{exempt, with(func(r *fsm.Rule) { r.Hosts = []string{"tool.example"} })}, isReported: true},
		"a pattern of hosts":       {rules: []fsm.Rule{with(func(r *fsm.Rule) { r.Hosts = []string{"*.example"} })}, isReported: true},
		"one path":                 {rules: []fsm.Rule{with(func(r *fsm.Rule) { r.PathPrefix = "/admin" })}, isReported: true},
		"a route without balancer": {rules: []fsm.Rule{{PathPrefix: "/oauth2", Action: "route", Auth: exempt.Auth}, signIn}, isReported: true},
		"a route for another host": {rules: []fsm.Rule{routedElsewhere, signIn}, isReported: true},
		"the service has a site":   {rules: []fsm.Rule{exempt, signIn}, loginHasSite: true, isReported: true},

		"a route to the service": {rules: []fsm.Rule{routed, signIn}},
		"a redirect":             {rules: []fsm.Rule{{PathPrefix: "/oauth2", Action: "redirect", Status: 302, To: "https://login.example/"}, signIn}},
		"a host without a site":  {rules: []fsm.Rule{exempt, with(func(r *fsm.Rule) { r.Hosts = []string{"other.example"} })}},
		"the site is exempt":     {rules: []fsm.Rule{{Hosts: []string{"tool.example"}, Auth: exempt.Auth}, signIn}},
		"an absolute URL":        {rules: []fsm.Rule{with(func(r *fsm.Rule) { r.Auth.SignInURL = "https://login.example/oauth2/start" })}},
		"the site's own page":    {rules: []fsm.Rule{with(func(r *fsm.Rule) { r.Auth.SignInURL = "/login" })}},
		"the site's own context": {rules: []fsm.Rule{exempt, signIn}, toolContext: "/oauth2"},
		"another site's context": {rules: []fsm.Rule{with(func(r *fsm.Rule) { r.Auth.URL = "http://10.0.0.3/verify" })}, loginHasSite: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := statetest.Newest(t)
			settings := *s.Settings()
			settings.Rules = c.rules
			settings.Sites = []fsm.Site{{Hosts: []string{"tool.example"}, Path: "/", Balancer: "tool"}}
			if c.loginHasSite {
				settings.Sites = append(settings.Sites, fsm.Site{Hosts: []string{"login.test"}, Path: "/", Balancer: "login"})
			}
			s = statetest.MustApply(t, s,
				fsm.Command{Op: fsm.OpSettings, Settings: &settings},
				fsm.Command{Op: fsm.OpConfig, Route: "tool", Config: &fsm.NodeConfig{Balancer: "tool", Type: "http", Host: "10.0.0.1", Port: 80}},
				fsm.Command{Op: fsm.OpEnable, Route: "tool", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}},
				fsm.Command{Op: fsm.OpConfig, Route: "login", Config: &fsm.NodeConfig{Balancer: "login", Type: "http", Host: "10.0.0.2", Port: 4180}},
				fsm.Command{Op: fsm.OpEnable, Route: "login", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/oauth2"}})
			if c.toolContext != "" {
				s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpEnable, Route: "tool", Aliases: []string{"localhost"}, Contexts: []fsm.Path{c.toolContext}})
			}
			got := slices.DeleteFunc(warningsAfter(s, nil), func(w string) bool { return !strings.Contains(w, "sign_in_url") })
			if c.isReported && (len(got) != 1 || !strings.HasSuffix(got[0], want)) {
				t.Errorf("got %q, want %q", got, want)
			}
			if !c.isReported && len(got) > 0 {
				t.Errorf("unexpected %q", got)
			}
		})
	}
}
