package admin

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Workers.Without lists the applications that no other worker serves.
func TestWithoutListsUnservedApplications(t *testing.T) {
	on := func(path, host string) Context {
		return Context{Path: path, Aliases: []string{host}, Status: "ENABLED", Effective: "ENABLED"}
	}
	off, closed := on("/off", "a"), on("/closed", "a")
	off.Status, closed.Hold = "DISABLED", &Hold{Mode: "hold", AllWorkers: true}
	draining := on("/api", "a")
	draining.Effective = "DISABLED"
	list := Workers{Workers: []Worker{
		{Route: "app-1", Balancer: "b", Usable: true, Contexts: []Context{on("/shop", "a"), on("/api", "a"), on("/", "a"), on("/old", "A"), off, closed}},
		{Route: "app-2", Balancer: "b", Usable: true, Contexts: []Context{on("/shop", "a"), draining, on("/", "b"), on("/old", "a")}},
		{Route: "app-3", Balancer: "b", Contexts: []Context{on("/api", "a")}},                   // does not count: the worker is unavailable
		{Route: "app-4", Balancer: "other", Usable: true, Contexts: []Context{on("/api", "a")}}, // does not count: different balancer
	}}
	for _, c := range []struct {
		route, path, alias string
		any                bool
		want               string
	}{
		{"app-1", "", "", false, "/ /api"},
		{"app-1", "", "", true, "/api"},
		{"app-1", "/api", "", false, "/api"},
		{"app-1", "/shop", "", false, ""},
		{"app-1", "/api", "b", false, ""},
		{"app-2", "", "", false, "/"},
		{"app-3", "", "", false, ""},
		{"app-9", "", "", false, ""},
	} {
		list.AnyHost = c.any
		if got := strings.Join(list.Without(c.route, c.path, c.alias), " "); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// A dry run reports the impact of a change and requires only the view role.
func TestDryRunReportsImpact(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, func(c *Config) {
		c.Workers = func() Workers {
			return Workers{Workers: []Worker{{Route: "app-1", Usable: true, Contexts: []Context{{Path: "/shop", Status: "ENABLED", Effective: "ENABLED"}}}}}
		}
	}) + "/api/v1/workers/app-1"
	for _, c := range []struct{ method, path, want string }{
		{"POST", "/drain", "[/shop]"},
		{"POST", "/hold", "[/shop]"},
		{"POST", "/release", "<nil>"},
		{"DELETE", "", "[/shop]"},
	} {
		code, got := sendChange(t, c.method, url+c.path+"?dry_run=true", "", "X-Quorate-Request", "1")
		if code != 200 || fmt.Sprint(got["unserved"]) != c.want || len(f.commands()) > 0 {
			t.Errorf("%s %s: %d %v, made %v", c.method, c.path, code, got, f.commands())
		}
	}
	if code, _ := sendChange(t, "POST", url+"/stop?dry_run=true", "", "X-Quorate-Request", "1"); code != 404 {
		t.Errorf("an unknown change: %d", code)
	}
}

// The history records the user, and whether a change came from the API, the command line or the
// console.
func TestChangeSourceIsRecorded(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, nil) + "/api/v1/workers/app-1/drain"
	for _, c := range []struct {
		header     []string
		by, source string
	}{
		{nil, "127.0.0.1", "api:127.0.0.1"},
		{[]string{userHeader, "ops"}, "ops", "cli:ops"},
		{[]string{consoleHeader, ""}, "127.0.0.1", "console:127.0.0.1"},
		{[]string{consoleHeader, "%C3%84nne%20B."}, "Änne B.", "console:Änne B."},
		{[]string{consoleHeader, "a%0Ab"}, "127.0.0.1", "console:127.0.0.1"},
		{[]string{consoleHeader, strings.Repeat("x", 101)}, "127.0.0.1", "console:127.0.0.1"},
	} {
		if code, got := sendChange(t, "POST", url, `{"reason":"x"}`, append(c.header, "X-Quorate-Request", "1")...); code != 200 {
			t.Errorf("%q: %d %v", c.header, code, got)
		}
		if last := f.commands()[len(f.commands())-1]; last.By != c.by || last.Source != c.source {
			t.Errorf("%q: by %q, source %q", c.header, last.By, last.Source)
		}
	}
}

