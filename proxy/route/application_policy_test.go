package route

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// twoSites returns a fixture with the sites a.example and b.example at "/" in one balancer. Workers
// 1 and 2 of each site share a domain, and worker 3 has another.
func twoSites(t *testing.T, change func(site string, c *fsm.NodeConfig), applications ...fsm.Application) *fixture {
	t.Helper()
	w := newFixture()
	for i, name := range []string{"a1", "a2", "a3", "b1", "b2", "b3"} {
		c := nodeConfig(9000 + i)
		c.Domain, c.StickyForce = name[:1]+map[bool]string{true: "-west", false: "-east"}[name[1] == '3'], false
		if change != nil {
			change(name[:1], c)
		}
		for _, cmd := range []fsm.Command{{Op: fsm.OpConfig, Route: fsm.JVMRoute(name), Config: c},
			appCommand(fsm.OpEnable, name, name[:1]+".example", "/"), statusCommand(name, 100)} {
			if c.Fixed {
				cmd.Origin = fsm.FromOperator
			}
			w.apply(t, cmd)
		}
	}
	w.setApplicationItems(t, applications...)
	return w
}

func (w *fixture) setApplicationItems(t *testing.T, applications ...fsm.Application) {
	t.Helper()
	s := fsm.DefaultSettings()
	s.Applications = applications
	if res := w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s}); res[0].Mess != "" {
		t.Fatal(res[0].Mess)
	}
}

func siteRequest(site, cookie string) *Request {
	path, _ := ParsePath("/", PathOptions{})
	return new(NewFacts(site+".example", path, []string{cookie}))
}

// explainedSteps returns the details of the steps of a request's explanation, one per line.
func (w *fixture) explainedSteps(f *Request) (text string) {
	for _, s := range Explain(w.table, f).Steps {
		text += s.Detail + "\n"
	}
	return text
}

func TestRouteCookieAppliesToOneApplication(t *testing.T) {
	w := twoSites(t, nil, fsm.Application{Context: "/", Hosts: []string{"a.example"}, RouteCookie: "SID"})
	for _, c := range []struct{ site, cookie, sticky string }{
		{"a", "JSESSIONID=x.a1; SID=y.a2", "a2"},
		{"a", "JSESSIONID=x.a1", ""},
		{"b", "SID=y.b2; JSESSIONID=x.b3", "b3"},
		{"b", "SID=y.b2", ""},
	} {
		var d Decision
		f := siteRequest(c.site, c.cookie)
		allocs := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
		if d.Wanted != c.sticky || d.Sticky != (c.sticky != "") || allocs > 0 || len(d.AppendCookies(nil, f, Response{})) > 0 {
			t.Errorf("%s with %s: route %q, sticky %t, %v allocations", c.site, c.cookie, d.Wanted, d.Sticky, allocs)
		}
		if steps := w.explainedSteps(f); strings.Contains(steps, "route_cookie is SID") != (c.site == "a") {
			t.Errorf("%s is explained as:\n%s", c.site, steps)
		}
	}
	w.setApplicationItems(t, fsm.Application{Context: "/", Hosts: []string{"a.example"}, RouteCookie: "OTHER"})
	if d := Decide(w.table, siteRequest("a", "SID=y.a2; OTHER=z.a3")); d.Wanted != "a3" {
		t.Errorf("route %q after a change of the setting", d.Wanted)
	}
}

