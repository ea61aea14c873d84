package control_test

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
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
			a := newTestAPI(t, nil)
			a.Cluster.Unreachable = c.failed
			request := "POST /api/v1/workers/app-3/" + action
			dryRun := a.Call(request+"?dry_run=true", c.body).WantStatus(c.status)
			apitest.WantEqual(t, "commands of the dry run", len(dryRun.Commands), 0)
			a.Call(request, c.body).WantStatus(c.status)
			apitest.WantEqual(t, action+" "+c.body+" took effect", a.Cluster.Current().Intent("app-3") != nil, c.status == 200)
		}
	}
}

// A command that lists its own worker as gone would count as part of a restore.
func TestKeepListsOnlyOtherKnownWorkersAsGone(t *testing.T) {
	a := newTestAPI(t, nil)
	r := a.Call("POST /api/v1/workers/app-3/drain", `{"keep": 1, "without": ["app-3", "app-9", "app-2"]}`).WantStatus(200)
	apitest.WantEqual(t, "gone", r.Commands[0].Gone, []fsm.JVMRoute{"app-2"})
}

func TestKeepAppliesOnlyToTheWithdrawalOfAWorker(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/workers/app-1/release", `{"keep": 1}`).WantRejected(400, "keep")
	a.Call("POST /api/v1/contexts/drain", `{"context": "/shop", "keep": 1}`).WantRejected(400, "keep")
}

func TestRefusalOfKeepNamesAWayOut(t *testing.T) {
	refusal := newTestAPI(t, nil).Call("POST /api/v1/workers/app-3/drain", `{"context": "/shop", "keep": 3}`).WantRejected(409, "")
	apitest.WantEqual(t, "detail", refusal.Detail, "/shop would have 2 available workers, and must keep 3"+whatif.KeepAdvice)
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
		{"drain", `{"keep": 1}`, nil, 409, "no" + whatif.KeepAdvice, ""},
		{"drain", "", nil, 409, "no", hint},
		{"release", "", nil, 409, "no", ""},
		{"drain", `{"keep": 1}`, errors.New("no leader"), 503, "no leader", ""},
	} {
		a := newTestAPI(t, nil)
		a.Cluster.Apply = func(...fsm.Command) ([]fsm.Result, error) { return []fsm.Result{rejection}, c.err }
		got := a.Call("POST /api/v1/workers/app-3/"+c.action, c.body).WantError(c.status, "")
		apitest.WantEqual(t, c.action+" "+c.body, []string{got.Detail, got.Hint}, []string{c.detail, c.hint})
	}
}
