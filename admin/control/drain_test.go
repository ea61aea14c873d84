package control_test

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/testenv"
)

func TestWorkerChangesProposeCommands(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startAPI(t, f, nil) + "/api/v1/workers/"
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
		before := len(f.Commands())
		code, got := apitest.Send(t, c.method, url+c.path, c.body, "X-Quorate-Request", "1", "Sec-Quorate-User", "ops")
		if code != c.code || (c.detail != "" && got["detail"] != c.detail) || (c.code != 200 && got["field"] != c.field) {
			t.Errorf("%s %s %s: %d %v", c.method, c.path, c.body, code, got)
		}
		made := f.Commands()[before:]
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
	for _, c := range f.Commands() {
		if want := map[fsm.Op]string{fsm.OpDrain: "kernel update", fsm.OpDrop: "sold"}[c.Op]; c.Reason != want {
			t.Errorf("%s of %s%s: reason %q, want %q; to drain again keeps the one before", c.Op, c.Route, c.Context, c.Reason, want)
		}
	}
	f.Down = errors.New("no leader")
	if code, got := apitest.Send(t, "POST", url+"app-1/drain", "", "X-Quorate-Request", "1"); code != 503 || got["detail"] != "no leader" {
		t.Errorf("without a leader: %d %v", code, got)
	}
}

// With a timeout, the response is delayed until the drain completes.
func TestDrainWaitsUntilIdle(t *testing.T) {
	testenv.SkipIfShort(t)
	f, start := apitest.NewCluster(t), time.Now()
	f.DrainProgress = func(r fsm.JVMRoute, _ appid.ID) api.Drain {
		return api.Drain{Route: string(r), Idle: time.Since(start).Seconds()}
	}
	url := startAPI(t, f, nil) + "/api/v1/workers/app-1/drain"
	_, got := apitest.Send(t, "POST", url, `{"timeout":30,"idle":0.3}`, "X-Quorate-Request", "1")
	if idle := got["idle"].(float64); idle < 0.3 || idle > 20 {
		t.Errorf("idle for %v s, want 0.3 or little more", idle)
	}
	began := time.Now()
	_, got = apitest.Send(t, "POST", url, `{"timeout":0.2,"idle":1000}`, "X-Quorate-Request", "1")
	if took := time.Since(began); took < 200*time.Millisecond || got["route"] != "app-1" {
		t.Errorf("%v after %s", got, took)
	}
}

// A worker registered by the first release can have a name that is not valid UTF-8. It can be
// removed under the name that JSON shows, with replacement characters.
func TestWorkerWithInvalidUTF8NameCanBeRemoved(t *testing.T) {
	f := apitest.NewCluster(t)
	f.MustApply(t, fsm.Command{Op: fsm.OpConfig, Route: "caf\xe9", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.9", Port: 80}})
	url := startAPI(t, f, nil) + "/api/v1/workers/"
	for _, method := range []string{"drain", "release"} {
		if code, got := apitest.Send(t, "POST", url+"caf%EF%BF%BD/"+method, "", "X-Quorate-Request", "1"); code != 200 {
			t.Errorf("%s: %d %v", method, code, got)
		}
	}
	if code, got := apitest.Send(t, "DELETE", url+"caf%EF%BF%BD", "", "X-Quorate-Request", "1"); code != 200 || f.Current().Node("caf\xe9").Removed == 0 {
		t.Errorf("%d %v", code, got)
	}
}

func TestDrainIsNotOverDuringAPartition(t *testing.T) {
	apitest.WantEqual(t, "without a partition", api.Drain{}.Over(0), true)
	apitest.WantEqual(t, "with one", api.Drain{Partitioned: []string{"lb2"}}.Over(0), false)
}
