package proxy

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestRuleHeaderStaysOnTheHost(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{PathRegex: "^/go/(.*)", Action: "redirect", To: "/",
		ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("Location", "/$1")}})
	if got := r.get("/go//other.example/").Header.Get("Location"); got != "/other.example/" {
		t.Errorf("Location: %s", got)
	}
}

func TestResponseWithOwnCookieHasNoLifetimeForACDN(t *testing.T) {
	r, secure, client := runTLS(t, nil)
	lifetimes := []string{"CDN-Cache-Control", "Example-CDN-Cache-Control", "Surrogate-Control"}
	w := startWorker(t, respondWith("HTTP/1.1 200 OK\r\n"+strings.Join(lifetimes, ": max-age=60\r\n")+": max-age=60\r\nContent-Length: 0\r\n\r\n"))
	r.register("w1", w, func(c *fsm.NodeConfig) { c.Fixed, c.Cookie = true, "ROUTEID" })
	for _, name := range lifetimes {
		if got := r.get("/").Header.Get(name); got != "" {
			t.Errorf("with the cookie: %s: %s", name, got)
		}
		if got := r.get("/", "Cookie: ROUTEID=.w1").Header.Get(name); got != "max-age=60" {
			t.Errorf("without the cookie: %s: %s", name, got)
		}
	}
	request, _ := http.NewRequest("GET", "https://"+secure+"/", nil)
	request.Host = "localhost"
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.ProtoMajor != 2 || response.Header.Get("Set-Cookie") == "" || response.Header.Get(lifetimes[0]) != "" {
		t.Errorf("%s: %v", response.Proto, response.Header)
	}
}

func TestDoubtAboutTheAddressNeverHelpsAClient(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")))
	r.setRules(
		fsm.Rule{PathPrefix: "/office", AllowClients: []string{"10.0.0.0/8"}},
		fsm.Rule{PathPrefix: "/exception", Clients: []string{"10.0.0.0/8"}, Action: "route"},
		fsm.Rule{PathPrefix: "/exception", Action: "reject", Status: 403},
		fsm.Rule{PathPrefix: "/outsiders", Clients: []string{"203.0.113.0/24"}, ClientCertificate: "required"},
		fsm.Rule{PathPrefix: "/blocklist", Clients: []string{"203.0.113.0/24"}, Action: "reject", Status: 403})
	const office, blocked, other = "10.0.0.1", "203.0.113.7", "198.51.100.1"
	for _, c := range []struct {
		forwarded, forwardedFor string
		isInOffice, isBlocked   bool
	}{
		{"", office, true, false},
		{"for=" + office, "", true, false},
		{"for=" + office, office, true, false},
		{"for=10.0.0.2", office, true, false},
		{"proto=https", office, true, false},
		{"for=127.0.0.9", office + ", 127.0.0.9", true, false}, // only the inner proxy sets Forwarded
		{"for=" + office, other, false, false},                 // the client's own proxy has set Forwarded
		{"for=" + blocked, office, false, true},
		{"for=" + office, blocked, false, true},
		{"for=unknown", office, false, true},
		{"for=unknown", "", false, true},
		{"", "unknown", false, true},
	} {
		headers := []string{"Accept: */*"}
		if c.forwarded != "" {
			headers = append(headers, "Forwarded: "+c.forwarded)
		}
		if c.forwardedFor != "" {
			headers = append(headers, "X-Forwarded-For: "+c.forwardedFor)
		}
		isOutsider := strings.Contains(c.forwarded+c.forwardedFor, blocked)
		for path, isServed := range map[string]bool{"/office": c.isInOffice, "/exception": c.isInOffice, "/outsiders": !isOutsider, "/blocklist": !c.isBlocked} {
			if got := r.get(path, headers...).StatusCode; (got == 200) != isServed {
				t.Errorf("%s with %q: status %d", path, headers, got)
			}
		}
	}
}

func TestRewriteDoesNotPassAFixedRefusal(t *testing.T) {
	r := startRules(t, nil,
		fsm.Rule{PathPrefix: "/admin", Action: "respond", Status: 403, Body: "Staff only"},
		fsm.Rule{PathPrefix: "/robots.txt", Action: "respond", Body: "Disallow: /"},
		fsm.Rule{PathRegex: "^/pages/(.*)", Action: "route", RewritePath: "/$1"},
		fsm.Rule{Action: "respond", Status: 404, Body: "No such page"})
	r.get("/admin").want(t, 403, "Staff only")
	r.get("/pages/admin").want(t, 403, "")
	r.get("/pages/robots.txt").want(t, 200, "ok")
	r.get("/pages/other").want(t, 200, "ok")
}
