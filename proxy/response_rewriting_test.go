package proxy

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestRewriteResponseKey(t *testing.T) {
	yes, no := true, false
	r := startRules(t, []string{"Location: http://shop.internal/v2/next", "Set-Cookie: a=b; Path=/v2"},
		fsm.Rule{PathPrefix: "/api/rewritten", RewriteResponse: &yes},
		fsm.Rule{PathPrefix: "/api", ReplacePrefix: "/v2", RewriteResponse: &no,
			RequestHeaders:  fsm.HeaderChanges{Set: headerPairs("Host", "shop.internal")},
			ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("X-Rule", "applied")}})
	for path, want := range map[string]string{
		"/api/x":         "/v2/next a=b; Path=/v2 applied",
		"/api/rewritten": "/api/next a=b; Path=/api applied",
	} {
		for _, s := range r.requestAllWays("GET", path, "") {
			got := s.responseHeader("Location") + " " + s.responseHeader("Set-Cookie") + " " + s.responseHeader("X-Rule")
			if !strings.HasSuffix(got, want) || strings.Contains(got, "shop.internal") != (path == "/api/x") {
				t.Errorf("%s %s: %s, want %s", s.way, path, got, want)
			}
		}
	}
}

// The public prefix is not added to a Location that already has it. The request's path and
// X-Forwarded-Prefix determine whether it does.
func TestPublicPrefixIsNotAddedTwice(t *testing.T) {
	r := startRules(t, []string{"Location: /shop/login"},
		fsm.Rule{PathPrefix: "/shop/shop/announced", RequestHeaders: fsm.HeaderChanges{Set: headerPairs("X-Forwarded-Prefix", "/shop")}},
		fsm.Rule{PathPrefix: "/shop", ReplacePrefix: "/"})
	for path, want := range map[string]string{"/shop/cart": "/shop/login", "/shop/shop/cart": "/shop/shop/login", "/shop/shop/announced": "/shop/login"} {
		for _, s := range r.requestAllWays("GET", path, "") {
			if got := s.responseHeader("Location"); got != want {
				t.Errorf("%s %s: %s, want %s", s.way, path, got, want)
			}
		}
	}
}

func TestRedirectToHTTPSIsNotDowngraded(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 302 Found\r\nLocation: https://shop.internal/login\r\nContent-Length: 0\r\n\r\n")))
	r.setRules(fsm.Rule{RequestHeaders: fsm.HeaderChanges{Set: headerPairs("Host", "shop.internal")}})
	if got := r.get("/login").Header.Get("Location"); got != "https://localhost/login" {
		t.Errorf("Location: %s", got)
	}
}

// If a trusted proxy or a rule supplies X-Forwarded-Prefix, the application knows its public
// prefix, so the prefix is not added to its redirects again.
func TestForwardedPrefixFromOtherSources(t *testing.T) {
	const known, unknown = "/portal/shop/login", "/shop/portal/shop/login"
	prefix := headerPairs("X-Forwarded-Prefix", "/portal/shop")
	for name, c := range map[string]struct {
		trusted bool
		changes fsm.HeaderChanges
		want    string
	}{
		"trusted proxy":     {trusted: true, want: known},
		"untrusted client":  {want: unknown},
		"added by a rule":   {changes: fsm.HeaderChanges{Add: prefix}, want: known},
		"removed by a rule": {trusted: true, changes: fsm.HeaderChanges{Remove: []string{"X-Forwarded-Prefix"}}, want: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, func(config *Config) {
				if c.trusted {
					config.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
				}
			})
			r.register("w1", startWorker(t, respondWith("HTTP/1.1 302 Found\r\nLocation: "+known+"\r\nContent-Length: 0\r\n\r\n")))
			r.setRules(fsm.Rule{PathPrefix: "/shop", ReplacePrefix: "/", RequestHeaders: c.changes})
			response := r.do("GET /shop/cart HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-Prefix: /portal/shop\r\n\r\n")
			if got := response.Header.Get("Location"); got != c.want {
				t.Errorf("Location: %s, want %s", got, c.want)
			}
		})
	}
}
