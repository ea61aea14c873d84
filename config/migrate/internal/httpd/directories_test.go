package httpd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

// Each case adds directives to a virtual host that serves files and forwards /api.
func TestLocalFilesBecomeRules(t *testing.T) {
	const (
		api     = "{path_prefix: /api, action: route, balancer: one}\n"
		scripts = `path_regex: (?i)\.(php\d?|phtml|phar)(\.|$), action: reject}` + "\n"
		files   = api + "{" + scripts + "{action: files, root: /srv/www"
		notAPI  = "when: [{field: path, regex: ^/api(/|$), not: true}], "
	)
	for _, c := range []struct{ name, text, want, manual string }{
		{"stock sections", "<Directory />\nRequire all denied\n</Directory>\n<Directory /srv>\nRequire all granted\n</Directory>\n<Files .ht*>\nRequire all denied\n</Files>\n" +
			"<Directory /home/*/public_html>\nAllowOverride All\n</Directory>", files + "}", ""},
		{"index and fallback", "DirectoryIndex index.php start.html\nFallbackResource /start.html", files + ", index: start.html, fallback: /start.html}", ""},
		{"index and fallback from two sections", "<Location /a>\nFallbackResource /a.html\n</Location>\n<Location />\nDirectoryIndex b.html\n</Location>",
			api + "{" + scripts + "{path_prefix: /a, action: files, root: /srv/www, index: b.html, fallback: /a.html}\n{action: files, root: /srv/www, index: b.html}", ""},
		{"a script as the fallback", "FallbackResource /index.php", files + "}", "DocumentRoot"},
		{"a denied root", "<Directory />\nRequire all denied\n</Directory>", files + "}\n{" + notAPI + "allow_clients: [none]}", ""},
		{"a restricted directory", "<Directory /srv/www/office>\nRequire ip 10.0.0.0/8\n</Directory>", files + "}\n{path_prefix: /office, allow_clients: [10.0.0.0/8]}", ""},
		{"restricted names", "<FilesMatch \\.html$>\nRequire all denied\n</FilesMatch>", files + "}\n" + `{path_regex: \.html$, ` + notAPI + "allow_clients: [none]}", ""},
		{"a name pattern does not match directories", "<FilesMatch ^a.*>\nRequire all denied\n</FilesMatch>", files + "}\n{path_regex: (?:/a[^/]*)[^/]*$, " + notAPI + "allow_clients: [none]}", ""},
		{"an unsupported name pattern", "<FilesMatch (?<!a)x$>\nRequire all denied\n</FilesMatch>", files + "}\n{path_regex: x$, " + notAPI + "allow_clients: [none]}", "FilesMatch"},
		{"a directory with wildcards", "<Directory /srv/www/*/private>\nRequire all denied\n</Directory>", files + "}\n{path_regex: ^/(?:(?:[^/]*/private(/|$))), " + notAPI + "allow_clients: [none]}", ""},
		{"a wildcard is merged after its directory", "<Directory /srv/www/a/*>\nRequire all denied\n</Directory>\n<Directory /srv/www/a>\nRequire all granted\n</Directory>",
			files + "}\n{path_prefix: /a, allow_clients: [none]}", ""},
		{"a pattern that starts in the root's name", "<DirectoryMatch ^/srv/(www|x)/a>\nRequire all denied\n</DirectoryMatch>", files + "}\n{path_regex: ^/(?:a), " + notAPI + "allow_clients: [none]}", ""},
		{"the same without an anchor", "<DirectoryMatch www/a>\nRequire all denied\n</DirectoryMatch>", files + "}\n{path_regex: ^/(?:a|.*(?:www/a)), " + notAPI + "allow_clients: [none]}", ""},
		{"a pattern for any directory", "<DirectoryMatch /WEB-INF/>\nRequire all denied\n</DirectoryMatch>", files + "}\n{path_regex: /WEB-INF/, " + notAPI + "allow_clients: [none]}", ""},
		{"a redirect that hides files", "<Directory /srv/www/a>\nRewriteEngine On\nRewriteRule ^ /login [R]\n</Directory>", files + "}\n{path_prefix: /a, allow_clients: [none]}", "RewriteRule"},
		{"a directory with a dot", "Alias /.well-known /opt/.well-known", "{path_prefix: /.well-known, action: files, replace_prefix: /, root: /opt/.well-known}", ""},
		{".htaccess", "<Directory /srv/www/blog>\nAllowOverride All\n</Directory>", files + "}\n{path_prefix: /blog, allow_clients: [none]}", "AllowOverride"},
		{"a denial by mod_rewrite", "<Directory /srv/www/a>\nRewriteEngine On\nRewriteRule ^secret - [F]\n</Directory>", files + "}\n{path_prefix: /a, allow_clients: [none]}", "RewriteRule"},
		{"a shadowed directory", "Alias /api/x /opt/x\n<Directory /opt/x>\nAllowOverride All\n</Directory>", files + "}", ""},
		{"CGI", "ScriptAlias /bin/ /srv/www/bin/", strings.Replace(files, api, api+"{path_prefix: /bin/, action: reject}\n", 1) + "}", "ScriptAlias"},
		{"an alias of a denied file", "Alias /a.txt /opt/a.sql\n<Files *.sql>\nRequire all denied\n</Files>", "{path: /a.txt, action: files, replace_prefix: /a.sql, root: /opt, allow_clients: [none]}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, "Listen 80\n<VirtualHost *:80>\nDocumentRoot /srv/www\nProxyPass /api balancer://one/api\n"+c.text+"\n</VirtualHost>\n")
			if got := migratetest.ListItems(t, r, "shared.rules"); (got != c.want && !strings.Contains(got, "\n"+c.want+"\n")) || migratetest.ManualSteps(r) != c.manual {
				t.Errorf("rules:\n%s\nwant\n%s\nmanual steps %q, want %q\n%s", got, c.want, migratetest.ManualSteps(r), c.manual, r.Report(false))
			}
			if !strings.Contains(migratetest.ListItems(t, r, "traffic.allowed_directories"), "/srv/www") {
				t.Errorf("the root is not an allowed directory:\n%s", r.Document)
			}
		})
	}
}

