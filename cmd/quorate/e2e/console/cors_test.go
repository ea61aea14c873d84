//go:build check

package console

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/e2ekit"
)

var (
	listedOrigins = []string{"https://app.shop.example", "https://admin.shop.example"}
	otherOrigins  = []string{"https://blog.shop.example", "https://app.shop.example.other.example"}
)

var rulesBlock = regexp.MustCompile("(?s)```yaml\nshared:\n  rules:\n(.*?)```")

// corsRecipe returns the items of shared.rules in the example of docs/rules.md.
func corsRecipe(t *testing.T) string {
	page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs/rules.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## CORS for a list of origins\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := rulesBlock.FindAllStringSubmatch(section, -1)
	if len(blocks) != 1 {
		t.Fatalf("the section on CORS has %d examples, want 1", len(blocks))
	}
	return blocks[0][1]
}

// A corsAPI is a worker that records the methods of the requests for each path.
type corsAPI struct {
	mu      sync.Mutex
	methods map[string][]string
}

func (a *corsAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	a.methods[r.URL.Path] = append(a.methods[r.URL.Path], r.Method)
	a.mu.Unlock()

	switch {
	case r.URL.Path == "/login":
		w.Header().Set("Set-Cookie", "LOGIN=alice; Path=/; Secure")
		fmt.Fprint(w, "welcome")
	default:
		if r.URL.Path == "/api/permissive" {
			w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		}
		w.Header().Set("Vary", "Accept-Language")
		fmt.Fprint(w, r.Header.Get("Cookie"))
	}
}

// takeMethods returns the methods that a path has received since the last call.
func (a *corsAPI) takeMethods(path string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	methods := a.methods[path]
	delete(a.methods, path)
	return strings.Join(methods, " ")
}

// A corsSite is Chromium, logged in to api.shop.example, which is quorate. Every other host has an empty page.
type corsSite struct {
	t       *testing.T
	cluster *e2ekit.Cluster
	browser *tab
	api     *corsAPI
	apiURL  string
	authDir string
}

func startCORSSite(t *testing.T, rules string) *corsSite {
	s := &corsSite{t: t, api: &corsAPI{methods: map[string][]string{}}, authDir: t.TempDir()}
	worker := httptest.NewServer(s.api)
	t.Cleanup(worker.Close)
	s.apiURL = worker.URL
	pages := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<html><title>page</title>")
	}))
	t.Cleanup(pages.Close)

	var secure string
	s.cluster, secure, _ = e2ekit.StartStandalone(t, "traffic.allowed_directories="+s.authDir)
	hash := sha1.Sum([]byte("secret"))
	s.cluster.WriteFile(filepath.Join(s.authDir, "users"), "alice:{SHA}"+base64.StdEncoding.EncodeToString(hash[:])+"\n")
	s.applyRules(rules)
	s.cluster.AwaitWorkersUp("api")

	hosts := fmt.Sprintf("MAP api.shop.example %s, MAP *.example %s, MAP * ~NOTFOUND", secure, pages.Listener.Addr())
	s.browser = startBrowser(t, chromedp.Flag("ignore-certificate-errors", true), chromedp.Flag("host-resolver-rules", hosts))
	s.browser.runActions(chromedp.Navigate("https://api.shop.example/login"))
	return s
}

func (s *corsSite) applyRules(rules string) {
	file := filepath.Join(s.t.TempDir(), "shared.yaml")
	rules = strings.ReplaceAll(rules, "/etc/quorate/auth", s.authDir)
	s.cluster.WriteFile(file, fmt.Sprintf("shared:\n  workers: [{name: api, url: %q}]\n  rules:\n%s", s.apiURL, rules))
	s.cluster.WantOutput("config apply "+file, 0)
}

