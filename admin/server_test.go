package admin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/panictest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(panictest.Guard(m)) }

// startServer starts a server on a free loopback port and returns its base URL.
func startServer(t *testing.T, change func(*testConfig)) string {
	t.Helper()
	return "http://" + runServer(t, change).Addr().String()
}

// A testConfig adds the answers of package query, which needs a running replica.
type testConfig struct {
	Config
	Events       func(context.Context, api.Since) (iter.Seq[api.Event], error)
	HistoryStart func() *api.Moment
	Status       func() api.Status
}

// minimalConfig returns a configuration whose callbacks find nothing and object to nothing.
func minimalConfig() testConfig {
	return testConfig{
		Address:      "127.0.0.1:0",
		Allowed:      apitest.Loopback,
		Control:      apitest.NewEmptyCluster().Control(),
		Metrics:      prometheus.NewRegistry(),
		NotReady:     func() []string { return nil },
		NotJoined:    func(context.Context) []string { return nil },
		ReadyPolled:  func(netip.Addr) {},
		HistoryStart: func() *api.Moment { return nil },
		Status:       func() api.Status { return api.Status{Replica: api.Self{Name: "lb1"}} },
	}
}

type testEvents struct{ config testConfig }

func (e testEvents) Events(ctx context.Context, since api.Since) (iter.Seq[api.Event], error) {
	return e.config.Events(ctx, since)
}

func (e testEvents) HistoryStart() *api.Moment { return e.config.HistoryStart() }

// withoutQueries returns the routes of s, with constant responses in place of package query.
func withoutQueries(s *Server, status func() api.Status) []route {
	table := s.routeTable()
	queries := []string{api.ListHosts.Name, api.GetTraffic.Name, api.ExplainRouting.Name, api.GetHistory.Name, api.GetChanges.Name,
		api.GetSettings.Name, api.GetSettingsHistory.Name, api.SearchRequests.Name, api.GetRequest.Name}
	for i, rt := range table {
		switch name := rt.endpoint.Name; {
		case name == api.GetStatus.Name:
			table[i].handler = func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, 200, status()) }
		case name == api.ListWorkers.Name || slices.Contains(queries, name):
			table[i].handler = func(w http.ResponseWriter, _ *http.Request) {
				writeJSON(w, 200, api.Workers{Index: 7, Workers: []api.Worker{}})
			}
		}
	}
	return table
}

// openServer opens a server with minimal callbacks, which change can replace. It does not run it.
func openServer(t *testing.T, change func(*testConfig)) *Server {
	t.Helper()
	c := minimalConfig()
	if change != nil {
		change(&c)
	}
	s, err := Open(c.Config)
	if err != nil {
		t.Fatal(err)
	}
	s.events = testEvents{c}
	s.http.Handler = s.newHandler(withoutQueries(s, c.Status))
	return s
}

func runServer(t *testing.T, change func(*testConfig)) *Server {
	t.Helper()
	s := openServer(t, change)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	return s
}

func requestWithToken(t *testing.T, method, url, token string) (int, string) {
	t.Helper()
	var header []string
	if token != "" {
		header = []string{"Authorization", "Bearer " + token}
	}
	a := apitest.Do(t, method, url, header...)
	return a.Code, a.Body
}

func TestEndpointsRespond(t *testing.T) {
	url := startServer(t, nil)
	for _, c := range []struct {
		method, path string
		code         int
		body         string
	}{
		{"GET", "/health/live", 200, "ok\n"},
		{"HEAD", "/health/live", 200, ""},
		{"GET", "/health/ready", 200, "ok\n"},
		{"HEAD", "/health/ready", 200, ""},
		{"GET", "/api/v1/workers", 200, `{"index":7,"workers":[]}` + "\n"},
		{"GET", "/metrics", 200, ""},
		{"CONFIG", "/", 405, `{"code":"method_not_allowed","detail":"CONFIG is not allowed for /; allowed methods: GET, HEAD","error":"method not allowed","field":"","hint":""}` + "\n"},
		{"GET", "/api/v1/nothing", 404, `{"code":"unknown_endpoint","detail":"no endpoint has the path /api/v1/nothing","error":"not found","field":"","hint":""}` + "\n"},
	} {
		code, body := requestWithToken(t, c.method, url+c.path, "")
		if code != c.code || body != c.body {
			t.Errorf("%s %s: %d %q, want %d %q", c.method, c.path, code, body, c.code, c.body)
		}
	}
	_, body := requestWithToken(t, "GET", url+"/api/v1/status", "")
	var s api.Status
	if err := json.Unmarshal([]byte(body), &s); err != nil || s.Replica.Name != "lb1" {
		t.Errorf("status: %v %q", err, body)
	}
}

