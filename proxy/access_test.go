package proxy

import (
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
	_, _ = secure, client
}