// With tokens, the history records the token name and ignores the name that the user entered.
func TestChangeSourceUsesTokenName(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, func(c *Config) {
		c.Tokens = []Token{{Name: "ops", Role: "drain", Hash: sha256.Sum256([]byte("secret"))}}
	})
	code, got := sendChange(t, "POST", url+"/api/v1/workers/app-1/drain", "", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(":secret")),
		"X-Quorate-Request", "1", consoleHeader, "somebody%20else")
	if code != 200 || f.commands()[0].By != "ops" || f.commands()[0].Source != "console:ops" {
		t.Errorf("%d %v, made %+v", code, got, f.commands())
	}
}

func TestGetSettingsReturnsSharedKeys(t *testing.T) {
	url := startServer(t, func(c *Config) {
		c.Settings = func(at string) (SharedKeys, error) {
			if at == "never" {
				return SharedKeys{}, InvalidRequestError{Field: "at", Err: errors.New("no moment")}
			}
			return SharedKeys{Index: 7, Keys: []SharedKey{{Key: "shared.voters", Value: "3", Default: "auto", Takes: "auto or 1, 3, 5, 7", Meaning: "Replicas that vote"}}}, nil
		}
	}) + "/api/v1/settings"
	const want = `{"index":7,"keys":[{"key":"shared.voters","value":"3","default":"auto","takes":"auto or 1, 3, 5, 7","meaning":"Replicas that vote"}]}` + "\n"
	if code, body := requestWithToken(t, "GET", url, ""); code != 200 || body != want {
		t.Errorf("%d %s", code, body)
	}
	if code, body := requestWithToken(t, "GET", url+"?at=never", ""); code != 400 || !strings.Contains(body, `"field":"at"`) {
		t.Errorf("%d %s", code, body)
	}
	if code, _ := requestWithToken(t, "GET", startServer(t, nil)+"/api/v1/settings", ""); code != 404 {
		t.Errorf("without shared keys: %d", code)
	}
}

func TestImpactPreviewsCommandsAsThoseOfAnOperator(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Impact = func(before, after *fsm.State) []string {
			want := before.PreviewAll([]fsm.Command{{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "app-1"}})
			wantEqual(t, "the preview", after.Hash(), want.Hash())
			return []string{"/"}
		}
	})
	commands := []fsm.Command{{Op: fsm.OpDrop, Route: "app-1"}}
	wantEqual(t, "the impact", a.impactOf(a.cluster.state(), commands...), []string{"/"})
	wantEqual(t, "the commands", commands, []fsm.Command{{Op: fsm.OpDrop, Route: "app-1"}})
}

func TestResponsesNameTheImpactOfTheirChange(t *testing.T) {
	impact := []string{"/shop"}
	a := newSettingsAPI(t)
	a.cfg.Impact = func(_, _ *fsm.State) []string { return impact }
	wantEqual(t, "settings", decodeReply[Settings](a.call("POST /api/v1/settings", "410"), 200).Impact, impact)
	for action, want := range map[string][]string{"drain": impact, "hold": impact, "release": nil} {
		wantEqual(t, action, decodeReply[Drain](a.call("POST /api/v1/workers/app-1/"+action+"?dry_run=true", ""), 200).Impact, want)
	}
	wantBody(a.call("DELETE /api/v1/workers/app-1", ""), Dropped{Index: 7, Route: "app-1", Impact: impact, Unconfirmed: unconfirmed})
}

func TestDeclaredSitesStaySeparateIfAliasesAreIgnored(t *testing.T) {
	for _, c := range []struct {
		hasSites        bool
		otherHost, want string
	}{{true, "b.example", "/shop"}, {true, "a.example", ""}, {false, "b.example", ""}} {
		worker := func(name, host string) Worker {
			shop := Context{Path: "/shop", Aliases: []string{host}, Status: "ENABLED", Effective: "ENABLED"}
			return Worker{Route: name, Usable: true, HasSites: c.hasSites, Contexts: []Context{shop}}
		}
		list := Workers{AnyHost: true, Workers: []Worker{worker("w1", "a.example"), worker("w2", c.otherHost)}}
		if got := strings.Join(list.Without("w1", "", ""), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