func TestFailoverAppliesToOneApplication(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		// The balancer's setting is the opposite of site a's.
		w := twoSites(t, func(_ string, c *fsm.NodeConfig) { c.StickyForce = allowed },
			fsm.Application{Context: "/", Hosts: []string{"a.example"}, Failover: &allowed})
		for _, name := range []string{"a1", "a3", "b1", "b3"} {
			w.apply(t, appCommand(fsm.OpStop, name, name[:1]+".example", "/"))
		}
		for site, leaves := range map[string]bool{"a": allowed, "b": !allowed} {
			if d := Decide(w.table, siteRequest(site, "JSESSIONID=x."+site+"1")); d.Node == nil || d.Node.Route != site+"2" {
				t.Errorf("failover %t: a session of %s1 does not stay in its domain: %s", allowed, site, d.Why)
			}
			f := siteRequest(site, "JSESSIONID=x."+site+"3")
			if d := Decide(w.table, f); (d.Node != nil) != leaves || (!leaves && (d.Why != Forced || d.Status != 503)) {
				t.Errorf("failover %t: a session of %s3: %s", allowed, site, d.Why)
			}
			if steps := w.explainedSteps(f); strings.Contains(steps, "the application's failover is") != (site == "a") {
				t.Errorf("%s is explained as:\n%s", site, steps)
			}
		}
		if d := Decide(w.table, siteRequest("a", "JSESSIONID=x.b2")); d.Node == nil {
			t.Errorf("failover %t: the session of another application: %s", allowed, d.Why)
		}
	}
}

func staticSiteA(site string, c *fsm.NodeConfig) {
	if site == "a" {
		c.Fixed, c.Cookie = true, "ROUTEID"
	}
}

func TestFailoverFalsePinsSessionsOfStaticWorkers(t *testing.T) {
	w := twoSites(t, staticSiteA, fsm.Application{Context: "/", Failover: new(false)})
	f := siteRequest("a", "ROUTEID=.a3")
	f.Avoid(w.table.Node("a3"))
	if d := Decide(w.table, f); d.Why != Forced {
		t.Errorf("got %s", d.Why)
	}
}

func TestAffinityCookieOfOneSiteLeavesAnotherAlone(t *testing.T) {
	ownSetting := fsm.Application{Context: "/", Hosts: []string{"b.example"}, Failover: new(true)}
	for name, w := range map[string]*fixture{
		"static workers":                    twoSites(t, staticSiteA),
		"static workers and a setting of b": twoSites(t, staticSiteA, ownSetting),
		"application":                       twoSites(t, nil, fsm.Application{Context: "/", Hosts: []string{"a.example"}, SessionCookie: "ROUTEID"}),
	} {
		for _, value := range []string{".b1", ".gone", "secret"} {
			var d Decision
			f := siteRequest("b", "ROUTEID="+value+"; JSESSIONID=x.b2")
			allocs := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
			if set := d.AppendCookies(nil, f, Response{}); d.Node.Route != "b2" || len(set) > 0 || allocs > 0 {
				t.Errorf("%s: ROUTEID=%s reaches %s and sets %q, with %v allocations", name, value, d.Node.Route, set, allocs)
			}
		}
		f := siteRequest("a", "JSESSIONID=x.a2")
		d := Decide(w.table, f)
		if set := string(d.AppendCookies(nil, f, Response{})); !strings.HasPrefix(set, "ROUTEID=.a2;") {
			t.Errorf("%s: site a sets %q", name, set)
		}
	}
}

// respond returns quorate's cookies for a response with the given Set-Cookie values, as the proxy does.
func respond(d *Decision, f *Request, setCookies ...string) (own string, isNewConflict bool) {
	var r Response
	for _, setCookie := range setCookies {
		isNewConflict = d.ReadCookie(&r, f, setCookie) || isNewConflict
	}
	lines := d.AppendCookies(nil, f, r)
	for _, setCookie := range setCookies {
		lines = YieldCookie(lines, setCookie)
	}
	return string(lines), isNewConflict
}

