package admin

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// A dry run reports the impact of a change and requires only the view role.
func TestDryRunReportsImpact(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, func(c *Config) {
		c.UnservedWithout = func(worker, path, alias string, _ ...string) []string {
			wantEqual(t, "the selection", []string{worker, path, alias}, []string{"app-1", "", ""})
			return []string{"/shop"}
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
		c.Settings = func(at string, _ fsm.Disclosure) (api.SharedKeys, error) {
			if at == "never" {
				return api.SharedKeys{}, api.InvalidRequestError{Field: "at", Err: errors.New("no moment")}
			}
			return api.SharedKeys{Index: 7, Keys: []api.SharedKey{{Key: "shared.voters", Value: "3", Default: "auto", Takes: "auto or 1, 3, 5, 7", Meaning: "Replicas that vote"}}}, nil
		}
	}) + "/api/v1/settings"
	const want = `{"index":7,"keys":[{"key":"shared.voters","value":"3","default":"auto","takes":"auto or 1, 3, 5, 7","meaning":"Replicas that vote"}]}` + "\n"
	if code, body := requestWithToken(t, "GET", url, ""); code != 200 || body != want {
		t.Errorf("%d %s", code, body)
	}
	if code, body := requestWithToken(t, "GET", url+"?at=never", ""); code != 400 || !strings.Contains(body, `"field":"at"`) {
		t.Errorf("%d %s", code, body)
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
	wantEqual(t, "settings", decodeReply[api.Settings](a.call("POST /api/v1/settings", "410"), 200).Impact, impact)
	for action, want := range map[string][]string{"drain": impact, "hold": impact, "release": nil} {
		wantEqual(t, action, decodeReply[api.Drain](a.call("POST /api/v1/workers/app-1/"+action+"?dry_run=true", ""), 200).Impact, want)
	}
	wantBody(a.call("DELETE /api/v1/workers/app-1", ""), api.Dropped{Index: 7, Route: "app-1", Impact: impact, Unconfirmed: unconfirmed})
}
