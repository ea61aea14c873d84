//go:build check || soak

package interop

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// With randomly generated access control sections, quorate must refuse the same requests as httpd.
// A failure reports the seed that reproduces the configuration.
func TestCheckHTTPDRandomAccess(t *testing.T) {
	t.Parallel()
	testRandomAccess(t, 1)
}

func TestSoakHTTPDRandomAccess(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { testRandomAccess(t, seed) })
	}
}

func testRandomAccess(t *testing.T, seed uint64) {
	a := confGenerator{rand.New(rand.NewPCG(seed, 0))}
	var conf strings.Builder
	conf.WriteString("Listen @address@:@80@\n")
	var requests []*testRequest
	for i := range 30 {
		host := fmt.Sprintf("h%d.example", i)
		fmt.Fprintf(&conf, "<VirtualHost *:@80@>\nServerName %s\n", host)
		for range 1 + a.IntN(4) {
			conf.WriteString(a.randomSection())
		}
		conf.WriteString("ProxyPass / http://127.0.0.1:@app1@/\n</VirtualHost>\n")
		for path := range strings.FieldsSeq("/ /a /a/ /a/b /a/b/c /ax /c/x") {
			for _, client := range randomClients {
				for _, method := range []string{"GET", "POST"} {
					requests = append(requests, &testRequest{URL: "http://" + host + path, From: client, Method: method})
				}
			}
		}
	}
	folder := t.TempDir()
	text, err := yaml.Marshal(map[string]any{"about": "random sections", "whole": true, "requests": requests})
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, "beside.yaml"), text, 0o600)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, "httpd.conf"), []byte(conf.String()), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if sum := compareServers(t, folder); t.Failed() {
		t.Logf("seed %d: %s\n%s", seed, sum, &conf)
	}
}

// randomClients are the client addresses used with the random configurations.
var randomClients = []string{"127.1.0.1", "127.1.0.2", "127.2.0.1"}

// confGenerator generates random httpd configuration sections.
type confGenerator struct{ *rand.Rand }

func (a confGenerator) pick(of ...string) string { return of[a.IntN(len(of))] }

func (a confGenerator) randomSection() string {
	name := a.pick("Location /", "Location /a", "Location /a", "Location /a/", "Location /a/b", "Location /a/b/c", `LocationMatch "^/a"`, `LocationMatch "^/a/b$"`,
		`LocationMatch "^/(a|c)/"`, `LocationMatch "^/(?!a/b)"`, "Proxy *", `If "%{REQUEST_URI} =~ m#^/a/b#"`, `If "%{REMOTE_ADDR} == '127.1.0.2'"`,
		`LocationMatch "/[bx]$"`, `LocationMatch "(?i)/C"`, `LocationMatch "^/a.+"`, "Location /*/b", "Proxy http://127.0.0.1:@app1@", "Proxy http://127.0.0.1:@app1@/a*")
	var body string
	switch a.IntN(8) {
	case 0:
		body = a.compatDirectives() + a.requireDirectives(0) + "Satisfy " + a.pick("Any", "All") + "\n"
	case 1, 2:
		body = a.compatDirectives()
	default:
		body = a.requireDirectives(0)
	}
	switch a.IntN(6) {
	case 0:
		limit := a.pick("Limit POST", "LimitExcept GET", "Limit GET", "LimitExcept POST GET")
		body = wrapSection(limit, body)
	case 1:
		body = "AuthMerging " + a.pick("And", "Or", "Off") + "\n" + body
	}
	return wrapSection(name, body)
}

func wrapSection(name, body string) string {
	kind, _, _ := strings.Cut(name, " ")
	return fmt.Sprintf("<%s>\n%s</%s>\n", name, body, kind)
}

// requireDirectives returns a Require directive or a nested group of them.
func (a confGenerator) requireDirectives(depth int) string {
	kind := a.IntN(10)
	if depth > 1 {
		kind %= 6
	}
	switch kind {
	case 0:
		return "Require all granted\n"
	case 1:
		return "Require all denied\n"
	case 2:
		return "Require method " + a.pick("GET", "POST", "GET POST") + "\n"
	case 6:
		return wrapSection("RequireAny", a.requireDirectives(depth+1)+a.requireDirectives(depth+1))
	case 7:
		return wrapSection("RequireAll", a.requireDirectives(depth+1)+a.requireDirectives(depth+1))
	case 8:
		return wrapSection("RequireAll", a.requireDirectives(depth+1)+"Require not ip "+a.randomNetwork()+"\n")
	case 9:
		return wrapSection("RequireAll", a.requireDirectives(depth+1)+wrapSection("RequireNone", a.requireDirectives(depth+1)))
	}
	return "Require ip " + a.randomNetwork() + "\n"
}

func (a confGenerator) randomNetwork() string {
	return a.pick("127.1", "127.1.0.1", "127.1.0.2", "127.2.0.1 127.1.0.1", "127")
}

// compatDirectives returns Order, Deny and Allow directives of mod_access_compat.
func (a confGenerator) compatDirectives() (text string) {
	if a.IntN(4) > 0 {
		text = "Order " + a.pick("deny,allow", "allow,deny", "mutual-failure") + "\n"
	}
	if a.IntN(4) > 0 {
		text += "Deny from " + a.pick("all", a.randomNetwork()) + "\n"
	}
	if text == "" || a.IntN(4) > 0 {
		text += "Allow from " + a.pick("all", a.randomNetwork()) + "\n"
	}
	return text
}
