//go:build check

package interop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// A recipeProbe is a request and its expected result. An empty "worker" means that no worker receives it.
type recipeProbe struct {
	do   proxyAction
	want proxyFacts
}

// bothListeners are the listeners that the recipes leave to the reader.
const bothListeners = `traffic: {listeners: [":80", {address: ":443", tls: {cert_file: /etc/ssl/shop.pem, key_file: /etc/ssl/shop-key.pem}}]}`

const shopURL = "https://shop.example"

const sitePasswordRecipe = "A password for one site"

func refused(status string) proxyFacts { return proxyFacts{"status": status, "worker": ""} }

// recipeProbes has the probes for each YAML block of some pages, by page and heading. They run in order.
var recipeProbes = map[string]map[string][]recipeProbe{
	"static-files.md": {
		"Static files and compression": {
			{requesting("GET /static/site.css"), proxyFacts{"body": "p {}", "worker": ""}},
			{requesting("GET /cart"), proxyFacts{"worker": "app-1", "target": "GET /cart"}},
			{requesting("GET /static/.env"), refused("404")},
			{requesting("GET /static/../sorry.html"), refused("400")},
			{requesting("GET /static/..%2Fsorry.html"), refused("400")},
			{requesting("GET /static../sorry.html"), proxyFacts{"body": "<p>Page"}},
		},
		"Precompressed files": {
			{requesting("GET /site.css", "Accept-Encoding: gzip"), proxyFacts{"body": "p {}", "Content-Encoding": "gzip", "Vary": "Accept-Encoding"}},
			{requesting("GET /site.css"), proxyFacts{"body": "p {}", "Content-Encoding": "", "Vary": "Accept-Encoding"}},
		},
		"Compression": {
			{requesting("GET /document?type=text/html&length=2000", "Accept-Encoding: gzip"), proxyFacts{"Content-Encoding": "gzip"}},
			{requesting("GET /api/document?type=text/html&length=2000", "Accept-Encoding: gzip"), proxyFacts{"status": "200", "Content-Encoding": ""}},
		},
		"Cache lifetimes": {
			{requesting("GET /static/site.css"), proxyFacts{"body": "p {}", "Cache-Control": "max-age=86400"}},
			{requesting("GET /api/private"), proxyFacts{"worker": "app-1", "Cache-Control": "private, no-store"}},
			{requesting("GET /api/orders"), proxyFacts{"worker": "app-1", "Cache-Control": ""}},
			{requesting("GET /static/private"), proxyFacts{"worker": "app-1", "Cache-Control": "private, no-store"}},
			{requesting("GET /static/missing"), proxyFacts{"status": "404", "Cache-Control": ""}},
		},
	},
	"authentication.md": {
		"Basic authentication": {
			{requesting("GET https://shop.example/admin/", basicLogin("alice:secret")), proxyFacts{"worker X-Forwarded-User": "alice"}},
			{requesting("GET https://shop.example/admin/health"), proxyFacts{"worker": "app-1"}},
			{requesting("GET /", "X-Forwarded-User: alice"), proxyFacts{"worker": "app-1", "worker X-Forwarded-User": ""}},
			{requesting("GET /admin/", basicLogin("alice:secret")), refused("308")},
			{requesting("GET https://shop.example/admin/"), refused("401")},
			{requesting("GET https://shop.example/admin/", basicLogin("alice:wrong")), refused("401")},
			{requesting("GET https://shop.example/admin/", basicLogin("bob:secret")), proxyFacts{"worker": ""}},
			{requesting("GET https://shop.example/admin.jsp"), refused("401")},
			{requesting("GET https://shop.example/%61dmin;a=1/users"), refused("401")},
			{requesting("GET https://shop.example/admin/health/details"), refused("401")},
			{requesting("GET https://shop.example/admin/health/..;/users"), refused("400")},
			{requesting("GET https://app.internal/admin/"), refused("401")},
		},
		sitePasswordRecipe: nil, // TestCheckPasswordProtectsOneSite
		"Forward authentication": {
			{requesting("GET /%63art?a=1", "Cookie: login=alice", "X-Original-URL: /public"), proxyFacts{"worker": "app-1", "service URL": "http://shop.example/cart?a=1"}},
			{requesting("GET /cart"), refused("401")},
		},
	},
	"recipes.md": {
		"A single-page application with an API": {
			{requesting("GET /orders/7"), proxyFacts{"status": "308", "Location": "https://shop.example/orders/7"}},
			{requesting("GET " + shopURL + "/orders/7"), proxyFacts{"body": "<p>App", "Cache-Control": "no-cache", "worker": ""}},
			{requesting("GET " + shopURL + "/sorry.html"), proxyFacts{"body": "<p>App"}},
			{
				requesting("GET "+shopURL+"/assets/app-1f3a.js", "Accept-Encoding: gzip"),
				proxyFacts{"body": "start()", "Content-Encoding": "gzip", "Cache-Control": "max-age=31536000, immutable"},
			},
			{requesting("GET " + shopURL + "/assets/app-0000.js"), proxyFacts{"status": "404", "Cache-Control": "no-store"}},
			{repeating(2, "worker", requesting("GET "+shopURL+"/api/orders")), proxyFacts{"values": "app-1 app-2"}},
			{requesting("GET " + shopURL + "/api/missing"), proxyFacts{"status": "404", "body": "<p>Page", "Cache-Control": ""}},
			{requesting("GET "+shopURL+"/api/document?type=application/json&length=2000", "Accept-Encoding: gzip"), proxyFacts{"Content-Encoding": "gzip"}},
			{requesting("POST " + shopURL + "/manager/html"), refused("405")},
		},
		"An application with one worker": {
			{requesting("GET " + shopURL + "/cart"), proxyFacts{"status": "200", "worker": "app-1"}},
			{duringRestart(requesting("POST "+shopURL+"/cart"), "10.0.0.11:8080"), proxyFacts{"status": "200", "target": "POST /cart"}},
			{afterStopping(requesting("GET "+shopURL+"/cart"), "10.0.0.11:8080"), proxyFacts{"status": "503", "body": "<h1>We will be back soon</h1>"}},
		},
		singleSignOnRecipe: { // TestCheckOAuth2Proxy runs it with the real service
			{requesting("GET "+shopURL+"/cart", "Accept: text/html"), proxyFacts{"Location": shopURL + "/oauth2/start?rd=%2Fcart", "worker": ""}},
			{requesting("GET " + shopURL + "/oauth2/start?rd=%2Fcart"), proxyFacts{"status": "200", "worker": "oauth2-proxy"}},
			{
				requesting("GET "+shopURL+"/cart", "Cookie: login=alice", "X-Auth-Request-User: root", "X-Auth-Request-Email: root@example.org"),
				proxyFacts{"worker": "app-1", "worker X-Auth-Request-User": "alice", "worker X-Auth-Request-Email": ""},
			},
			{requesting("GET "+shopURL+"/public", "X-Auth-Request-User: root"), proxyFacts{"worker": "app-1", "worker X-Auth-Request-User": ""}},
			{requesting("POST "+shopURL+"/cart", "X-Auth-Request-User: root"), refused("401")},
			{requesting("POST https://app.internal/cart"), refused("401")},
			{requesting("POST " + shopURL + "/oauth2.jsp"), refused("401")},
			{requesting("GET " + shopURL + "/oauth2/..;/cart"), refused("400")},
			{requesting("GET "+shopURL+"/oauth2/cart", "Cookie: JSESSIONID=A.app-1"), proxyFacts{"worker": "oauth2-proxy"}},
			{afterStopping(requesting("GET "+shopURL+"/oauth2/cart"), "127.0.0.1:4180"), refused("503")},
			{requesting("GET "+shopURL+"/cart", "Cookie: login=alice"), refused("503")},
		},
		keycloakRecipe: nil, // TestCheckProductsSideBySide
		giteaRecipe:    nil, // the same, and TestCheckGiteaRecipeClonesOverSSH
	},
}

