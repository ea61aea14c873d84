package proxy

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

// An application at / is published under /app, and a login service has the context /auth.
func TestPathOfANeighborGetsNoPrefix(t *testing.T) {
	untold := fsm.Rule{PathPrefix: "/app", ReplacePrefix: "/"}
	told := untold
	told.RequestHeaders.Set = headerPairs("X-Forwarded-Prefix", "/app")
	routed := told
	routed.Action, routed.Balancer = "route", "mycluster"
	before := func(r fsm.Rule) []fsm.Rule {
		r.PathPrefix = "/auth"
		return []fsm.Rule{r, told}
	}
	toLogin := fsm.Rule{PathPrefix: "/auth", Action: "route", Balancer: "login"}
	allToLogin := fsm.Rule{Action: "route", Balancer: "login"}
	routedUntold := untold
	routedUntold.Action, routedUntold.Balancer = "route", "mycluster"
	toSelf := fsm.Rule{PathPrefix: "/old", Action: "route", Balancer: "mycluster"}
	loginSite := []fsm.Site{{Hosts: []string{"localhost"}, Path: "/auth", Balancer: "login"}}
	for name, c := range map[string]struct {
		rules         []fsm.Rule
		sites         []fsm.Site
		loginBalancer string
		path, want    string
	}{
		"the login service":             {rules: []fsm.Rule{told}, path: "/auth/realms", want: "/auth/realms"},
		"a query and a fragment":        {rules: []fsm.Rule{told}, path: "/auth?a=b#c", want: "/auth?a=b#c"},
		"a path with the prefix":        {rules: []fsm.Rule{told}, path: "/app/login", want: "/app/login"},
		"the header is ignored":         {rules: []fsm.Rule{told}, path: "/login", want: "/app/login"},
		"a similar path":                {rules: []fsm.Rule{told}, path: "/authors", want: "/app/authors"},
		"the application is not told":   {rules: []fsm.Rule{untold}, path: "/auth/realms", want: "/app/auth/realms"},
		"the path alone is rejected":    {rules: before(fsm.Rule{Action: "reject", Status: 404}), path: "/auth/x", want: "/app/auth/x"},
		"the path alone is rewritten":   {rules: before(fsm.Rule{ReplacePrefix: "/auth/v2"}), path: "/auth/x", want: "/app/auth/x"},
		"the application has that path": {rules: []fsm.Rule{routed}, loginBalancer: "login", path: "/auth/x", want: "/app/auth/x"},

		"a rule publishes the path":        {rules: []fsm.Rule{routed, toLogin}, loginBalancer: "login", path: "/auth/x", want: "/auth/x"},
		"a site publishes the path":        {rules: []fsm.Rule{routed}, sites: loginSite, loginBalancer: "login", path: "/auth/x", want: "/auth/x"},
		"a rule publishes another path":    {rules: []fsm.Rule{routed, toLogin}, loginBalancer: "login", path: "/login", want: "/app/login"},
		"a rule publishes all paths":       {rules: []fsm.Rule{routed, allToLogin}, loginBalancer: "login", path: "/auth/x", want: "/app/auth/x"},
		"a rule publishes the application": {rules: []fsm.Rule{routed, toSelf}, loginBalancer: "login", path: "/old/x", want: "/app/old/x"},
		"a routed application is not told": {rules: []fsm.Rule{routedUntold, toLogin}, loginBalancer: "login", path: "/auth/x", want: "/app/auth/x"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, nil)
			r.register("app", startWorker(t, respondWith("HTTP/1.1 302 Found\r\nLocation: http://localhost"+c.path+
				"\r\nSet-Cookie: a=b; Path="+c.path+"\r\nContent-Length: 0\r\n\r\n")))
			r.register("login", startWorker(t, respondWith("HTTP/1.1 204 No Content\r\n\r\n")), func(n *fsm.NodeConfig) { n.Balancer = c.loginBalancer })
			r.apply(
				fsm.Command{Op: fsm.OpEnable, Route: "login", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/auth"}},
				fsm.Command{Op: fsm.OpRemove, Route: "login", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}},
			)
			r.setRules(c.rules...)
			settings := *r.state.Settings()
			settings.Sites = c.sites
			r.apply(fsm.Command{Op: fsm.OpSettings, Settings: &settings})
			header := r.get("/app/orders").Header
			if got := header.Get("Location"); got != "http://localhost"+c.want {
				t.Errorf("Location: %s, want the path %s", got, c.want)
			}
			if got := header.Get("Set-Cookie"); got != "a=b; Path="+c.want {
				t.Errorf("Set-Cookie: %s, want the path %s", got, c.want)
			}
		})
	}
}