func TestAffinityCookieYieldsToTheApplication(t *testing.T) {
	w := twoSites(t, nil, fsm.Application{Context: "/", SessionCookie: "SID"})
	exchange := func(cookie string, setCookies ...string) (pair string, isNewConflict bool) {
		f := siteRequest("a", cookie+"; JSESSIONID=x.a1")
		d := Decide(w.table, f)
		own, isNewConflict := respond(&d, f, setCookies...)
		if strings.Count(own, "\n") > 1 {
			t.Errorf("a request with %q sets %q", cookie, own)
		}
		pair, _, _ = strings.Cut(own, ";")
		return pair, isNewConflict
	}
	for cookie, want := range map[string]string{
		"": "SID=.a1", "SID=.gone": "SID=.a1", "SID=a1": "SID=.a1",
		"SID=secret": "SID_ALT=.a1", "SID=secret.gone": "SID_ALT=.a1", "SID=secret.a2": "SID_ALT=.a2",
		"SID=secret; SID_ALT=.a2": "", "SID=secret; SID_ALT=.gone": "SID_ALT=.a1",
	} {
		if got, _ := exchange(cookie); got != want {
			t.Errorf("a request with %q sets %q, want %q", cookie, got, want)
		}
	}
	for _, c := range []struct {
		request, response, want string
		conflicts               bool
	}{
		{"", "SID2=secret", "SID=.a1", false},
		{"", "SID=", "", false},
		{"", "SID=deleted; max-age=0", "", false},
		{"", "SID=deleted; Max-Age=-1", "", false},
		{"", "SID=deleted; Expires=Thu, 01 Jan 1970 00:00:00 GMT", "", false},
		{"", "SID=deleted; expires=Thu, 01-Jan-1970 00:00:10 GMT", "", false},
		{"", "SID=.a1", "", false},
		{"SID=.a2", "SID=secret; Path=/x", "SID_ALT=.a2", true},
	} {
		if len(w.table.CookieConflicts()) > 0 {
			t.Fatalf("there is a conflict before %s", c.response)
		}
		if got, conflicts := exchange(c.request, c.response); got != c.want || conflicts != c.conflicts {
			t.Errorf("a response with %s: sets %q, conflict %t", c.response, got, conflicts)
		}
	}
	if got, _ := exchange("SID=.a2"); got != "" {
		t.Errorf("a client that has quorate's value gets %q", got)
	}
	got, _ := exchange("JSESSIONID=x.a2")
	if _, again := exchange("SID=.a2", "SID=other"); got != "SID_ALT=.a2" || again || w.table.CookieConflicts()["a2"] != "SID" {
		t.Errorf("after the conflict: sets %q, reported again %t, conflicts %v", got, again, w.table.CookieConflicts())
	}
	if steps := w.explainedSteps(siteRequest("a", "JSESSIONID=x.a2")); !strings.Contains(steps, "use route_cookie") {
		t.Errorf("the conflict is explained as:\n%s", steps)
	}
	w.setApplicationItems(t, fsm.Application{Context: "/", SessionCookie: "ROUTEID"})
	if got, _ := exchange(""); got != "ROUTEID=.a1" || len(w.table.CookieConflicts()) > 0 {
		t.Errorf("with another name: sets %q, conflicts %v", got, w.table.CookieConflicts())
	}
}

func TestOnlyACookieThatTheClientDidNotSendIsAConflict(t *testing.T) {
	for _, c := range []struct {
		request, response string
		conflicts         bool
	}{
		{"SID=mine", "SID=mine", false},
		{"SID=a1", "SID=a1", false},
		{"SID=a/b", "SID=a%2Fb", false},
		{"SID=.a/b", "SID=%2Ea%2Fb", false},
		{"SID=.a1; SID=mine", "SID=mine", false},
		{"x=1, SID =mine", "SID=mine", false},
		{strings.Repeat("SID=.a1; ", maxAffinityEntries) + "SID=a/b", "SID=a%2Fb", false},
		{"SID=a1", "SID=YTE", false},
		{"", "SID=secret; Expires=Fri, 31 Dec 9999 00:00:00 GMT", true},
		{"", "SID=secret; Max-Age=60; Expires=Thu, 01 Jan 1970 00:00:00 GMT", true},
		{"other=1", "SID=secret", true},
		{"SID=.a1", "SID=secret", true},
	} {
		w := twoSites(t, nil, fsm.Application{Context: "/", SessionCookie: "SID"})
		f := siteRequest("a", c.request)
		d := Decide(w.table, f)
		rest, conflicts := respond(&d, f, c.response)
		if strings.Contains(rest, "SID=") || conflicts != c.conflicts || d.Context.setsCookie("SID") != c.conflicts {
			t.Errorf("%s in response to %s: sets %q, conflict %t", c.response, c.request, rest, conflicts)
		}
	}
}

