package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

func TestSourceCodeIsNotPublished(t *testing.T) {
	const (
		all       = "ProxyPass / ajp://w/ ; "
		app       = "ProxyPass /app ajp://w/app ; "
		errorPage = "error_page_files"
	)
	for _, c := range []struct{ name, text, manual, present, absent string }{
		{name: "a static error page", text: app + "ErrorDocument 503 /sorry.html", present: errorPage},
		{name: "the same beside a route for all paths", text: all + "ErrorDocument 503 /sorry.html", present: errorPage},
		{name: "the same beside a pattern for all paths", text: "ProxyPassMatch ^/(.*)$ ajp://w/$1 ; ErrorDocument 503 /sorry.html", present: errorPage},
		{name: "the same beside a redirect", text: "Redirect / https://a.example/ ; ErrorDocument 503 /sorry.html", present: errorPage},
		{name: "an excluded error page", text: "ProxyPass /app/sorry.html ! ; " + app + "ErrorDocument 503 /app/sorry.html", present: errorPage},
		{name: "an error page of a worker", text: app + "ErrorDocument 503 /app/sorry.html", manual: "ErrorDocument", absent: errorPage},
		{name: "the same in a virtual host", text: "ErrorDocument 503 /app/sorry.html ; " + virtualHost("a", app), manual: "ErrorDocument", absent: errorPage},
		{name: "a JSP as the error page", text: all + "ErrorDocument 503 /sorry.jsp", manual: "ErrorDocument", absent: errorPage},
		{name: "an error page in WEB-INF", text: all + "ErrorDocument 503 /WEB-INF/sorry.html", manual: "ErrorDocument", absent: errorPage},
		{name: "an error page with code", text: all + "ErrorDocument 503 /code.html", manual: "ErrorDocument", absent: errorPage},
		{name: "an error page with a handler", text: all + "AddHandler php-script .html ; ErrorDocument 503 /sorry.html", manual: "ErrorDocument", absent: errorPage},
		{name: "an error page with a script's type", text: all + "AddType application/x-httpd-php .html ; ErrorDocument 503 /sorry.html", manual: "ErrorDocument", absent: errorPage},
		{name: "an error page with another type", text: all + "AddType text/html .html ; ErrorDocument 503 /sorry.html", present: errorPage},
		{name: "a CGI error page", text: "ScriptAlias /app/ /srv/www/app/ ; ErrorDocument 503 /app/sorry.html", manual: "ScriptAlias ErrorDocument", absent: errorPage},
		{name: "an image as the fallback", text: app + "FallbackResource /missing.png", present: "fallback"},
		{name: "a JSP as the fallback", text: app + "FallbackResource /sorry.jsp", manual: "DocumentRoot", absent: "fallback"},
		{name: "a fallback of a worker", text: app + "FallbackResource /app/sorry.html", manual: "DocumentRoot FallbackResource", absent: "fallback"},
		{name: "a facelet as the index", text: app + "DirectoryIndex index.xhtml", present: "index: none"},
		{name: "an index of a worker", text: `ProxyPassMatch \.html$ ajp://w`, manual: "DocumentRoot", present: "{path_regex: /$, action: reject}"},
		{name: "an unused index of a worker", text: `ProxyPassMatch \.html$ ajp://w ; DirectoryIndex a.txt`, absent: "/$"},
		{name: "an alias of a JSP", text: "Alias /start /srv/www/sorry.jsp", manual: "Alias", absent: "sorry.jsp"},
		{name: "a rewrite to a JSP", text: "RewriteEngine On ; RewriteRule ^/start$ /sorry.jsp [L]", manual: "RewriteRule", absent: "sorry.jsp"},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := migratetest.FakeFiles{
				"httpd.conf":         "Listen 80\nDocumentRoot /srv/www\n" + strings.ReplaceAll(c.text, " ; ", "\n") + "\n",
				"/srv/www/code.html": "<?php echo 1; ?>",
			}
			for _, name := range []string{"sorry.html", "sorry.jsp", "app/sorry.html", "WEB-INF/sorry.html"} {
				files["/srv/www/"+name] = "Sorry"
			}
			r := files.Convert(t, migrate.Options{}, "httpd.conf")
			if got := migratetest.ManualSteps(r); got != c.manual {
				t.Errorf("manual steps: %q, want %q\n%s", got, c.manual, r.Report(false))
			}
			rules := migratetest.ListItems(t, r, "shared.rules")
			if !strings.Contains(rules, c.present) || (c.absent != "" && strings.Contains(rules, c.absent)) {
				t.Errorf("the rules must have %q and lack %q:\n%s", c.present, c.absent, rules)
			}
		})
	}
}
