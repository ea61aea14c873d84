//go:build check || soak

package e2e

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
	randomAccess(t, 1)
}

func TestSoakHTTPDRandomAccess(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { randomAccess(t, seed) })
	}
}

func randomAccess(t *testing.T, seed uint64) {
	a := author{rand.New(rand.NewPCG(seed, 0))}
	var conf strings.Builder
	conf.WriteString("Listen @address@:@80@\n")
	var requests []*question
	for i := range 30 {
		host := fmt.Sprintf("h%d.example", i)
		fmt.Fprintf(&conf, "<VirtualHost *:@80@>\nServerName %s\n", host)
		for range 1 + a.IntN(4) {
			conf.WriteString(a.section())
		}
		conf.WriteString("ProxyPass / http://127.0.0.1:@app1@/\n</VirtualHost>\n")
		for _, path := range strings.Fields("/ /a /a/ /a/b /a/b/c /ax /c/x") {
			for _, client := range clients {
				for _, method := range []string{"GET", "POST"} {
					requests = append(requests, &question{URL: "http://" + host + path, From: client, Method: method})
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
	if sum := compare(t, folder); t.Failed() {
		t.Logf("seed %d: %s\n%s", seed, sum, &conf)
	}
}

// randomClients are the client addresses used with the random configurations.
var clients = []string{"127.1.0.1", "127.1.0.2", "127.2.0.1"}

// confGenerator generates random httpd configuration sections.
type author struct{ *rand.Rand }

func (a author) one(of ...string) string { return of[a.IntN(len(of))] }

func (a author) section() string {
	name := a.one("Location /", "Location /a", "Location /a", "Location /a/", "Location /a/b", "Location /a/b/c", `LocationMatch "^/a"`, `LocationMatch "^/a/b$"`,
		`LocationMatch "^/(a|c)/"`, `LocationMatch "^/(?!a/b)"`, "Proxy *", `If "%{REQUEST_URI} =~ m#^/a/b#"`, `If "%{REMOTE_ADDR} == '127.1.0.2'"`)
	var body string
	switch a.IntN(8) {
	case 0:
		body = a.byHost() + a.required(0) + "Satisfy " + a.one("Any", "All") + "\n"
	case 1, 2:
		body = a.byHost()
	default:
		body = a.required(0)
	}
	switch a.IntN(6) {
	case 0:
		limit := a.one("Limit POST", "LimitExcept GET", "Limit GET", "LimitExcept POST GET")
		body = wrapped(limit, body)
	case 1:
		body = "AuthMerging " + a.one("And", "Or", "Off") + "\n" + body
	}
	return wrapped(name, body)
}

func wrapped(name, body string) string {
	kind, _, _ := strings.Cut(name, " ")
	return fmt.Sprintf("<%s>\n%s</%s>\n", name, body, kind)
}

// requireDirectives returns a Require directive or a nested group of them.
func (a author) required(depth int) string {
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
		return "Require method " + a.one("GET", "POST", "GET POST") + "\n"
	case 6:
		return wrapped("RequireAny", a.required(depth+1)+a.required(depth+1))
	case 7:
		return wrapped("RequireAll", a.required(depth+1)+a.required(depth+1))
	case 8:
		return wrapped("RequireAll", a.required(depth+1)+"Require not ip "+a.network()+"\n")
	case 9:
		return wrapped("RequireAll", a.required(depth+1)+wrapped("RequireNone", a.required(depth+1)))
	}
	return "Require ip " + a.network() + "\n"
}

func (a author) network() string {
	return a.one("127.1", "127.1.0.1", "127.1.0.2", "127.2.0.1 127.1.0.1", "127")
}

// compatDirectives returns Order, Deny and Allow directives of mod_access_compat.
func (a author) byHost() (text string) {
	if a.IntN(4) > 0 {
		text = "Order " + a.one("deny,allow", "allow,deny", "mutual-failure") + "\n"
	}
	if a.IntN(4) > 0 {
		text += "Deny from " + a.one("all", a.network()) + "\n"
	}
	if text == "" || a.IntN(4) > 0 {
		text += "Allow from " + a.one("all", a.network()) + "\n"
	}
	return text
}
