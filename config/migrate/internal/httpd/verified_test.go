package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

func TestHeadersThatDependOnTheOrderOfProcessing(t *testing.T) {
	const (
		routes = "RewriteEngine On ; RewriteRule ^/a/old /new [R,L] ; ProxyPass /a http://v/a ; ProxyPass /b http://w/b ; "
		always = "Header always set X-A one ; "
		byTeam = `Header set X-A one "expr=%{HTTP:X-Team} == 'red'" ; `
	)
	late := section("Proxy http://v", "Header always set X-A two")
	runScopeCases(t, []scopeCase{
		{name: "a redirect with the host's header", text: virtualHost("a", routes+always+late), manual: "Header"},
		{name: "a redirect with an inherited header", text: always + virtualHost("a", routes+late), manual: "Header"},
		{name: "a redirect with a Location's header", text: routes + section("Location /a", always) + late, manual: "Header"},
		{name: "a redirect without the header", text: routes + "Header set X-A one ; " + late},
		{name: "a section without a redirect", text: routes + always + section("Proxy http://w", "Header always set X-A two")},
		{name: "a test of a changed header", text: "RequestHeader set X-Team red ; " + byTeam, manual: "Header"},
		{name: "a test of another header", text: "RequestHeader set X-Role red ; " + byTeam},
		{name: "a test before the change", text: "RequestHeader unset X-Team ; SetEnvIf X-Team red team ; Header set X-A one env=team"},
	})
}

func TestFallbacksAndIndexesBesideOtherDirectives(t *testing.T) {
	const (
		files    = "DocumentRoot /srv/www ; "
		fallback = files + "FallbackResource /a/start.html ; "
		rewrite  = "RewriteEngine On ; RewriteCond %{REQUEST_FILENAME} !-f ; RewriteRule . /index.html [L]"
		headers  = "the fallback receives the headers"
		oneIndex = "only one index"
	)
	rewritten := files + section("Directory /srv/www", rewrite)
	runScopeCases(t, []scopeCase{
		{name: "two rewrites to a fallback", text: rewritten + section("Directory /srv/www/a", rewrite)},
		{name: "a later section without a rewrite", text: rewritten + section("Directory /srv/www/a", "Require local")},
		{name: "a fallback on a worker", text: fallback + "ProxyPass /a ajp://w/a", manual: "DocumentRoot FallbackResource"},
		{name: "the same without a DocumentRoot", text: "FallbackResource /a/start.html ; ProxyPass /a ajp://w/a", manual: "FallbackResource"},
		{name: "a fallback that no request uses", text: fallback + "ProxyPass / ajp://w/"},
		{name: "a rejected fallback", text: fallback + section("Location /a", "Redirect 410"), manual: "DocumentRoot FallbackResource"},
		{name: "methods of the fallback's path", text: fallback + section("Location /a", "AllowMethods GET"), manual: "FallbackResource"},
		{name: "methods of all paths", text: fallback + section("Location /", "AllowMethods GET")},
		{name: "methods of another path", text: fallback + section("Location /b", "AllowMethods GET"), unsaid: headers},
		{name: "a header in a section", text: fallback + section("Location /a", "Header set X-A one"), warning: headers},
		{name: "a header that tests the path", text: fallback + `Header set X-A one "expr=%{REQUEST_URI} =~ m#^/b#"`, warning: headers},
		{name: "a header for all paths", text: fallback + "Header set X-A one", unsaid: headers},
		{name: "two indexes", text: files + "DirectoryIndex a.html b.html", warning: oneIndex},
		{name: "one index", text: files + "DirectoryIndex a.html", unsaid: oneIndex},
		{name: "no index", text: files + "DirectoryIndex disabled", unsaid: oneIndex},
		{name: "an index on a worker", text: files + `DirectoryIndex a.html ; ProxyPassMatch \.html$ ajp://w`, manual: "DirectoryIndex"},
		{name: "the default index on a worker", text: files + `ProxyPassMatch \.html$ ajp://w`, manual: "DocumentRoot"},
		{name: "a host replaces the default index", text: virtualHost("a", files+`DirectoryIndex a.txt ; ProxyPassMatch \.html$ ajp://w`)},
		{name: "a host inherits another index", text: "DirectoryIndex a.txt ; " + virtualHost("a", files+`ProxyPassMatch \.html$ ajp://w`)},
	})

	r := migratetest.ConvertText(t, strings.ReplaceAll("Listen 80 ; "+rewritten+section("Location /a", "FallbackResource /a.html"), " ; ", "\n"))
	expectClosedFirst(t, r, "RewriteRule")
}

