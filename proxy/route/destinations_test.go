package route

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func ofBalancer(name string) []fsm.Condition {
	return when(fsm.Condition{Field: "registered_balancer", Equals: name})
}

// outsideRequest returns a request from a client that no allowlist has.
func (w *fixture) outsideRequest(t *testing.T, url string, m *Matched) *Request {
	t.Helper()
	at := strings.IndexByte(url, '/')
	f := NewFacts(url[:at], Path{}, nil)
	f.Client = netip.MustParseAddr("192.0.2.1")
	if _, why := w.table.ParseTarget(&f, m, url[at:], PathOptions{}, nil); why != None {
		t.Fatalf("%s: %s", url, why)
	}
	w.table.Match(&f, m)
	return &f
}

func TestRequestPassesTheAccessRulesOfTheBalancerThatServesIt(t *testing.T) {
	office := []string{"10.0.0.0/8"}
	allowlist := fsm.Rule{When: ofBalancer("api"), AllowClients: office}
	adminOnly := fsm.Rule{When: ofBalancer("api"), PathPrefix: "/api/admin", AllowClients: office}
	reject := fsm.Rule{When: ofBalancer("api"), PathPrefix: "/api/admin", Action: "reject", Status: 410}
	toAPI := fsm.Rule{Hosts: []string{"shop.example"}, PathPrefix: "/api", Action: "route", Balancer: "api"}
	with := func(change func(*fsm.Rule)) fsm.Rule {
		r := toAPI
		change(&r)
		return r
	}
	for name, c := range map[string]struct {
		rules     []fsm.Rule
		url, want string
	}{
		"allowlist":                     {[]fsm.Rule{toAPI, allowlist}, "shop.example/api/", "403"},
		"other requests of the site":    {[]fsm.Rule{toAPI, allowlist}, "shop.example/", "shop"},
		"the route has an exception":    {[]fsm.Rule{with(func(r *fsm.Rule) { r.AllowClients = []string{"all"} }), allowlist}, "shop.example/api/", "api"},
		"the URL's balancer":            {[]fsm.Rule{toAPI, {When: ofBalancer("shop"), AllowClients: office}}, "shop.example/api/", "403"},
		"exception for the URL only":    {[]fsm.Rule{toAPI, {When: ofBalancer("shop"), AllowClients: []string{"all"}}, {AllowClients: office}}, "shop.example/api/", "403"},
		"rejection":                     {[]fsm.Rule{toAPI, reject}, "shop.example/api/admin", "410"},
		"beside the rejection":          {[]fsm.Rule{toAPI, reject}, "shop.example/api/x", "api"},
		"exception to the rejection":    {[]fsm.Rule{toAPI, {Path: "/api/admin/ok", Action: "route"}, reject}, "shop.example/api/admin/ok", "api"},
		"general rejection":             {[]fsm.Rule{toAPI, allowlistOf("other"), {Action: "reject"}}, "shop.example/api/", "api"},
		"rejection of other balancers":  {[]fsm.Rule{toAPI, {When: when(fsm.Condition{Field: "registered_balancer", Equals: "shop", Not: true}), Action: "reject"}}, "shop.example/api/", "api"},
		"rewritten path":                {[]fsm.Rule{{Path: "/go", RewritePath: "/api/admin", Action: "route", Balancer: "api"}, adminOnly}, "shop.example/go", "403"},
		"empty segment":                 {[]fsm.Rule{toAPI, adminOnly}, "shop.example/api//admin", "403"},
		"encoded slash":                 {[]fsm.Rule{with(func(r *fsm.Rule) { r.EncodedSlash = "keep" }), adminOnly}, "shop.example/api/admin%2Fx", "403"},
		"encoded backslash":             {[]fsm.Rule{with(func(r *fsm.Rule) { r.EncodedBackslash = "keep" }), adminOnly}, "shop.example/api/admin%5Cx", "403"},
		"a hidden balancer has the URL": {[]fsm.Rule{{Hosts: []string{"beta.example"}, Action: "route", Balancer: "beta"}, allowlistOf("intranet")}, "other/tools/x", "403"},
	} {
		w := newFixture()
		w.change(t, func(s *fsm.Settings) {
			s.Sites = []fsm.Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}, {Hosts: []string{"api.example"}, Path: "/", Balancer: "api"}}
			s.Rules, s.ServeWithoutSite = c.rules, true
		})
		for balancer, path := range map[string]string{"shop": "/", "api": "/api", "intranet": "/", "beta": "/tools"} {
			w.startIn(t, balancer, balancer, "localhost", path)
		}
		var m Matched
		f := w.outsideRequest(t, c.url, &m)
		d := Decide(w.table, f)
		got := strconv.Itoa(d.Status)
		if d.Node != nil {
			got = d.Node.Route
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, d.describeOutcome(), c.want)
		}
	}
}

