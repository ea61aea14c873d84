package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

// A ServerName with https:// is that of a server behind a load balancer that terminates TLS.
func TestRedirectTakesTheSchemeAndPortOfServerName(t *testing.T) {
	for name, want := range map[string]string{
		"a.example":              "/new",
		"https://a.example":      "https://$host/new",
		"https://a.example:443":  "https://$host/new",
		"https://a.example:8443": "https://$host:8443/new",
	} {
		r := migratetest.ConvertText(t, "Listen 80\nServerName "+name+"\nRedirect /old /new\n")
		if got := migratetest.ListItems(t, r, "shared.rules"); !strings.Contains(got, "to: "+want+",") {
			t.Errorf("%s: got %s, want a redirect to %s", name, got, want)
		}
	}
}

func TestRequestSchemeFollowsServerName(t *testing.T) {
	for _, c := range []struct {
		name, pattern string
		wantRejected  bool
	}{
		{"a.example", "^http$", true},
		{"a.example", "^https$", false},
		{"a.example", "^http", true},
		{"a.example", "^ftp$", false},
		{"https://a.example", "^http$", false},
		{"https://a.example", "^https$", true},
	} {
		r := migratetest.ConvertText(t, "Listen 80\nServerName "+c.name+"\nRewriteEngine On\n"+
			"RewriteCond %{REQUEST_SCHEME} "+c.pattern+"\nRewriteRule ^/a$ - [F]\nProxyPass / balancer://one/\n")
		want := "{action: route, balancer: one}"
		if c.wantRejected {
			want = "{path: /a, action: reject, status: 403}\n" + want
		}
		if got := migratetest.ListItems(t, r, "shared.rules"); got != want {
			t.Errorf("%+v: got\n%s", c, got)
		}
	}
}