func TestRestrictionsThatOtherDirectivesChange(t *testing.T) {
	const (
		all      = "ProxyPass / ajp://w/ ; "
		header   = "RemoteIPHeader X-Forwarded-For ; "
		internal = header + "RemoteIPInternalProxy 10.0.0.1 ; "
		external = header + "RemoteIPTrustedProxy 10.0.0.1 ; "
	)
	office := section("Location /a", "Require ip 10.1.0.0/16")
	methods := section("Location /a", "AllowMethods GET")
	runScopeCases(t, []scopeCase{
		{name: "Satisfy any lifts AllowMethods", text: all + methods + section("Location /", "Satisfy any"), manual: "Location"},
		{name: "Satisfy any elsewhere", text: all + methods + section("Location /b", "Satisfy any")},
		{name: "TLS in the main server", text: all + "SSLEngine on ; SSLCertificateFile /etc/a.pem"},
		{name: "encoded slashes are off", text: "AllowEncodedSlashes Off ; " + section("VirtualHost *:80", all)},
		{name: "the host's internal proxy", text: virtualHost("a", internal+all+office)},
		{name: "an inherited internal proxy", text: internal + virtualHost("a", all+office)},
		{name: "another host's proxy", text: virtualHost("a", internal+all+office) + virtualHost("b", header+"RemoteIPInternalProxy 10.0.0.2"), manual: "Location"},
		{name: "an external proxy", text: external + all + office, manual: "Location"},
		{name: "an external proxy and a denied client", text: external + all + "RewriteEngine On ; RewriteCond %{REMOTE_ADDR} =10.1.0.1 ; RewriteRule ^/a$ - [F]", manual: "RewriteRule",
			want: map[string]string{"shared.rules": "{path: /a, action: reject, status: 403}\n{path: /a, clients: [10.1.0.1/32], action: reject, status: 403}\n{action: route, balancer: w}"}},
		{name: "an external proxy without a test of addresses", text: external + all + section("Location /a", "Require all denied") + section("Location /a/b", "Require all granted")},
	})
}

func TestPlainHostOnATLSPortIsClosed(t *testing.T) {
	const all = "ProxyPass / ajp://w/ ; "
	text := "Listen 80 ; " + virtualHost("a", all+"SSLEngine on ; SSLCertificateFile /etc/a.pem") + virtualHost("b", all)
	r := migratetest.ConvertText(t, strings.ReplaceAll(text, " ; ", "\n"))
	rules := migratetest.ListItems(t, r, "shared.rules")
	if !strings.Contains(rules, "{hosts: [b], action: reject, status: 403}") || r.Count(migrate.Manual) != 1 || !migratetest.ReportMentions(r, "!", "the same SSLEngine") {
		t.Errorf("%s\n%s", rules, r.Report(false))
	}
}

func TestEncodedSlashesThatAHostMayInheritAreAManualStep(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nAllowEncodedSlashes On\n<VirtualHost *:80>\nProxyPass / ajp://w/\n</VirtualHost>")
	if !migratetest.ReportMentions(r, "httpd.conf:2", "!", "repeat it in the virtual hosts") {
		t.Error(r.Report(false))
	}
}
