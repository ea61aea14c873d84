package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

func TestRedirectWithPasswordIsManualAndClosed(t *testing.T) {
	r := migratetest.ConvertText(t, `Listen 80
<Location /a>
AuthType Basic
AuthName staff
AuthUserFile /etc/users
Require valid-user
Redirect /a /b
</Location>`)
	rules := migratetest.ListItems(t, r, "shared.rules")
	if !strings.Contains(migratetest.ManualSteps(r), "Redirect") || strings.Contains(rules, "redirect") {
		t.Errorf("%s\n%s", r.Report(false), rules)
	}
}

func TestRewriteIsManualOnlyIfARejectionCanMatchItsResult(t *testing.T) {
	const (
		backups  = "RewriteRule \\.bak$ - [F]\n"
		crawlers = "RewriteCond %{HTTP_USER_AGENT} crawler\nRewriteRule ^ - [F]\n"
	)
	for _, test := range []struct {
		before, pattern, target, after string
		wantManual                     bool
	}{
		{before: crawlers, pattern: `^/p/(\d+)$`, target: "/product.do"},
		{after: crawlers, pattern: `^/p/(\d+)$`, target: "/product.do", wantManual: true},
		{before: backups, pattern: `^/p/(\d+)$`, target: "/product.do"},
		{before: backups, pattern: `^/p/(\d+)$`, target: "/product.bak", wantManual: true},
		{before: backups, pattern: `^/u/([0-9]+)/(.*)$`, target: "/v2/$2/$1"},
		{before: backups, pattern: `^/u/([^/]+)/(.*)$`, target: "/v2/$2/$1", wantManual: true},
		{before: backups, pattern: `^/rep(.*)$`, target: "/reports/r$1"},
		{after: backups, pattern: `^/rep(.*)$`, target: "/reports/r$1", wantManual: true},
		{before: backups, pattern: `^/rep(.*)$`, target: "/reports/r.$1", wantManual: true},
		{before: "RewriteRule ^/reports/ - [F]\n", pattern: `^/r/(\d+)$`, target: "/reports/r$1", wantManual: true},
	} {
		rewrite := "RewriteRule " + test.pattern + " http://10.0.0.1:8080" + test.target + " [P,L]\n"
		text := "Listen 80\nRewriteEngine On\n" + test.before + rewrite + test.after + "ProxyPass / http://10.0.0.1:8080/\n"
		report := migratetest.ConvertText(t, text).Report(false)
		if isManual := strings.Contains(strings.Join(strings.Fields(report), " "), "must also pass"); isManual != test.wantManual {
			t.Errorf("manual: %t\n%s\n%s", isManual, text, report)
		}
	}
}
