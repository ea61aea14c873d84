package admin

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/testenv"
)

// startAPI starts a server that applies its changes to f, and returns its URL.
func (f *fakeCluster) startAPI(t *testing.T, change func(*Config)) string {
	t.Helper()
	return startServer(t, func(c *Config) {
		f.wireOperations(c)
		if change != nil {
			change(c)
		}
	})
}

// wireOperations makes a server apply its changes to f. Workers count as idle from this call on.
func (f *fakeCluster) wireOperations(c *Config) {
	began := time.Now()
	o := &c.Operate
	o.Replica = "lb1"
	o.Read = func(context.Context) (*fsm.State, time.Duration, error) { return f.state(), 0, nil }
	o.ReadConfirmed = func(context.Context) (*fsm.State, error) { return f.state(), nil }
	o.Propose = func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
		res, err := f.propose(ctx, c)
		return res, 7, err
	}
	o.Unconfirmed = func(context.Context, uint64) []string { return []string{"lb3"} }
	o.Drained = func(_ context.Context, r fsm.JVMRoute, id appid.ID) api.Drain {
		return api.Drain{Route: string(r), Context: string(id.Path), Idle: time.Since(began).Seconds()}
	}
	o.Fixed.Together = func(ctx context.Context, commands []fsm.Command, dry bool) (index uint64, err error) {
		for _, command := range commands {
			if dry || err != nil {
				break
			}
			_, index, err = o.Propose(ctx, command)
		}
		return index, err
	}
	c.Versions.Base = func(string, fsm.Disclosure) (*fsm.State, uint64, error) { return f.state(), 0, nil }
}

// sendChange sends a request with the given body and header pairs, and returns the status code and
// the decoded response.
func sendChange(t *testing.T, method, url, body string, header ...string) (int, map[string]any) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	for i := 0; i < len(header); i += 2 {
		if r.Header.Set(header[i], header[i+1]); header[i] == "Host" {
			r.Host = header[i+1]
		}
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var got map[string]any
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil {
		t.Fatalf("%s %s: %d: %v", method, url, resp.StatusCode, err)
	}
	return resp.StatusCode, got
}

func TestWorkerChangesProposeCommands(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, nil) + "/api/v1/workers/"
	for _, c := range []struct {
		method, path, body string
		code               int
		field, detail      string // expected in the error response
		op                 fsm.Op
		context            fsm.Path
	}{
		{"POST", "app-1/drain", `{"reason":"kernel update"}`, 200, "", "", fsm.OpDrain, ""},
		{"POST", "app-1/drain", ``, 200, "", "", fsm.OpDrain, ""},
		{"POST", "app-1/hold", `{"context":"/shop","alias":"localhost"}`, 200, "", "", fsm.OpHold, "/shop"},
		{"POST", "app-1/release", `{}`, 200, "", "", fsm.OpRelease, "/shop"}, // releases the worker and its contexts
		{"DELETE", "app-2", `{"reason":"sold"}`, 200, "", "", fsm.OpDrop, ""},
		{"DELETE", "app-2", ``, 404, "route", `no worker "app-2"; known names: app-1, app-3`, 0, ""},
		{"POST", "app-9/drain", ``, 404, "route", `no worker "app-9"; known names: app-1, app-3`, 0, ""},
		{"POST", "app-9/release", ``, 404, "route", `no worker "app-9"; known names: app-1, app-3`, 0, ""},
		{"POST", "app-1/drain", `{"context":"/sho"}`, 404, "context", `app-1 has no context "/sho"; known names: /, /api, /shop`, 0, ""},
		{"POST", "app-1/stop", ``, 404, "", "no endpoint has the path /api/v1/workers/app-1/stop", 0, ""},
		{"POST", "app-1/drain", `{"reasn":"x"}`, 400, "reasn", `unknown field "reasn"`, 0, ""},
		{"POST", "app-1/drain", `{"context":7}`, 400, "context", "", 0, ""},
		{"POST", "app-1/drain", `drain`, 400, "", "", 0, ""},
	} {
		before := len(f.commands())
		code, got := sendChange(t, c.method, url+c.path, c.body, "X-Quorate-Request", "1", userHeader, "ops")
		if code != c.code || (c.detail != "" && got["detail"] != c.detail) || (c.code != 200 && got["field"] != c.field) {
			t.Errorf("%s %s %s: %d %v", c.method, c.path, c.body, code, got)
		}
		made := f.commands()[before:]
		if c.op == 0 {
			if len(made) > 0 {
				t.Errorf("%s %s %s was refused, and made %v", c.method, c.path, c.body, made)
			}
			continue
		}
		if last := made[len(made)-1]; last.Op != c.op || last.Context != c.context || last.By != "ops" || last.Source != "cli:ops" || last.Origin != fsm.FromOperator {
			t.Errorf("%s %s %s: %+v", c.method, c.path, c.body, last)
		}
	}
	for _, c := range f.commands() {
		if want := map[fsm.Op]string{fsm.OpDrain: "kernel update", fsm.OpDrop: "sold"}[c.Op]; c.Reason != want {
			t.Errorf("%s of %s%s: reason %q, want %q; to drain again keeps the one before", c.Op, c.Route, c.Context, c.Reason, want)
		}
	}
	f.down = errors.New("no leader")
	if code, got := sendChange(t, "POST", url+"app-1/drain", "", "X-Quorate-Request", "1"); code != 503 || got["detail"] != "no leader" {
		t.Errorf("without a leader: %d %v", code, got)
	}
}