func TestWeakestVerificationIsTheLeastStrictOfAWorker(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/full", "/ca")
	w.start(t, 2, "localhost", 100, "/full")
	w.start(t, 3, "localhost", 100, "/ca", "/default")
	w.setApplicationItems(t, fsm.Application{Context: "/full", VerifyWorkers: "full"}, fsm.Application{Context: "/ca", VerifyWorkers: "ca"})
	for worker, want := range map[fsm.JVMRoute]string{"w1": "ca", "w2": "full", "w3": "none", "unknown": "none"} {
		if got := w.table.WeakestVerification(worker, "none"); got != want {
			t.Errorf("%s: %s, want %s", worker, got, want)
		}
	}
}

func TestCookieConflictOfAStaticWorkerEndsWithASetting(t *testing.T) {
	w := twoSites(t, staticSiteA)
	for site, setCookie := range map[string]string{"a": "ROUTEID=secret", "b": "=nameless"} {
		f := siteRequest(site, "JSESSIONID=x."+site+"1")
		d := Decide(w.table, f)
		respond(&d, f, setCookie)
	}
	if got, want := w.table.CookieConflicts(), (map[fsm.JVMRoute]string{"a1": "ROUTEID"}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, app := range []fsm.Application{{Context: "/", RouteCookie: "ROUTEID"}, {Context: "/", SessionCookie: "OTHER"}} {
		w.setApplicationItems(t, app)
		if got := w.table.CookieConflicts(); len(got) > 0 {
			t.Errorf("%+v: got %v", app, got)
		}
	}
}

func TestBareRouteOfARemovedWorkerIsOverwritten(t *testing.T) {
	w := twoSites(t, nil, fsm.Application{Context: "/", SessionCookie: "SID"})
	w.apply(t, leaveCommand("a1"))
	w.now += time.Minute.Milliseconds()
	w.apply(t, fsm.Command{Op: fsm.OpTick, Origin: fsm.FromSystem})
	f := siteRequest("a", "SID=a1; JSESSIONID=x.a2")
	d := Decide(w.table, f)
	if got := string(d.AppendCookies(nil, f, Response{})); !strings.HasPrefix(got, "SID=.a2;") {
		t.Errorf("got %q", got)
	}
}

func TestFailoverFalseForcesNothingWithoutStickySessions(t *testing.T) {
	w := twoSites(t, func(_ string, c *fsm.NodeConfig) { c.Sticky = false }, fsm.Application{Context: "/", Failover: new(false)})
	if d := Decide(w.table, siteRequest("a", "")); d.Policy.Force {
		t.Errorf("got %+v", d.Policy)
	}
}

func TestVerificationIsExplainedOnlyForAnHTTPSWorker(t *testing.T) {
	w := twoSites(t, func(site string, c *fsm.NodeConfig) {
		if site == "a" {
			c.Type = "https"
		}
	})
	wantSteps(t, w.table, siteRequest("a", ""), "tls")
	w.setApplicationItems(t, fsm.Application{Context: "/", VerifyWorkers: "ca"})
	wantSteps(t, w.table, siteRequest("a", ""), "tls", "the application's worker_tls.verify is ca, which overrides upstream.tls.verify")
	wantSteps(t, w.table, siteRequest("b", ""), "tls")
}
