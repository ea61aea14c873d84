package proxy

import (
	"cmp"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Conditions, rewrites and captures work with every combination of client and worker protocol.
func TestPatternRules(t *testing.T) {
	r := startRules(t, nil,
		fsm.Rule{When: []fsm.Condition{{Header: "User-Agent", Regex: "(?i)bot"}}, Action: "reject", Status: 410},
		fsm.Rule{PathRegex: `^/old/(.*)\.do$`, RewritePath: "/new/$1", RewriteQuery: new("lang=${lang}&$query"),
			When: []fsm.Condition{{Cookie: "lang", Regex: "(?P<lang>.+)"}, {Header: "Host"}}},
		fsm.Rule{PathRegex: `^/moved/(.*)`, Action: "redirect", To: "/new/$1?$query"},
		fsm.Rule{PathPrefix: "/new/admin", AllowClients: []string{"none"}})
	for _, c := range []struct {
		target, headers string
		status          int
		want            string // the worker's target, or the Location
	}{
		{"/old/a%20b.do;v=1?q", "cookie: lang=d&e", 200, "/new/a%20b;v=1?lang=d%26e&q"},
		{"/old/a.do", "cookie: language=de", 200, "/old/a.do"},
		{"/old/admin/a.do", "cookie: lang=de", 403, ""},
		{"/old/...do", "cookie: lang=de", 400, ""},
		{"/moved/a%0D%0Ab", "user-agent: curl", 302, "/new/a%0D%0Ab"},
		{"/", "user-agent: curl\nuser-agent: A Bot", 410, ""},
	} {
		for _, s := range r.requestAllWays("GET", c.target, "", strings.Split(c.headers, "\n")...) {
			if got := cmp.Or(s.target, s.responseHeader("Location")); s.status != c.status || got != c.want {
				t.Errorf("%s, %s: got %d %q, want %d %q", c.target, s.way, s.status, got, c.status, c.want)
			}
		}
	}
}

func TestRewrittenPathKeepsSessionParameter(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{PathRegex: `^/old/(.*)\.do$`, RewritePath: "/new/$1.jsp"})
	const requests = 4
	for range requests {
		r.do("GET /old/a.do;jsessionid=1.web HTTP/1.1\r\nHost: localhost\r\n\r\n")
	}
	if got := r.web.requests(); len(got) != requests || got[0].target() != "/new/a.jsp;jsessionid=1.web" {
		t.Errorf("the session's worker received %d of %d requests: %v", len(got), requests, got)
	}
}