func TestNotReadyReportsReasons(t *testing.T) {
	url := startServer(t, func(c *testConfig) { c.NotReady = func() []string { return []string{"cluster not formed"} } })
	code, body := requestWithToken(t, "GET", url+"/health/ready", "")
	if code != 503 || body != `{"reasons":["cluster not formed"]}`+"\n" {
		t.Errorf("%d %q", code, body)
	}
	if code, _ := requestWithToken(t, "GET", url+"/health/live", ""); code != 200 {
		t.Errorf("live while not ready: %d", code)
	}
}

func TestForeignNetworkIsRefused(t *testing.T) {
	url := startServer(t, func(c *testConfig) { c.Allowed = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	for _, path := range []string{"/health/live", "/api/v1/status", "/metrics"} {
		if code, body := requestWithToken(t, "GET", url+path, ""); code != 403 || !strings.Contains(body, "admin.allowed_cidrs") {
			t.Errorf("%s: %d %q", path, code, body)
		}
	}
}

func TestTokensAreRequired(t *testing.T) {
	hash := sha256.Sum256([]byte("open sesame"))
	file := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(file, []byte("# ops\nops view "+hex.EncodeToString(hash[:])+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	tokens, err := ReadTokens(file)
	if err != nil {
		t.Fatal(err)
	}
	url := startServer(t, func(c *testConfig) { c.Tokens = tokens })
	if code, _ := requestWithToken(t, "GET", url+"/api/v1/status", ""); code != 401 {
		t.Errorf("without a token: %d", code)
	}
	if code, body := requestWithToken(t, "GET", url+"/api/v1/status", "wrong"); code != 401 || !strings.Contains(body, "view role") {
		t.Errorf("wrong token: %d %q", code, body)
	}
	if code, _ := requestWithToken(t, "GET", url+"/api/v1/status", "open sesame"); code != 200 {
		t.Errorf("right token: %d", code)
	}
	if code, _ := requestWithToken(t, "GET", url+"/health/ready", ""); code != 200 {
		t.Errorf("health needs no token: %d", code)
	}
}

func TestSetTokens(t *testing.T) {
	token := func(text string) Token { return Token{Name: text, Role: "view", Hash: sha256.Sum256([]byte(text))} }
	s := runServer(t, func(c *testConfig) { c.Tokens = []Token{token("old")} })
	if err := s.SetTokens(nil); err == nil {
		t.Error("tokens ended while running")
	}
	if err := s.SetTokens([]Token{token("new")}); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"old": 401, "new": 200, "": 401} {
		if code, _ := requestWithToken(t, "GET", "http://"+s.Addr().String()+"/api/v1/status", text); code != want {
			t.Errorf("token %q: %d, want %d", text, code, want)
		}
	}
	if err := runServer(t, nil).SetTokens([]Token{token("new")}); err == nil {
		t.Error("tokens begun while running")
	}
}

func TestReadTokensNamesTheLine(t *testing.T) {
	for content, want := range map[string]string{
		"a view":       ":1: expected NAME ROLE HASH",
		"\na boss 00":  `:2: role "boss": must be view, deploy, drain or admin`,
		"a view 00":    ":1: hash: must be 64 hex digits",
		"a view zz00":  ":1: hash: must be 64 hex digits",
		"# none yet\n": ": the file contains no tokens",
	} {
		file := filepath.Join(t.TempDir(), "tokens")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadTokens(file); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", content, err, want)
		}
	}
}

func TestInitRequiresRequestHeader(t *testing.T) {
	formed := 0
	f := apitest.NewCluster(t)
	f.OnMembers = func() {
		formed++
		if formed > 1 {
			f.MemberError = errors.New("belongs to a cluster already")
		}
	}
	url := startAPI(t, f, nil)
	post := func(header string) (int, string) {
		r, err := http.NewRequest("POST", url+"/api/v1/init", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Quorate-Request", header)
		r.Close = true
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		b, _ := io.ReadAll(resp.Body)
		return resp.StatusCode, string(b)
	}
	if code, _ := post(""); code != 403 || formed != 0 {
		t.Errorf("without the header: %d, formed %d times", code, formed)
	}
	if code, body := post("1"); code != 200 || body != `{"cluster":"one"}`+"\n" {
		t.Errorf("%d %q", code, body)
	}
	if code, body := post("1"); code != 409 || !strings.Contains(body, "already") {
		t.Errorf("again: %d %q", code, body)
	}
}