// corsScript calls the API with credentials. The headers of the PUT also require a preflight request.
const corsScript = `async (method, path) => {
	const headers = method === 'PUT' ? {'Content-Type': 'application/json', Authorization: 'Basic ' + btoa('alice:secret')} : {}
	try {
		const response = await fetch('https://api.shop.example' + path, {method, headers, credentials: 'include'})
		return response.status + ' ' + await response.text()
	} catch {
		return 'blocked'
	}
}`

// checkCall calls the API from a page of origin. It checks what the page sees, and which methods reach the worker.
func (s *corsSite) checkCall(origin, method, path, want, wantMethods string) {
	s.t.Helper()
	s.browser.runActions(chromedp.Navigate(origin))
	got := mustEvalJS[string](s.browser, corsScript, method, path)
	methods := s.api.takeMethods(path)
	if got != want || methods != wantMethods {
		s.t.Errorf("%s %s from %s: the page sees %q and the worker %q, want %q and %q", method, path, origin, got, methods, want, wantMethods)
	}
}

// send makes a request for /api/cart without the browser.
func (s *corsSite) send(method string, header http.Header) *http.Response {
	request, err := http.NewRequest(method, "http://"+s.cluster.Replicas[0].Traffic+"/api/cart", nil)
	s.cluster.Must(err)
	request.Header = header
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	s.cluster.Must(err)
	response.Body.Close()
	return response
}

func TestCheckCORSRecipeAllowsOnlyListedOrigins(t *testing.T) {
	s := startCORSSite(t, corsRecipe(t))
	for _, origin := range listedOrigins {
		s.checkCall(origin, "PUT", "/api/cart", "200 LOGIN=alice", "PUT")
		s.checkCall(origin, "GET", "/api/cart", "200 LOGIN=alice", "GET")
		s.checkCall(origin, "GET", "/api/permissive", "200 LOGIN=alice", "GET")
		s.checkCall(origin, "GET", "/account", "blocked", "GET")
	}
	for _, origin := range otherOrigins {
		s.checkCall(origin, "PUT", "/api/cart", "blocked", "")
		s.checkCall(origin, "POST", "/api/cart", "blocked", "POST")
	}

	s.applyRules(corsRecipe(t) + "    - {path_prefix: /api, response_headers: {remove: [Access-Control-Allow-Origin]}}\n")
	s.checkCall(listedOrigins[0], "GET", "/api/permissive", "200 LOGIN=alice", "GET")
	s.checkCall(otherOrigins[0], "GET", "/api/permissive", "blocked", "GET")

	// A cache must not give the response for one origin, or for none, to another.
	for _, origin := range []string{listedOrigins[0], listedOrigins[1], otherOrigins[0], ""} {
		header := http.Header{}
		if origin != "" {
			header.Set("Origin", origin)
		}
		response := s.send("GET", header)
		if vary := response.Header.Values("Vary"); !slices.Equal(vary, []string{"Accept-Language", "Origin"}) {
			t.Errorf("Origin %q: Vary is %q", origin, vary)
		}
	}
}

func TestCheckCORSRecipeExemptsPreflightFromAuth(t *testing.T) {
	s := startCORSSite(t, corsRecipe(t)+"    - {path_prefix: /api, auth: {type: basic, file: /etc/quorate/auth/users}}\n")
	for _, origin := range listedOrigins {
		s.checkCall(origin, "PUT", "/api/cart", "200 LOGIN=alice", "PUT")
	}
	s.checkCall(otherOrigins[0], "PUT", "/api/cart", "blocked", "")

	// The exemption does not cover other requests. Chromium would prompt for a password.
	for _, header := range []http.Header{{"Access-Control-Request-Method": {"PUT"}}, {}} {
		for _, method := range []string{"PUT", "OPTIONS"} {
			want := http.StatusUnauthorized
			if method == "OPTIONS" && len(header) > 0 {
				want = http.StatusNoContent
			}
			if got := s.send(method, header).StatusCode; got != want {
				t.Errorf("%s with %v and no password: status %d, want %d", method, header, got, want)
			}
		}
	}
}
