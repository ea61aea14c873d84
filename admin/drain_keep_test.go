package admin

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// Besides app-3, two workers serve /shop, and one serves /api.
func TestKeepRefusesToLeaveTooFewWorkers(t *testing.T) {
	for _, c := range []struct {
		body   string
		failed []fsm.JVMRoute
		status int
	}{
		{`{"context": "/shop", "keep": 2}`, nil, 200},
		{`{"context": "/shop", "keep": 3}`, nil, 409},
		{`{"context": "/shop", "keep": 2, "without": ["app-1"]}`, nil, 409},
		{`{"context": "/shop", "keep": 1, "without": ["app-1"]}`, nil, 200},
		{`{"context": "/shop", "keep": 2}`, []fsm.JVMRoute{"app-2"}, 409},
		{`{"context": "/shop", "keep": 1, "without": ["app-1"]}`, []fsm.JVMRoute{"app-2"}, 409},
		{`{"keep": 1}`, nil, 200},
		{`{"keep": 2}`, nil, 409}, // app-2 has disabled /api
	} {
		for _, action := range []string{"drain", "hold"} {
			a := newTestAPI(t, func(cfg *Config) {
				cfg.Failed = func(*fsm.Command) []fsm.JVMRoute { return append([]fsm.JVMRoute{}, c.failed...) }
			})
			request := "POST /api/v1/workers/app-3/" + action
			dryRun := a.call(request+"?dry_run=true", c.body).wantStatus(c.status)
			wantEqual(t, "commands of the dry run", len(dryRun.commands), 0)
			a.call(request, c.body).wantStatus(c.status)
			wantEqual(t, action+" "+c.body+" took effect", a.cluster.state().Intent("app-3") != nil, c.status == 200)
		}
	}
}

// A command that lists its own worker as gone would count as part of a restore.
func TestKeepListsOnlyOtherKnownWorkersAsGone(t *testing.T) {
	a := newTestAPI(t, nil)
	r := a.call("POST /api/v1/workers/app-3/drain", `{"keep": 1, "without": ["app-3", "app-9", "app-2"]}`).wantStatus(200)
	wantEqual(t, "gone", r.commands[0].Gone, []fsm.JVMRoute{"app-2"})
}

func TestKeepAppliesOnlyToTheWithdrawalOfAWorker(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/workers/app-1/release", `{"keep": 1}`).wantRejected(400, "keep")
	a.call("POST /api/v1/contexts/drain", `{"context": "/shop", "keep": 1}`).wantRejected(400, "keep")
}

func TestDryRunAsksWhatTheSelectedWorkersLeaveUnserved(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Operate.Drained = func(context.Context, fsm.JVMRoute, appid.ID) api.Drain { return api.Drain{} }
		c.UnservedWithout = func(worker, path, alias string, others ...string) []string {
			return []string{fmt.Sprintf("%s %s %s %s", worker, path, alias, others)}
		}
	})
	const body = `{"context": "/shop", "alias": "localhost", "without": ["app-2"]}`
	wantBody(a.call("POST /api/v1/workers/app-1/drain?dry_run=true", body), api.Drain{Unserved: []string{"app-1 /shop localhost [app-2]"}})
	wantBody(a.call("POST /api/v1/contexts/drain?dry_run=true", body), api.Drain{Names: []string{"localhost"}})
}

func TestRefusalOfKeepNamesAWayOut(t *testing.T) {
	for why, want := range map[string]string{"": "/shop would have 2 available workers, and must keep 3", "too few": "too few"} {
		a := newTestAPI(t, func(cfg *Config) { cfg.CheckKeep = func(*fsm.Command, int, []string) string { return why } })
		refusal := a.call("POST /api/v1/workers/app-3/drain", `{"context": "/shop", "keep": 3}`).wantRejected(409, "")
		wantEqual(t, "detail", refusal.Detail, want+keepAdvice)
	}
}

func TestCommandThatTheStateRejectsGetsFittingAdvice(t *testing.T) {
	const hint = "Run `quorate workers` to see the drains and holds, and `quorate release` to end one"
	_, rejection := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpStatus, Route: "unknown"})
	rejection.Mess = "no"
	for _, c := range []struct {
		action, body string
		err          error
		status       int
		detail, hint string
	}{
		{"drain", `{"keep": 1}`, nil, 409, "no" + keepAdvice, ""},
		{"drain", "", nil, 409, "no", hint},
		{"release", "", nil, 409, "no", ""},
		{"drain", `{"keep": 1}`, errors.New("no leader"), 503, "no leader", ""},
	} {
		a := newTestAPI(t, func(cfg *Config) {
			cfg.Operate.Propose = func(context.Context, fsm.Command) (fsm.Result, uint64, error) { return rejection, 0, c.err }
		})
		got := a.call("POST /api/v1/workers/app-3/"+c.action, c.body).wantError(c.status, "")
		wantEqual(t, c.action+" "+c.body, []string{got.Detail, got.Hint}, []string{c.detail, c.hint})
	}
}
