package route

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// domainFixture has two static workers with an affinity cookie, to which an application gives a domain.
func domainFixture(t *testing.T, domain string) *fixture {
	w := staticFixture(t, nil, "a1 x /", "a2 x /")
	w.setApplicationItems(t, fsm.Application{Context: "/", CookieDomain: domain})
	return w
}

func publicRequest(host string, cookies ...string) *Request {
	f := pathRequest("/", cookies...)
	f.PublicHost = host
	return f
}

// visitHost routes a request with the cookies in jar, stores those of the response and returns the decision.
func visitHost(t *testing.T, w *fixture, jar http.CookieJar, host string) Decision {
	t.Helper()
	u := &url.URL{Scheme: "http", Host: host, Path: "/"}
	var pairs []string
	for _, c := range jar.Cookies(u) {
		pairs = append(pairs, c.String())
	}
	f := publicRequest(host, strings.Join(pairs, "; "))
	f.host = host
	d := Decide(w.table, f)
	d.Begin()
	d.End()
	for line := range strings.Lines(string(d.AppendCookies(nil, f, Response{}))) {
		c, err := http.ParseSetCookie(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		jar.SetCookies(u, []*http.Cookie{c})
	}
	return d
}

func TestCookieDomainAppliesOnlyToItsHosts(t *testing.T) {
	w := domainFixture(t, "shop.example")
	for host, isWithin := range map[string]bool{
		"shop.example": true, "Pay.Shop.Example:8443": true,
		"myshop.example": false, "example": false, "localhost": false, "10.0.0.1:80": false, "[::1]:80": false, "shop.example.": false, "": false,
	} {
		f := publicRequest(host)
		d := Decide(w.table, f)
		want, explained := "ROUTEID=.a1; Path=/; HttpOnly\n", "affinity_cookie_domain shop.example does not apply"
		if isWithin {
			want = "ROUTEID=.a1|.domain:shop.example; Path=/; Domain=shop.example; HttpOnly\n"
			explained = "affinity_cookie_domain is shop.example"
		}
		if got := string(d.AppendCookies(nil, f, Response{})); got != want {
			t.Errorf("%q: sets %q, want %q", host, got, want)
		}
		steps := w.explainedSteps(f)
		if !strings.Contains(steps, explained) || !strings.Contains(steps, "the response sets ROUTEID") {
			t.Errorf("%q: the steps are\n%s", host, steps)
		}
	}
}

func TestCookiesOfSeveralDomains(t *testing.T) {
	const (
		wide       = "|.domain:shop.example"
		narrow     = "|.domain:eu.shop.example"
		deleteHost = "ROUTEID=; Max-Age=0; Path=/; HttpOnly\n"
		deleteEU   = "ROUTEID=; Max-Age=0; Path=/; Domain=eu.shop.example; HttpOnly\n"
		bindA1     = "ROUTEID=.a1" + wide + "; Path=/; Domain=shop.example; HttpOnly\n"
		bindA2     = "ROUTEID=.a2" + wide + "; Path=/; Domain=shop.example; HttpOnly\n"
	)
	for name, c := range map[string]struct {
		setting, cookies string
		worker, want     string
	}{
		"bound":                  {"shop.example", "ROUTEID=.a2" + wide, "a2", ""},
		"setting added":          {"shop.example", "ROUTEID=.a2", "a2", deleteHost + bindA2},
		"stale host-only cookie": {"shop.example", "ROUTEID=.a1; ROUTEID=.a2" + wide, "a2", ""},
		"stale narrower cookie":  {"shop.example", "ROUTEID=.a1" + narrow + "; ROUTEID=.a2" + wide, "a2", ""},
		"setting widened":        {"shop.example", "ROUTEID=.a2" + narrow, "a2", deleteHost + deleteEU + bindA2},
		"setting narrowed":       {"eu.shop.example", "ROUTEID=.a2" + wide, "a2", ""},
		"setting removed":        {"", "ROUTEID=.a2" + wide, "a2", ""},
		"removed, and failover":  {"", "ROUTEID=.gone" + wide, "a1", deleteHost + bindA1},
		"forged domain":          {"", "ROUTEID=.gone|.domain:other.example", "a1", "ROUTEID=.a1; Path=/; HttpOnly\n"},
		"forged top level":       {"", "ROUTEID=.gone|.domain:example", "a1", "ROUTEID=.a1; Path=/; HttpOnly\n"},
		"application's cookie":   {"shop.example", "ROUTEID=own", "a1", strings.ReplaceAll(deleteHost+bindA1, "ROUTEID", "ROUTEID_ALT")},
	} {
		w := domainFixture(t, c.setting)
		f := publicRequest("www.eu.shop.example", c.cookies)
		if c.worker == "a1" {
			f.Avoid(Decide(w.table, pathRequest("/", "ROUTEID=.a2")).Node)
		}
		var d Decision
		set := make([]byte, 0, 1024)
		allocations := testing.AllocsPerRun(10, func() {
			d.Decide(w.table, f)
			set = d.AppendCookies(set[:0], f, Response{})
		})
		if d.Node.Route != c.worker || string(set) != c.want || allocations > 0 {
			t.Errorf("%s: %s sets %q with %v allocations, want %s and %q", name, d.Node.Route, set, allocations, c.worker, c.want)
		}
	}
}

// net/http's jar does not distinguish a host-only cookie from one whose domain is that host.
func TestExistingSessionSpreadsToSubdomains(t *testing.T) {
	w := staticFixture(t, nil, "a1 x /", "a2 x /")
	jar, _ := cookiejar.New(nil)
	visit := func(host string) Decision { return visitHost(t, w, jar, host) }
	own, stale := visit("shop.example").Node.Route, visit("pay.shop.example").Node.Route
	if own == stale {
		t.Fatalf("both hosts are bound to %s", own)
	}
	w.setApplicationItems(t, fsm.Application{Context: "/", CookieDomain: "shop.example"})
	for _, host := range []string{"shop.example", "pay.shop.example", "new.shop.example", "shop.example"} {
		if d := visit(host); d.Node.Route != own || !d.Sticky {
			t.Errorf("%s reaches %s, want the session on %s", host, d.Node.Route, own)
		}
	}
}

func TestTimeOfLastUseHasTheCookieDomain(t *testing.T) {
	w := staticFixture(t, nil, "a1 x /")
	w.setApplicationItems(t, fsm.Application{Context: "/", CookieDomain: "shop.example", SessionTimeout: 60_000})
	name := string(appendLastUseName(nil, "ROUTEID", "a1"))
	f := publicRequest("pay.shop.example", "ROUTEID=.a1|.domain:shop.example; "+name+"=1")
	d := Decide(w.table, f)
	deleteHost := name + "=; Max-Age=0; Path=/; HttpOnly\n"

	set := make([]byte, 0, 1024)
	allocations := testing.AllocsPerRun(10, func() { set = d.AppendCookies(set[:0], f, Response{}) })
	renewal := string(set)
	if !strings.HasPrefix(renewal, deleteHost+name+"=") || !strings.HasSuffix(renewal, "; Path=/; Domain=shop.example; HttpOnly\n") || allocations > 0 {
		t.Errorf("a renewal sets %q with %v allocations", renewal, allocations)
	}
	w.setApplicationItems(t, fsm.Application{Context: "/", CookieDomain: "shop.example"})
	d = Decide(w.table, f)
	deletion := string(d.AppendCookies(nil, f, Response{}))
	if want := deleteHost + name + "=; Max-Age=0; Path=/; Domain=shop.example; HttpOnly\n"; deletion != want {
		t.Errorf("without a timeout, a response sets %q, want %q", deletion, want)
	}
}

func TestHostCookieGetsNoDomain(t *testing.T) {
	w := staticFixture(t, nil, "a1 x /")
	w.setApplicationItems(t, fsm.Application{Context: "/", SessionCookie: "__Host-ROUTE", CookieDomain: "shop.example"})
	f := publicRequest("shop.example")
	d := Decide(w.table, f)
	if got, want := string(d.AppendCookies(nil, f, Response{})), "__Host-ROUTE=.a1; Path=/; Secure; HttpOnly; SameSite=None\n"; got != want {
		t.Errorf("sets %q, want %q", got, want)
	}
}

// The shop's cookie also reaches the blog, whose workers have the same context and cookie name.
func TestOtherSiteInTheDomainKeepsTheSession(t *testing.T) {
	for _, blogBalancer := range []string{"x", "y"} {
		w := newFixture()
		for i, worker := range []struct{ route, balancer, host string }{
			{"a1", "x", "shop.example"},
			{"a2", "x", "shop.example"},
			{"b1", blogBalancer, "blog.shop.example"},
			{"b2", blogBalancer, "blog.shop.example"},
		} {
			c := nodeConfig(9000 + i)
			c.Fixed, c.Cookie, c.Balancer = true, "ROUTEID", worker.balancer
			for _, cmd := range []fsm.Command{
				{Op: fsm.OpConfig, Route: fsm.JVMRoute(worker.route), Config: c},
				appCommand(fsm.OpEnable, worker.route, worker.host, "/"),
				statusCommand(worker.route, 100),
			} {
				cmd.Origin = fsm.FromOperator
				w.apply(t, cmd)
			}
		}
		w.setApplicationItems(t, fsm.Application{Context: "/", Hosts: []string{"shop.example"}, CookieDomain: "shop.example"})
		jar, _ := cookiejar.New(nil)
		sessions := map[string]string{}
		for _, host := range []string{"shop.example", "blog.shop.example"} {
			sessions[host] = visitHost(t, w, jar, host).Node.Route
		}
		for _, host := range []string{"shop.example", "blog.shop.example", "shop.example"} {
			if d := visitHost(t, w, jar, host); d.Node.Route != sessions[host] || !d.Sticky {
				t.Errorf("with the blog in balancer %s: %s reaches %s, want the session on %s", blogBalancer, host, d.Node.Route, sessions[host])
			}
		}

		// A failover replaces only the entry of its own site.
		f := siteRequest("shop", "ROUTEID=.a1|.b1|.domain:shop.example")
		f.Avoid(w.table.Node("a1"))
		d := Decide(w.table, f)
		set := make([]byte, 0, 1024)
		allocations := testing.AllocsPerRun(10, func() { set = d.AppendCookies(set[:0], f, Response{}) })
		if !strings.Contains(string(set), "\nROUTEID=.b1|.a2|.domain:shop.example;") || allocations > 0 {
			t.Errorf("with the blog in balancer %s: a failover sets %q with %v allocations", blogBalancer, set, allocations)
		}
	}
}

// A cookie for the context's path would take precedence over the new one, which is for "/".
func TestWideningDeletesCookiesOfTheContextPath(t *testing.T) {
	w := staticFixture(t, nil, "a1 x /ui,/api")
	w.setApplicationItems(t, fsm.Application{Context: "/ui", CookieDomain: "shop.example"})
	f := pathRequest("/ui", "ROUTEID=.a1")
	f.PublicHost = "shop.example"
	d := Decide(w.table, f)
	want := "ROUTEID=; Max-Age=0; Path=/; HttpOnly\n" +
		"ROUTEID=.a1|.domain:shop.example; Path=/; Domain=shop.example; HttpOnly\n" +
		"ROUTEID=; Max-Age=0; Path=/ui; HttpOnly\n" +
		"ROUTEID=; Max-Age=0; Path=/ui; Domain=shop.example; HttpOnly\n"
	if got := string(d.AppendCookies(nil, f, Response{})); got != want {
		t.Errorf("sets %q, want %q", got, want)
	}
}