// With a timeout, the response is delayed until the drain completes.
func TestDrainWaitsUntilIdle(t *testing.T) {
	testenv.SkipIfShort(t)
	url := newFakeCluster(t).startAPI(t, nil) + "/api/v1/workers/app-1/drain"
	_, got := sendChange(t, "POST", url, `{"timeout":30,"idle":0.3}`, "X-Quorate-Request", "1")
	if idle := got["idle"].(float64); idle < 0.3 || idle > 20 {
		t.Errorf("idle for %v s, want 0.3 or little more", idle)
	}
	began := time.Now()
	_, got = sendChange(t, "POST", url, `{"timeout":0.2,"idle":1000}`, "X-Quorate-Request", "1")
	if took := time.Since(began); took < 200*time.Millisecond || got["route"] != "app-1" {
		t.Errorf("%v after %s", got, took)
	}
}

// Without tokens, other sites must not be able to abuse an operator's browser.
func TestCrossSiteRequestsAreRejected(t *testing.T) {
	f := newFakeCluster(t)
	wide := func(c *Config) { c.Address = "0.0.0.0:0" }
	loop := f.startAPI(t, nil)
	open := strings.Replace(f.startAPI(t, wide), "[::]", "127.0.0.1", 1)
	const change, look = "/api/v1/workers/app-1/drain", "/api/v1/workers"
	for _, c := range []struct {
		what, method, url string
		header            []string
		code              int
	}{
		{"a form elsewhere", "POST", loop + change, []string{"Origin", "http://evil.example"}, 403},
		{"a change by rebinding", "POST", loop + change, []string{"Host", "evil.example:7302", "X-Quorate-Request", "1"}, 421},
		{"a look by rebinding", "GET", loop + look, []string{"Host", "evil.example:7302"}, 421},
		{"a preflight", "OPTIONS", loop + change, []string{"Origin", "http://evil.example", "Access-Control-Request-Method", "POST"}, 405},
		{"localhost", "POST", loop + change, []string{"Host", "localhost:7302", "X-Quorate-Request", "1"}, 200},
		{"an address", "GET", loop + look, []string{"Host", "[::1]:7302"}, 200},
		{"the command line, by any name", "POST", loop + change, []string{"Host", "lb1:7302", "X-Quorate-Request", "1", userHeader, "ops"}, 200},
		{"a form elsewhere, open listener", "POST", open + change, nil, 403},
		{"a change by rebinding, open listener", "POST", open + change, []string{"Host", "evil.example:7302", "X-Quorate-Request", "1"}, 421},
		{"Prometheus by name, open listener", "GET", open + look, []string{"Host", "lb1:7302"}, 200},
	} {
		if code, got := sendChange(t, c.method, c.url, "", c.header...); code != c.code {
			t.Errorf("%s: %d %v, want %d", c.what, code, got, c.code)
		}
	}
}

func TestChangesRequireTheirRole(t *testing.T) {
	f := newFakeCluster(t)
	var tokens []Token
	for _, role := range []string{"view", "drain", "admin"} {
		tokens = append(tokens, Token{Name: role, Role: role, Hash: sha256.Sum256([]byte(role))})
	}
	url := f.startAPI(t, func(c *Config) { c.Tokens, c.Allowed = tokens, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} }) + "/api/v1/workers/app-1"
	for _, c := range []struct {
		method, path string
		codes        [3]int // expected status for the view, drain and admin roles
	}{
		{"GET", "/drain", [3]int{200, 200, 200}},
		{"POST", "/drain", [3]int{401, 200, 200}},
		{"POST", "/release", [3]int{401, 200, 200}},
		{"DELETE", "", [3]int{401, 401, 200}},
	} {
		for i, token := range tokens {
			code, got := sendChange(t, c.method, url+c.path, "", "Authorization", "Bearer "+token.Name, userHeader, "somebody else")
			if code != c.codes[i] {
				t.Errorf("%s %s with the role %s: %d %v, want %d", c.method, c.path, token.Role, code, got, c.codes[i])
			}
		}
	}
	if c := f.commands()[0]; c.By != "drain" {
		t.Errorf("by %q, want the token's name", c.By)
	}
}

// A worker registered by the first release can have a name that is not valid UTF-8. It can be
// removed under the name that JSON shows, with replacement characters.
func TestWorkerWithInvalidUTF8NameCanBeRemoved(t *testing.T) {
	f := newFakeCluster(t)
	f.mustApply(t, fsm.Command{Op: fsm.OpConfig, Route: "caf\xe9", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.9", Port: 80}})
	url := f.startAPI(t, nil) + "/api/v1/workers/"
	for _, method := range []string{"drain", "release"} {
		if code, got := sendChange(t, "POST", url+"caf%EF%BF%BD/"+method, "", "X-Quorate-Request", "1"); code != 200 {
			t.Errorf("%s: %d %v", method, code, got)
		}
	}
	if code, got := sendChange(t, "DELETE", url+"caf%EF%BF%BD", "", "X-Quorate-Request", "1"); code != 200 || f.state().Node("caf\xe9").Removed == 0 {
		t.Errorf("%d %v", code, got)
	}
}

func TestDrainIsNotOverDuringAPartition(t *testing.T) {
	wantEqual(t, "without a partition", api.Drain{}.Over(0), true)
	wantEqual(t, "with one", api.Drain{Partitioned: []string{"lb2"}}.Over(0), false)
}
