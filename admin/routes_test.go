package admin

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/testenv"
)

// fullServer has every route, and counts the changes that reach its backend.
type fullServer struct {
	*Server
	Cluster *apitest.Cluster
	url     string
	changes atomic.Int64
}

// withManager adds empty pages at the paths of the manager page.
func withManager(c *testConfig) {
	c.Manager = map[string]http.Handler{}
	for _, path := range []string{ManagerPath, ManagerPath + "/{$}", "/mod_cluster_manager", "/mod_cluster_manager/{$}"} {
		c.Manager["GET "+path] = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	}
}

func startFullServer(t *testing.T, change func(*testConfig)) *fullServer {
	t.Helper()
	f := apitest.NewClusterAt(t, fsm.MinSchema) // so that an upgrade can be finalized
	s := &fullServer{Cluster: f}
	f.AddOutage(t, "/gone", "localhost")
	f.MustApply(t, fsm.RememberHosts("old.example"))
	f.EditSettings(t, func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{"shop.example"}, AcceptTerms: true} })
	f.MustApply(t, fsm.ACMERecord{AccountURL: "https://ca.example/account/1"}.WriteCommand(""))
	setup := openTestAPI(t, f, nil)
	setup.Call("POST /api/v1/tokens", `{"name": "bob", "role": "view"}`).WantStatus(200)
	setup.Call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue"}`).WantStatus(200)
	f.CurrentStatus.FloatingIPs = []api.FloatingIP{{Address: "2001:db8::a", Replicas: []api.FloatingIPReplica{{Name: "lb2", Eligible: true}}}}
	count := func() { s.changes.Add(1) }
	f.OnMembers = count
	apply := f.Apply
	f.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) { // accepts every command
		count()
		_, err := apply(commands...)
		return make([]fsm.Result, len(commands)), err
	}
	s.Server = runServer(t, withCluster(f, func(c *testConfig) {
		withManager(c)
		c.Console = map[string]http.Handler{"GET /{$}": http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		c.Events = func(context.Context, api.Since) (iter.Seq[api.Event], error) {
			return func(func(api.Event) bool) {}, nil
		}
		c.Doctor = func(context.Context) []api.Finding { return nil }
		c.Bundle = func(context.Context, io.Writer) error { return nil }
		c.Reload = func(context.Context) (api.ReloadResult, error) { count(); return api.ReloadResult{}, nil }
		c.Restart = func() (api.Restart, error) { count(); return api.Restart{State: api.RestartRunning}, nil }
		c.LastRestart = func() api.Restart { return api.Restart{State: api.RestartNone} }
		c.ReopenLogs = func(context.Context) error { count(); return nil }
		if change != nil {
			change(c)
		}
	}))
	_, port, _ := net.SplitHostPort(s.Addr().String())
	s.url = "http://127.0.0.1:" + port
	return s
}

const exampleWorker = `{"name": "s1", "url": "http://127.0.0.1:1", "hosts": ["s.example"]}`

// exampleBackup returns a backup that differs from the state of a fullServer.
func exampleBackup() string {
	settings := fsm.DefaultSettings()
	settings.NoContextStatus = 410
	state := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.MinSchema}, {Op: fsm.OpForm, ClusterID: "one", Settings: &settings}})
	var backup strings.Builder
	raftnode.Applied{State: state}.Write(&backup)
	return backup.String()
}