// readRecipes returns the YAML blocks of a page of the manual, by heading.
func readRecipes(t *testing.T, name string) map[string]string {
	page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	recipes := map[string]string{}
	for _, section := range markdownHeading.Split(string(page), -1) {
		heading, _, _ := strings.Cut(section, "\n")
		for _, block := range fencedBlock.FindAllStringSubmatch(section, -1) {
			if block[1] != "yaml" {
				continue
			}
			if recipes[heading] != "" {
				t.Fatalf("%s: %s has several recipes: give each a heading", name, heading)
			}
			recipes[heading] = block[2]
		}
	}
	return recipes
}

// The recipes serve what they should, and nothing else, as they are printed and on a declared site.
func TestCheckRecipesAreSafeAsPrinted(t *testing.T) {
	for page, probesOf := range recipeProbes {
		recipes := readRecipes(t, page)
		if len(recipes) != len(probesOf) {
			t.Errorf("%s has %d recipes, but recipeProbes has %d", page, len(recipes), len(probesOf))
		}
		for heading, probes := range probesOf {
			if recipes[heading] == "" {
				t.Errorf("%s has no recipe %q: rename or remove its probes", page, heading)
				continue
			}
			if probes == nil {
				continue
			}
			runWithAndWithoutSite(t, heading, func(t *testing.T, site *nginxSite) {
				checkProbes(t, site.startQuorate(bothListeners, recipes[heading]), probes)
			})
		}
	}
}

// The site's names need the password. Another site needs none, and a worker without a balancer is not published.
func TestCheckPasswordProtectsOneSite(t *testing.T) {
	const surroundings = `
traffic: {allowed_directories: [/etc/quorate/auth]}
shared:
  workers:
    - {name: app-1, url: "http://10.0.0.11:8080", balancer: intranet}
    - {name: app-2, url: "http://10.0.0.12:8080", balancer: shop, hosts: [shop.example]}
    - {name: app-3, url: "http://10.0.0.13:8080", hosts: [app.internal]}`
	recipe := readRecipes(t, "authentication.md")[sitePasswordRecipe]
	alice := basicLogin("alice:secret")
	checkProbes(t, newNginxSite(t).startQuorate(bothListeners, surroundings, recipe), []recipeProbe{
		{requesting("GET https://intranet.example/", alice), proxyFacts{"worker": "app-1", "worker X-Forwarded-User": "alice"}},
		{requesting("GET https://intranet.example/"), refused("401")},
		{requesting("GET https://www.intranet.example/"), refused("401")},
		{requesting("GET http://intranet.example/"), refused("308")},
		{requesting("GET " + shopURL + "/"), proxyFacts{"status": "200", "worker": "app-2"}},
		{requesting("GET https://app.internal/"), proxyFacts{"status": "200", "worker": "app-3"}},
	})
}

func checkProbes(t *testing.T, quorate *comparedProxy, probes []recipeProbe) {
	t.Helper()
	for i, probe := range probes {
		got := probe.do(quorate)
		for name, value := range probe.want {
			if got[name] != value {
				t.Errorf("probe %d: %s is %.200q, want %q", i+1, name, got[name], value)
			}
		}
	}
}