// Without a ServerRoot, relative file names cannot be converted. The requests must not reach a worker.
func TestRelativeFileNamesFailClosed(t *testing.T) {
	r := migratetest.FakeFiles{"httpd.conf": "Listen 80\nAlias /a.txt a.txt\nProxyPass /a.txt !\nProxyPass / balancer://one/\n" +
		"<Location /b>\nAuthType Basic\nAuthName B\nAuthUserFile users\nRequire valid-user\n</Location>\n"}.Convert(t, migrate.Options{}, "httpd.conf")
	const want = "{path: /a.txt, action: reject}\n{path_prefix: /a.txt, action: reject}\n{action: route, balancer: one}\n{path_prefix: /b, allow_clients: [none]}"
	if got := migratetest.ListItems(t, r, "shared.rules"); got != want || migratetest.ManualSteps(r) != "Require Alias" {
		t.Errorf("rules:\n%s\nwant\n%s\n%s", got, want, r.Report(false))
	}
}

// Sections that override each other need one rule each. If they accumulate, the number of
// combinations is exponential, and the conversion denies access instead.
func TestOverlappingPatternsAreBounded(t *testing.T) {
	for merging, manual := range map[string]string{"": "", "AuthMerging And\n": "LocationMatch"} {
		text := "Listen 80\nProxyPass / balancer://one/\n"
		for i := range 30 {
			text += fmt.Sprintf("<LocationMatch x%d>\n%sRequire ip 10.0.0.%d\n</LocationMatch>\n", i, merging, i)
		}
		r := migratetest.ConvertText(t, text)
		rules := migratetest.ListItems(t, r, "shared.rules")
		if migratetest.ManualSteps(r) != manual || (manual == "" && strings.Count(rules, "allow_clients") != 30) || (manual != "" && rules != "{action: route, balancer: one, allow_clients: [none]}") {
			t.Errorf("%s\n%s", rules, r.Report(false))
		}
	}
}