func TestLoginOfAGuardBringsItsRedirectToHTTPS(t *testing.T) {
	password := fsm.Auth{Type: "basic", File: "/etc/users"}
	login := fsm.Rule{When: ofBalancer("api"), Auth: password}
	redirect := fsm.Rule{When: ofBalancer("api"), RedirectToHTTPS: new(true)}
	both := fsm.Rule{When: ofBalancer("api"), Auth: password, RedirectToHTTPS: new(true)}
	plain := fsm.Rule{RedirectToHTTPS: new(false)}
	rewrite := fsm.Rule{Path: "/go", RewritePath: "/api/admin"}
	admin := func(auth fsm.Auth) fsm.Rule {
		return fsm.Rule{PathPrefix: "/api/admin", Auth: auth, RedirectToHTTPS: new(true)}
	}
	for name, c := range map[string]struct {
		rules        []fsm.Rule
		url          string
		isRedirected bool
	}{
		"a path without an application": {[]fsm.Rule{both}, "api.example/", true},
		"two rules":                     {[]fsm.Rule{redirect, login}, "api.example/", true},
		"a later exception":             {[]fsm.Rule{both, plain}, "api.example/", true},
		"an earlier exception":          {[]fsm.Rule{plain, both}, "api.example/", false},
		"another host":                  {[]fsm.Rule{both}, "other.example/", false},
		"a rewritten path":              {[]fsm.Rule{rewrite, admin(password)}, "api.example/go", true},
		"no login":                      {[]fsm.Rule{rewrite, admin(fsm.Auth{Type: "none"})}, "api.example/go", false},
	} {
		w := newFixture()
		w.change(t, func(s *fsm.Settings) {
			s.Sites = []fsm.Site{{Hosts: []string{"api.example"}, Path: "/", Balancer: "api"}}
			s.Rules = c.rules
		})
		w.startIn(t, "api", "api", "localhost", "/api")
		if d := Decide(w.table, w.outsideRequest(t, c.url, new(Matched))); (d.Status == 308) != c.isRedirected {
			t.Errorf("%s: got %s", name, d.describeOutcome())
		}
	}
}

func TestAllowlistOfADestinationBringsNoRedirectToHTTPS(t *testing.T) {
	allowlist := allowlistOf("api")
	allowlist.RedirectToHTTPS = new(true)
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"api.example"}, Path: "/", Balancer: "api"}}
		s.Rules = []fsm.Rule{allowlist}
	})
	w.startIn(t, "api", "api", "localhost", "/api")
	for url, want := range map[string]int{"api.example/api/": 308, "api.example/": 403} {
		if d := Decide(w.table, w.outsideRequest(t, url, new(Matched))); d.Status != want {
			t.Errorf("%s: got %s, want %d", url, d.describeOutcome(), want)
		}
	}
}

func allowlistOf(balancer string) fsm.Rule {
	return fsm.Rule{When: ofBalancer(balancer), AllowClients: []string{"10.0.0.0/8"}}
}

func TestSessionDoesNotChooseABalancerWithOtherAccessRules(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{When: ofBalancer("public"), AllowClients: []string{"all"}}, {AllowClients: []string{"10.0.0.0/8"}}}
	})
	w.startIn(t, "open", "public", "localhost", "/")
	if d := Decide(w.table, w.outsideRequest(t, "a/", new(Matched))); d.Node == nil {
		t.Fatalf("the public balancer alone: got %s", d.describeOutcome())
	}
	w.startIn(t, "closed", "secret", "localhost", "/")
	if d := Decide(w.table, w.outsideRequest(t, "a/;jsessionid=1.closed", new(Matched))); d.Why != NotAllowed {
		t.Errorf("got %s", d.describeOutcome())
	}
}

func TestStaticWorkerDoesNotExemptTheRegisteredOnesOfItsBalancer(t *testing.T) {
	w := staticFixture(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{
			{PathPrefix: "/go", ReplacePrefix: "/app", Action: "route"},
			{When: when(fsm.Condition{Field: "registered_balancer"}), AllowClients: []string{"10.0.0.0/8"}},
		}
	}, "static mycluster /app")
	if d := Decide(w.table, w.outsideRequest(t, "a/go/", new(Matched))); d.Node == nil {
		t.Fatalf("the static worker alone: got %s", d.describeOutcome())
	}
	w.startIn(t, "registered", "mycluster", "localhost", "/app")
	if d := Decide(w.table, w.outsideRequest(t, "a/go/", new(Matched))); d.Why != NotAllowed {
		t.Errorf("got %s", d.describeOutcome())
	}
}

func TestApplicationThatAppearsAfterTheAccessRulesIsNotReached(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{allowlistOf("intranet")} })
	f := w.outsideRequest(t, "a/", new(Matched))
	w.startIn(t, "closed", "intranet", "localhost", "/")
	if d := Decide(w.table, f); d.Node != nil || d.Status != 503 {
		t.Errorf("got %s", d.describeOutcome())
	}
}

func TestAccessRulesOfTheDestinationAllocateNothing(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/api", Action: "route", Balancer: "api"}, allowlistOf("api")}
	})
	w.startIn(t, "api", "api", "localhost", "/api")
	var m Matched
	f := w.outsideRequest(t, "a/api/", &m)
	if n := testing.AllocsPerRun(10, func() { m.Reset(); w.table.Match(f, &m) }); n > 0 || Decide(w.table, f).Why != NotAllowed {
		t.Errorf("%v allocations", n)
	}
}
