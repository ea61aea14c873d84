//go:build check

package interop

import (
	"net/http"
	"path"
	"strings"
	"testing"
)

// Error pages, indexes, fallbacks, rewrites and aliases that lead to a worker's path convert exactly
// or are a manual step. Even the unedited result never serves the page's source.
func TestCheckPagesOfWorkersAreNotPublished(t *testing.T) {
	forwards := map[string][]string{
		"/app/index.jsp":       {"JkMount /*.jsp app", `ProxyPassMatch ^/(.*\.jsp)$ ajp://127.0.0.1:8009/$1`, "JkMount /app/* app", "ProxyPass /app http://127.0.0.1:8081/app"},
		"/app/page.xhtml":      {"JkMount /*.xhtml app", `ProxyPassMatch \.xhtml$ http://127.0.0.1:8081`},
		"/app/page.php":        {"JkMount /*.php app", `ProxyPassMatch \.php$ http://127.0.0.1:8081`},
		"/app/template.html":   {"JkMount /*.html app", `ProxyPassMatch \.html$ http://127.0.0.1:8081`, "JkMount /app/* app", "ProxyPass /app http://127.0.0.1:8081/app"},
		"/app/WEB-INF/web.xml": {"JkMount /app/* app", "ProxyPass /app http://127.0.0.1:8081/app"},
	}
	uses := []string{
		"ErrorDocument 404 PAGE",
		"DirectoryIndex NAME",
		"DirectoryIndex PAGE",
		"FallbackResource PAGE",
		"<Directory /run/lab/www> ; RewriteEngine On ; RewriteCond %{REQUEST_FILENAME} !-f ; RewriteRule . PAGE [L] ; </Directory>",
		"RewriteEngine On ; RewriteRule ^/start$ PAGE [PT]",
		"RewriteEngine On ; RewriteRule ^/start$ PAGE [L]",
		"Alias /start /run/lab/wwwPAGE",
	}
	var cases []fixedCase
	for page, routes := range forwards {
		for _, route := range routes {
			for _, use := range uses {
				c := fixedCase{paths: "/missing.png /start /app/ " + page, forbiddenPage: "the file www" + page}
				c.text = "DocumentRoot /run/lab/www ; " + route + " ; " + strings.NewReplacer("PAGE", page, "NAME", path.Base(page)).Replace(use)
				namesFile := strings.HasPrefix(use, "Alias") || strings.HasSuffix(use, "[L]")
				if namesFile && path.Ext(page) == ".html" {
					c.forbiddenPage = "" // httpd itself serves this page from the file
				}
				cases = append(cases, c)
			}
		}
	}
	testFixedCases(t, cases)
}

func TestCheckStaticPagesNeedNoManualStep(t *testing.T) {
	const files = "DocumentRoot /run/lab/www ; "
	var cases []fixedCase
	for _, text := range []string{
		"ErrorDocument 503 /index.html ; ProxyPass / http://127.0.0.1:8081/",
		"ErrorDocument 503 /index.html ; ProxyPass /index.html ! ; ProxyPass / http://127.0.0.1:8081/",
		"ErrorDocument 503 /index.html ; JkMount /* app",
		"ErrorDocument 404 /index.html ; JkMount /*.jsp app",
		"DirectoryIndex hello.txt ; JkMount /*.jsp app",
		"FallbackResource /index.html ; ProxyPass /app http://127.0.0.1:8081/app",
	} {
		cases = append(cases, fixedCase{text: files + text, paths: "/ /missing.png /pub/ /app/index.jsp", isExact: true})
	}
	testFixedCases(t, cases)
}

func TestCheckCookiePathsMatchHTTPD(t *testing.T) {
	const (
		shop    = "ProxyPass /shop http://127.0.0.1:8081/inner ; ProxyPassReverse /shop http://127.0.0.1:8081/inner ; "
		mapping = "ProxyPassReverseCookiePath /inner "
	)
	cases := []fixedCase{
		{text: shop + mapping + "/shop", isExact: true},
		{text: shop + mapping + "/", isExact: true},
		{text: shop + mapping + "/other", isExact: true},
		{text: shop + "ProxyPassReverseCookiePath /in /", isExact: true},
		{text: shop + "ProxyPassReverseCookiePath / /", isExact: true},
		{text: shop + "<Location /shop> ; " + mapping + "/ ; </Location>", isExact: true},
		{text: shop + "ProxyPass /inner http://127.0.0.1:8082/inner ; " + mapping + "/shop", isExact: true},
		{text: shop + "ProxyPass /other http://127.0.0.1:8082/inner ; " + mapping + "/shop", isExact: true},
		{text: shop + "ProxyPass / ajp://127.0.0.1:8009/ ; " + mapping + "/shop", isExact: true},
		{text: shop + "JkMount /inner/* app ; " + mapping + "/", isExact: true},
		{text: "ProxyPass / http://127.0.0.1:8081/inner/ ; " + mapping + "/", isExact: true},
		{text: "ProxyPass /shop/ http://127.0.0.1:8081/ ; " + mapping + "/shop", isExact: true},
		{text: shop + mapping + "/other ; " + mapping + "/shop", isExact: true},
		{text: shop + mapping + "/other ; ProxyPassReverseCookiePath /in /"},
		{text: "ProxyPass / http://127.0.0.1:8081/ ; ProxyPassReverseCookiePath /other /shop ; " + mapping + "/other"},
	}
	for i := range cases {
		for _, prefix := range []string{"/shop", "/inner", "/other"} {
			cases[i].paths += " " + prefix + "/login" + innerCookie
		}
	}
	testFixedCases(t, cases)
}

// A fixedCase is a configuration, in the notation of verified.txt, with the paths to request.
type fixedCase struct {
	text, paths   string
	forbiddenPage string
	isExact       bool // the report must have no manual step
}

// testFixedCases compares httpd with the unedited conversion of each case.
func testFixedCases(t *testing.T, cases []fixedCase) {
	if !isIsolated(t) {
		return
	}
	newLab(t).runOnBenches(0, uint64(len(cases)), func(b *bench, i uint64) {
		c := cases[i]
		var requests []*testRequest
		for path := range strings.FieldsSeq(c.paths) {
			requests = append(requests, &testRequest{URL: urlOf("80", "www.example", path), Method: http.MethodGet, From: "127.0.0.1", forbiddenPage: c.forbiddenPage})
		}
		lines := strings.Split(c.text, " ; ")
		config := parseLines(&lines)
		switch result := b.try(config, requests); {
		case result.fault != nil:
			t.Errorf("%s\n%s", result.fault, config)
		case result.sent < len(requests) || result.config.String() != config.String():
			t.Errorf("httpd does not run this configuration:\n%s", config)
		case c.isExact && result.manual != nil:
			t.Errorf("the report has a manual step:\n%s", config)
		}
	})
}