// request returns the status code of a request, and whether the request changed anything. It undoes the change.
func (s *fullServer) request(t *testing.T, method, target, body string, header ...string) (code int, changed bool) {
	t.Helper()
	r, err := http.NewRequest(method, s.url+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	r.Header.Set("X-Quorate-Request", "1")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	r.Host = r.Header.Get("Host")
	defer s.Cluster.Reset(s.Cluster.Current())
	before := s.changes.Load()
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode, s.changes.Load() > before
}

// exampleRequest returns a valid request for a route pattern.
func exampleRequest(pattern string) (method, target, body string) {
	method, target, _ = strings.Cut(strings.NewReplacer("{route}", "app-1", "{replica}", "lb2", "{address}", "2001:db8::a", "{host}", "shop.example", "{id}", "1", "{$}", "").Replace(pattern), " ")
	switch target {
	case "/api/v1/contexts/hold", "/api/v1/contexts/release":
		body = `{"context": "/api"}`
	case "/api/v1/tokens":
		if method == "POST" {
			body = `{"name": "alice", "role": "view"}`
		}
	case "/api/v1/workers", "/api/v1/settings", "/api/v1/restore":
		if method == "POST" {
			body = map[string]string{"/api/v1/workers": exampleWorker, "/api/v1/settings": "shared: {voters: 3}", "/api/v1/restore": exampleBackup()}[target]
		}
	case "/api/v1/workers/app-1/weight":
		body = `{"percent": 10}`
	case "/api/v1/contexts/forget":
		body = `{"context": "/gone"}`
	case "/api/v1/cache/purge":
		body = `{"url_prefix": "/"}`
	case "/api/v1/hosts/forget":
		body = `{"hosts": ["old.example"]}`
	case "/api/v1/contexts/drain", "/api/v1/contexts/resolve":
		if method == "GET" {
			target += "?context=/shop"
		} else {
			body = `{"context": "/api"}`
		}
	case "/api/v1/tokens/revoke":
		body = `{"name": "bob"}`
	case "/api/v1/rollouts/set-live":
		body = `{"context": "/api", "all": true}`
	case "/api/v1/rollouts/start":
		body = `{"context": "/api", "to": "blue"}`
	case "/api/v1/rollouts/pause", "/api/v1/rollouts/resume", "/api/v1/rollouts/promote", "/api/v1/rollouts/rollback", "/api/v1/rollouts/finish":
		body = `{"context": "/shop"}`
	case "/api/v1/rolls/start":
		body = `{"context": "/api", "run": 1}`
	case "/api/v1/rolls/update", "/api/v1/rolls/end":
		body = `{"context": "/shop", "run": 7}`
	case "/api/v1/changes":
		target += "?from=1"
	case "/api/v1/profiles/cpu", "/api/v1/profiles/mutex":
		target += "?seconds=1"
	}
	return method, target, body
}

// expectedRoles lists the role that each route and its dry run require. It deliberately duplicates
// the route table, so that an accidental change fails the test.
var expectedRoles = map[string]struct{ role, dryRun string }{
	"GET /health/live":                             {"none", ""},
	"GET /health/joined":                           {"none", ""},
	"GET /health/ready":                            {"none", ""},
	"GET /{$}":                                     {"view", ""},
	"GET /metrics":                                 {"view", ""},
	"GET /mod_cluster-manager":                     {"view", ""},
	"GET /mod_cluster-manager/{$}":                 {"view", ""},
	"GET /mod_cluster_manager":                     {"view", ""},
	"GET /mod_cluster_manager/{$}":                 {"view", ""},
	"GET /api/v1/status":                           {"view", ""},
	"GET /api/v1/workers":                          {"view", ""},
	"GET /api/v1/workers/{route}/drain":            {"view", ""},
	"GET /api/v1/contexts/resolve":                 {"view", ""},
	"GET /api/v1/contexts/drain":                   {"view", ""},
	"GET /api/v1/traffic":                          {"view", ""},
	"GET /api/v1/certificates":                     {"view", ""},
	"POST /api/v1/certificates/{host}/renew":       {"admin", ""},
	"POST /api/v1/certificates/rotate-account-key": {"admin", ""},
	"GET /api/v1/why":                              {"view", ""},
	"GET /api/v1/events":                           {"view", ""},
	"GET /api/v1/history":                          {"view", ""},
	"GET /api/v1/changes":                          {"view", ""},
	"GET /api/v1/doctor":                           {"view", ""},
	"GET /api/v1/settings":                         {"view", ""},
	"GET /api/v1/backup":                           {"admin", ""},
	"GET /api/v1/profiles/cpu":                     {"admin", ""},
	"GET /api/v1/profiles/mutex":                   {"admin", ""},
	"GET /api/v1/profiles/heap":                    {"admin", ""},
	"GET /api/v1/profiles/goroutine":               {"admin", ""},
	"GET /api/v1/bundle":                           {"admin", ""},
	"POST /api/v1/workers/{route}/drain":           {"drain", "view"},
	"POST /api/v1/workers/{route}/hold":            {"drain", "view"},
	"POST /api/v1/workers/{route}/release":         {"drain", "view"},
	"GET /api/v1/openapi.json":                     {"none", ""},
	"POST /api/v1/workers/{route}/weight":          {"drain", ""},
	"GET /api/v1/hosts":                            {"view", ""},
	"POST /api/v1/cache/purge":                     {"drain", ""},
	"POST /api/v1/hosts/forget":                    {"admin", ""},
	"POST /api/v1/contexts/forget":                 {"admin", ""},
	"POST /api/v1/contexts/drain":                  {"drain", "view"},
	"POST /api/v1/contexts/hold":                   {"drain", "view"},
	"POST /api/v1/contexts/release":                {"drain", "view"},
	"POST /api/v1/workers":                         {"admin", ""},
	"DELETE /api/v1/workers/{route}":               {"admin", "view"},
	"POST /api/v1/settings":                        {"admin", "view"},
	"POST /api/v1/restore":                         {"admin", "admin"},
	"DELETE /api/v1/replicas/{replica}":            {"admin", ""},
	"POST /api/v1/transfer":                        {"admin", ""},
	"GET /api/v1/floating-ips":                     {"view", ""},
	"POST /api/v1/floating-ips/{address}/move":     {"admin", ""},
	"POST /api/v1/reload":                          {"admin", ""},
	"POST /api/v1/logs/reopen":                     {"admin", ""},
	"POST /api/v1/restart":                         {"admin", ""},
	"GET /api/v1/restart":                          {"admin", ""},
	"POST /api/v1/init":                            {"admin", ""},
	"GET /api/v1/rollouts":                         {"view", ""},
	"POST /api/v1/rollouts/start":                  {"admin", ""},
	"POST /api/v1/rollouts/pause":                  {"drain", ""},
	"POST /api/v1/rollouts/resume":                 {"admin", ""},
	"POST /api/v1/rollouts/promote":                {"admin", ""},
	"POST /api/v1/rollouts/rollback":               {"drain", ""},
	"POST /api/v1/rollouts/set-live":               {"admin", ""},
	"POST /api/v1/rollouts/finish":                 {"admin", ""},
	"GET /api/v1/rolls":                            {"view", ""},
	"POST /api/v1/rolls/start":                     {"drain", "view"},
	"POST /api/v1/rolls/update":                    {"drain", ""},
	"POST /api/v1/rolls/end":                       {"drain", ""},
	"GET /api/v1/workers/{route}/ready":            {"view", ""},
	"GET /api/v1/requests":                         {"drain", ""},
	"GET /api/v1/requests/{id}":                    {"drain", ""},
	"GET /api/v1/settings/history":                 {"view", ""},
	"POST /api/v1/upgrade/finalize":                {"admin", "view"},
	"GET /api/v1/tokens":                           {"admin", ""},
	"POST /api/v1/tokens":                          {"admin", ""},
	"POST /api/v1/tokens/revoke":                   {"admin", ""},
}

func withTokens(c *testConfig) {
	c.Tokens = []Token{tokenOf("view", "view"), tokenOf("drain", "drain"), tokenOf("admin", "admin")}
}

func TestEveryRouteWithEveryRole(t *testing.T) {
	s := startFullServer(t, withTokens)
	finalized := startFullServer(t, withTokens)
	finalized.Cluster.MustApply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	table := s.routeTable()
	if len(table) != len(expectedRoles) {
		t.Errorf("%d routes, want %d", len(table), len(expectedRoles))
	}
	order := []string{"none", "view", "drain", "admin"} // the token "none" is not configured, so it has no role
	for _, rt := range table {
		want, ok := expectedRoles[rt.pattern]
		if !ok {
			t.Errorf("%s is missing from expectedRoles", rt.pattern)
			continue
		}
		server := s
		if rt.endpoint.Name == api.PurgeCache.Name { // it needs the newest schema version
			server = finalized
		}
		method, target, body := exampleRequest(rt.pattern)
		for _, token := range append([]string{""}, order...) {
			check := func(method, target, role string, success int, changes bool) {
				t.Helper()
				if max(0, slices.Index(order, token)) < slices.Index(order, role) {
					success, changes = http.StatusUnauthorized, false
				}
				var header []string
				if token != "" {
					header = []string{"Authorization", "Bearer " + token}
				}
				code, changed := server.request(t, method, target, body, header...)
				if code != success || changed != changes {
					t.Errorf("%s %s with token %q: %d, changed %t; want %d, %t", method, target, token, code, changed, success, changes)
				}
			}
			check(method, target, want.role, 200, method != "GET")
			switch {
			case method == "GET":
				check("HEAD", target, want.role, 200, false)
			case want.dryRun == "":
				check(method, target+"?dry_run=true", want.role, 400, false)
			default:
				check(method, target+"?dry_run=true", want.dryRun, 200, false)
				check(method, target+"?dry_run=false", want.role, 200, true)
			}
		}
	}
}

func TestInvalidQueryChangesNothing(t *testing.T) {
	s := startFullServer(t, nil)
	for _, rt := range s.routeTable() {
		method, target, body := exampleRequest(rt.pattern)
		if method == "GET" {
			continue
		}
		for _, query := range []string{
			"dry_run=True", "dry_run=1", "dry_run=yes", "dry_run=", "dry_run", "dry_run=true%20", "dry-run=true", "dryrun=true", "DRY_RUN=true",
			"dry_run=false&dry_run=true", "dry_run=true;x=1", "dry_run=%zz", "x=1", "=true", "replace=True", "to=lb1&to=lb2", "route=app-2", "replica=lb3",
		} {
			if code, changed := s.request(t, method, target+"?"+query, body); code != 400 || changed {
				t.Errorf("%s %s?%s: %d, changed %t", method, target, query, code, changed)
			}
		}
	}
	_, got := apitest.Send(t, "DELETE", s.url+"/api/v1/workers/app-1?dry_run=True", "", "X-Quorate-Request", "1")
	if got["field"] != "dry_run" || got["detail"] != `query parameter dry_run is "True": must be true or false` {
		t.Errorf("the response does not name the parameter and its value: %v", got)
	}
}

func TestInvalidBodyChangesNothing(t *testing.T) {
	s := startFullServer(t, nil)
	for _, request := range []string{"POST /api/v1/workers/app-1/drain", "POST /api/v1/contexts/hold", "DELETE /api/v1/workers/app-1",
		"DELETE /api/v1/replicas/lb2", "POST /api/v1/transfer", "POST /api/v1/init"} {
		method, target, _ := strings.Cut(request, " ")
		for _, body := range []string{
			`{"dry_run": true}`, `{} {"dry_run": true}`, `{}}`, `{}]`, `{"context": "/shop"} x`, `{"context": "/shop",}`, `reason: x`, `[]`, `"x"`,
			`{"reason": "a", "reason": "b"}`, `{"context": "/shop", "Context": "/api"}`, `{"reason": 7}`, `{"alias": "localhost"}`,
			`{"context": "/shop", "timeout": -1}`, `{"context": "/shop", "idle": 1e300}`,
		} {
			if code, changed := s.request(t, method, target, body); code != 400 || changed {
				t.Errorf("%s with %s: %d, changed %t", request, body, code, changed)
			}
		}
	}
	for body, contentType := range map[string]string{
		`{"shared": {}, "shared": {"voters": 3}}`: "",
		`{"shared": {"voters": 3,}}`:              "application/json; charset=utf-8", // valid YAML, but declared as JSON
	} {
		if code, changed := s.request(t, "POST", "/api/v1/settings", body, "Content-Type", contentType); code != 400 || changed {
			t.Errorf("settings with %s: %d, changed %t", body, code, changed)
		}
	}
}

// The API still accepts the state-changing requests that released versions of the command line and
// the console send.
func TestRequestsOfReleasedClients(t *testing.T) {
	s := startFullServer(t, nil)
	for _, c := range [][3]string{
		{"POST", "/api/v1/settings?dry_run=false", "shared: {voters: 3}\n"},
		{"POST", "/api/v1/settings?dry_run=false&reason=", "shared: {voters: 3}\n"},
		{"POST", "/api/v1/settings?dry_run=false&reason=a+b%3B", `{"shared":{"voters":"3"}}`},
		{"POST", "/api/v1/restore?dry_run=false", exampleBackup()},
		{"POST", "/api/v1/workers?replace=false", exampleWorker},
		{"POST", "/api/v1/workers?replace=true", exampleWorker},
		{"POST", "/api/v1/workers/app-1/drain", `{"context":"/shop","alias":"localhost","reason":"x"}`},
		{"POST", "/api/v1/contexts/hold", `{"context":"/api","page":"Back soon"}`},
		{"DELETE", "/api/v1/workers/app-1", `{"reason":""}`},
		{"DELETE", "/api/v1/replicas/lb2", ""},
		{"POST", "/api/v1/transfer?to=", `{}`},
		{"POST", "/api/v1/transfer?to=lb2", `{"reason":"x"}`},
		{"POST", "/api/v1/init", ""},
	} {
		if code, changed := s.request(t, c[0], c[1], c[2]); code != 200 || !changed {
			t.Errorf("%q: %d, changed %t", c, code, changed)
		}
	}
}

func TestWrongMethod(t *testing.T) {
	s := startFullServer(t, nil)
	for request, allow := range map[string]string{
		"POST /api/v1/status":                "GET, HEAD",
		"DELETE /api/v1/workers":             "GET, HEAD, POST",
		"PUT /api/v1/settings":               "GET, HEAD, POST",
		"GET /api/v1/restore":                "POST",
		"GET /api/v1/workers/app-1":          "DELETE",
		"GET /api/v1/workers/app-1/hold":     "POST",
		"DELETE /api/v1/workers/app-1/drain": "GET, HEAD, POST",
		"POST /health/live":                  "GET, HEAD",
		"POST /":                             "GET, HEAD",
		"GET /api/v1/workers/app-1/nothing":  "",
		"POST /api/v1/nothing":               "",
	} {
		method, target, _ := strings.Cut(request, " ")
		want := http.StatusMethodNotAllowed
		if allow == "" {
			want = http.StatusNotFound
		}
		if a := apitest.Do(t, method, s.url+target); a.Code != want || a.Header.Get("Allow") != allow {
			t.Errorf("%s: %d, Allow %q; want %d, %q", request, a.Code, a.Header.Get("Allow"), want, allow)
		}
	}
}

// Without tokens, a page of another site must not reach an admin route through DNS rebinding.
func TestAdminRoutesCheckTheHost(t *testing.T) {
	s := startFullServer(t, func(c *testConfig) { c.Address = "0.0.0.0:0" })
	for pattern, want := range expectedRoles {
		if method, target, body := exampleRequest(pattern); want.role == "admin" {
			if code, changed := s.request(t, method, target, body, "Host", "other-site.example"); code != 421 || changed {
				t.Errorf("%s with a foreign host name: %d, changed %t", pattern, code, changed)
			}
		}
	}
	if a := apitest.Get(t, s.url+"/api/v1/backup", "Host", "lb1.example", userHeader, "ops", "X-Quorate-Request", "1"); a.Code != 200 {
		t.Errorf("backup from the command line by host name: %d", a.Code)
	}
	if a := apitest.Get(t, s.url+"/metrics", "Host", "lb1.example"); a.Code != 200 {
		t.Errorf("metrics by host name: %d", a.Code)
	}
}

func TestBearerSchemeIsCaseInsensitive(t *testing.T) {
	url := startFullServer(t, withTokens).url + "/api/v1/workers/app-1/hold"
	for credentials, want := range map[string]int{"bearer drain": 200, "BEARER drain": 200, "Bearer   drain": 200, "bearer DRAIN": 401, "Bearerdrain": 401} {
		if a := apitest.Do(t, "POST", url, "Authorization", credentials); a.Code != want { // a bearer token needs no X-Quorate-Request
			t.Errorf("%q: %d, want %d", credentials, a.Code, want)
		}
	}
}

// sendRaw sends raw requests on one connection and returns a reader for the responses.
func (s *fullServer) sendRaw(t *testing.T, requests string) *bufio.Reader {
	t.Helper()
	conn, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.WriteString(conn, requests); err != nil {
		t.Fatal(err)
	}
	return bufio.NewReader(conn)
}

func TestHeadOfEventStreamCompletes(t *testing.T) {
	s := startFullServer(t, func(c *testConfig) {
		c.Events = func(ctx context.Context, _ api.Since) (iter.Seq[api.Event], error) {
			return func(func(api.Event) bool) { <-ctx.Done() }, nil
		}
	})
	response, err := io.ReadAll(s.sendRaw(t, "HEAD /api/v1/events HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"))
	if err != nil || !strings.Contains(string(response), "Content-Type: text/event-stream") {
		t.Errorf("%q, %v", response, err)
	}
}

// An oversized backup is rejected by its Content-Length, before the client has sent any of the
// body.
func TestOversizedBackupIsRefusedImmediately(t *testing.T) {
	testenv.SkipIfShort(t)
	s := startFullServer(t, nil)
	request := fmt.Sprintf("POST /api/v1/restore HTTP/1.1\r\nHost: localhost\r\nX-Quorate-Request: 1\r\nContent-Length: %d\r\n\r\n", api.MaxBackupBytes+1)
	resp, err := http.ReadResponse(s.sendRaw(t, request), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != 400 || !strings.Contains(string(body), "limit of 256 MiB") || s.changes.Load() > 0 {
		t.Errorf("%d %s", resp.StatusCode, body)
	}
}

func TestChunkedBodyIsLimited(t *testing.T) {
	testenv.SkipIfShort(t)
	s := startFullServer(t, nil)
	body := "{}" + strings.Repeat(" ", endpoint.DefaultMaxBody)
	request := fmt.Sprintf("POST /api/v1/init HTTP/1.1\r\nHost: localhost\r\nX-Quorate-Request: 1\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	if status, err := s.sendRaw(t, request).ReadString('\n'); !strings.Contains(status, " 400 ") || s.changes.Load() > 0 {
		t.Errorf("%q, %v", status, err)
	}
}

func TestNamesThatAreNotPathSegments(t *testing.T) {
	s := startFullServer(t, nil)
	for i, name := range []string{".", "..", "/", "-", "a/b", "../app-1", "%2E", "a?b#c"} {
		s.Cluster.MustApply(t, fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(name), Config: &fsm.NodeConfig{Type: "http", Host: "10.0.2.1", Port: 8000 + i}})
		for _, c := range []struct {
			method, pattern, field string
			query                  url.Values
		}{
			{"POST", "/api/v1/workers/{route}/hold", "route", nil},
			{"GET", "/api/v1/workers/{route}/drain", "route", url.Values{"context": {""}}},
			{"DELETE", "/api/v1/workers/{route}", "route", url.Values{"dry_run": {"true"}}},
			{"DELETE", "/api/v1/replicas/{replica}", "name", nil},
		} {
			target := endpoint.URL(c.pattern, name, c.query)
			if code, got := apitest.Send(t, c.method, s.url+target, "", "X-Quorate-Request", "1"); code != 200 || got[c.field] != name {
				t.Errorf("%s %s: %d %v, want %q", c.method, target, code, got, name)
			}
		}
	}
	if code, changed := s.request(t, "POST", "/api/v1/workers/-/hold?route=", `{"context": "/shop"}`); code != 400 || changed {
		t.Errorf("an empty name must not stand for all workers: %d, changed %t", code, changed)
	}
}

func FuzzDecodeJSON(f *testing.F) {
	for _, seed := range []string{``, `null`, `{"reason": "a\/b", "idle": 1}`, `{"page": {"a": [1]}, "Page": 2}`, `{} {}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		err := decodeJSON(body, new(api.IntentRequest))
		if _, wrong := err.(api.InvalidRequestError); err != nil && !wrong {
			t.Errorf("%T is not an InvalidRequestError", err)
		}
		if err == nil && decodeJSON(append(body, " {} {}"...), new(api.IntentRequest)) == nil {
			t.Error("trailing data was accepted")
		}
	})
}

func TestApplicationThatFetchesURLsGetsNoBackup(t *testing.T) {
	s := startFullServer(t, func(*testConfig) {})
	for sender, c := range map[string]struct {
		header []string
		code   int
	}{
		"an application":            {nil, 403},
		"a redirected application":  {[]string{"Referer", "http://elsewhere.example/"}, 403},
		"another site's /settings":  {[]string{"Referer", "http://elsewhere.example/settings"}, 403},
		"a redirect of this port":   {[]string{"Referer", s.url + "/api/v1//backup"}, 403},
		"a link on another site":    {[]string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"}, 403},
		"a script of the operator":  {[]string{"X-Quorate-Request", "1"}, 200},
		"the console":               {[]string{"Sec-Fetch-Site", "same-origin"}, 200},
		"the console of plain HTTP": {[]string{"Referer", s.url + "/settings"}, 200},
	} {
		if a := apitest.Get(t, s.url+"/api/v1/backup", c.header...); a.Code != c.code {
			t.Errorf("%s: status %d, want %d", sender, a.Code, c.code)
		}
	}
}