// Each of these combinations differs from httpd, although its directives convert exactly on their own.
func TestUnverifiedCombinationsAreManual(t *testing.T) {
	const (
		files    = "DocumentRoot /srv/www\n"
		missing  = "RewriteCond %{REQUEST_FILENAME} !-f\nRewriteRule . /index.html [L]\n</Directory>\n"
		fallback = files + "<Directory /srv/www>\nRewriteEngine On\n" + missing
		always   = "Header always set X-A one\nRewriteEngine On\nRewriteRule ^/a/old /new [R,L]\n"
		passed   = "RewriteEngine On\nRewriteRule ^/a/(.*)$ /b/$1 [PT]\nProxyPass / http://10.0.0.1/\n"
		workers  = "JkWorkerProperty worker.list=a,b\nJkWorkerProperty worker.a.host=10.0.0.1\nJkWorkerProperty worker.b.host=10.0.0.2\n"
	)
	for _, c := range []struct{ name, text, manual string }{
		{"a redirect before the rules of a virtual host", "RewriteEngine On\nRewriteRule ^/$ /a/ [R]\n<VirtualHost *:80>\nRewriteOptions InheritBefore\nRewriteRule ^ /b [R,L]\n</VirtualHost>", "RewriteRule"},
		{"a redirect's header in a Proxy section", always + "ProxyPass /a http://10.0.0.1/a\n<Proxy *>\nHeader always set X-A two\n</Proxy>", "Header"},
		{"a redirect's header in a directory", always + files + "<Directory /srv/www>\nHeader unset X-A\n</Directory>", "Header"},
		{"another header in a directory", always + files + "<Directory /srv/www>\nHeader unset X-B\n</Directory>", ""},
		{"a header for all paths of a passthrough", passed + "RequestHeader set X-A one", ""},
		{"a header for the original paths", passed + "<Location /a>\nRequestHeader set X-A one\n</Location>", "RewriteRule"},
		{"a header that tests the path", passed + "Header set X-A one \"expr=%{REQUEST_URI} =~ m#^/b#\"", "RewriteRule"},
		{"two spellings of a mount", workers + "JkMount /a/* a\nJkMount /a|/* b", "JkMount JkMount"},
		{"no-jk in a Proxy section", workers + "JkMount /a/* a\n<Proxy *>\nSetEnvIf Request_URI ^/a/b no-jk\n</Proxy>", "SetEnvIf"},
		{"a worker's index without a DocumentRoot", workers + "JkMount /*.jsp a\nDirectoryIndex index.jsp", "DirectoryIndex"},
		{"a passthrough to a Location's ProxyPass", passed + "<Location /b>\nProxyPass http://10.0.0.2/b\n</Location>", "RewriteRule"},
		{"a redirect of the index's name", files + "RewriteEngine On\nRewriteRule ^/index\\.html$ / [R,L]", ""},
		{"a redirect that hides a restriction of the index", files + "RewriteEngine On\nRewriteRule \\.html$ /a [R,L]\n<Files *.html>\nRequire all denied\n</Files>", "RewriteRule"},
		{"a passthrough to nocanon", strings.Replace(passed, "1/\n", "1/ nocanon\n", 1), "RewriteRule"},
		{"a passthrough from a Location's Redirect", passed + "<Location />\nRedirect /a /c\n</Location>", "RewriteRule"},
		{"a passthrough to its own paths", "RewriteEngine On\nRewriteRule ^/(.*)$ /b/$1 [PT]\nProxyPass / http://10.0.0.1/", ""},
		{"the same with a Proxy section", "RewriteEngine On\nRewriteRule ^/(.*)$ /b/$1 [PT]\nProxyPass / http://10.0.0.1/\n<Proxy http://10.0.0.1*>\nRequire local\n</Proxy>", "RewriteRule"},
		{"a repeated mount", workers + "JkMount /a/* a\nJkMount /a/* b", ""},
		{"a fallback on its own", fallback, ""},
		{"a fallback that a later section discards", fallback + "<Directory /srv/www/a>\nRewriteEngine On\n</Directory>", "RewriteRule"},
		{"two kinds of fallback", fallback + "<Location /a>\nFallbackResource /a.html\n</Location>", "RewriteRule"},
		{"a fallback without the engine", files + "<Directory /srv/www>\n" + missing, "RewriteRule"},
		{"a file test before the path is a file name", files + "RewriteEngine On\nRewriteCond %{REQUEST_FILENAME} !-d\nRewriteRule . /index.html [L]", "RewriteRule RewriteCond"},
		{"a fallback that precedes ProxyPass", files + "ProxyPass /a http://10.0.0.1/a\nRewriteEngine On\nRewriteCond %{DOCUMENT_ROOT}%{REQUEST_URI} !-f\nRewriteRule . /index.html [L]", "RewriteRule RewriteCond"},
		{"a rewrite of the built-in DocumentRoot", "ProxyPass /a http://10.0.0.1/a\n<Directory />\nRewriteEngine On\nRewriteRule ^ /a/ [R]\n</Directory>", "RewriteRule"},
		{"a fallback only for existing files", strings.Replace(fallback, "!-f", "-f", 1), "RewriteRule"},
		{"a fallback for either of two tests", strings.Replace(fallback, "!-f", "!-f [OR]\nRewriteCond %{REQUEST_FILENAME} !-d", 1), "RewriteRule"},
		{"a fallback that replaces existing files", strings.Replace(fallback, "!-f", "!-d", 1), "RewriteRule"},
	} {
		if r := migratetest.ConvertText(t, "Listen 80\n"+c.text+"\n"); migratetest.ManualSteps(r) != c.manual {
			t.Errorf("%s: manual steps %q, want %q\n%s", c.name, migratetest.ManualSteps(r), c.manual, r.Report(false))
		}
	}
}

// A trusted proxy can report any scheme, whereas SSLRequireSSL tests the connection.
func TestRulesOfAllHostsIgnoreTheForwardedScheme(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nRemoteIPInternalProxy 10.0.0.1\n<Location />\nSSLRequireSSL\n</Location>\n"+
		"<VirtualHost *:80>\nServerName a.example\nProxyPass / http://10.0.0.2/\n</VirtualHost>\n<VirtualHost *:80>\nServerName b.example\nProxyPass / http://10.0.0.3/\n</VirtualHost>\n")
	if rules := migratetest.ListItems(t, r, "shared.rules"); strings.Contains(rules, "scheme") || !strings.Contains(rules, "allow_clients: [none]") {
		t.Errorf("rules:\n%s", rules)
	}
}

func TestTargetWithoutAFinalSlashHasAWarning(t *testing.T) {
	for target, want := range map[string]bool{"http://10.0.0.1": true, "http://10.0.0.1/": false} {
		if report := string(migratetest.ConvertText(t, "Listen 80\nProxyPass / "+target+"\n").Report(false)); strings.Contains(report, "lacks a final slash") != want {
			t.Errorf("%s:\n%s", target, report)
		}
	}
}
