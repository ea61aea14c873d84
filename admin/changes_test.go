package admin

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// changesWithReason maps the requests that propose a command with a reason to the other fields of a
// valid body, for the server of newAPIForChanges.
var changesWithReason = map[string]string{
	"POST /api/v1/workers/app-1/drain":  ``,
	"POST /api/v1/workers/app-1/weight": `"percent": 10,`,
	"DELETE /api/v1/workers/app-1":      ``,
	"POST /api/v1/contexts/hold":        `"context": "/api",`,
	"POST /api/v1/contexts/forget":      `"context": "/gone",`,
	"POST /api/v1/hosts/forget":         `"hosts": ["old.example"],`,
	"POST /api/v1/rollouts/start":       `"context": "/api", "to": "blue",`,
	"POST /api/v1/rollouts/pause":       `"context": "/shop",`,
	"POST /api/v1/tokens":               `"name": "bob", "role": "view",`,
	"POST /api/v1/tokens/revoke":        `"name": "alice",`,
}

// newAPIForChanges returns a server with an outage, a vacant host name, a rollout and a token.
func newAPIForChanges(t *testing.T) *testAPI {
	a := newTestAPI(t, nil)
	a.cluster.addOutage(t, "/gone", "localhost")
	a.cluster.mustApply(t, fsm.RememberHosts("old.example"))
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	a.addToken("alice", "view", 0)
	return a
}

func (f *fakeCluster) addOutage(t *testing.T, path fsm.Path, alias string) {
	t.Helper()
	f.mustApply(t, fsm.Command{Op: fsm.OpOutage, Context: path, Aliases: []string{alias}, Config: &fsm.NodeConfig{}, Load: int(fsm.Enabled)})
}

func TestEveryChangeRecordsItsAuthorAndAValidReason(t *testing.T) {
	longest := strings.Repeat("x", api.MaxReason)
	for request, fields := range changesWithReason {
		a := newAPIForChanges(t)
		a.call(request, `{`+fields+`"reason": "two\nlines"}`).wantRejected(400, "reason")
		a.call(request, `{`+fields+`"reason": "x`+longest+`"}`).wantRejected(400, "reason")
		a.call(request, `{`+fields+`"why": "x"}`).wantRejected(400, "why")
		c := a.call(request, `{`+fields+`"reason": "`+longest+`"}`).wantStatus(200).commands[0]
		if c.Origin != fsm.FromOperator || c.Replica != "lb1" || c.Source != "cli:ops" || c.By != "ops" || c.Reason != longest {
			t.Errorf("%s proposed %+v", request, c)
		}
	}
}

func TestEveryChangeReportsAnUnavailableCluster(t *testing.T) {
	for request, fields := range changesWithReason {
		a, body := newAPIForChanges(t), `{`+fields+`"reason": ""}`
		a.cluster.down = errors.New("no leader")
		wantEqual(t, request, a.call(request, body).wantRejected(503, ""), errorBody{Error: "not agreed", Detail: "no leader"})

		a.cfg.Operate.ReadConfirmed = func(context.Context) (*fsm.State, error) { return nil, errors.New("no state") }
		wantEqual(t, request, a.call(request, body).wantRejected(503, ""), errorBody{Error: "not agreed", Detail: "no state"})
	}
}

func TestCommandHasTimeToComplete(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Operate.ReadConfirmed = func(ctx context.Context) (*fsm.State, error) {
		if _, limited := ctx.Deadline(); !limited {
			t.Error("the command has no deadline")
		}
		return a.cluster.state(), ctx.Err()
	}
	a.call("POST /api/v1/workers/app-1/drain", "").wantStatus(200)
	a.call("POST /api/v1/settings", "410").wantStatus(200)
}

func TestWeightMustBeInRange(t *testing.T) {
	const request = "POST /api/v1/workers/app-1/weight"
	a := newTestAPI(t, nil)
	for _, body := range []string{`{}`, `{"percent": -1}`, `{"percent": 1001}`} {
		a.call(request, body).wantRejected(400, "percent")
	}
	for body, percent := range map[string]int{`{"percent": 0}`: 0, `{"percent": 1000}`: 1000} {
		wantBody(a.call(request, body), api.WeightResult{Index: 7, Route: "app-1", Percent: percent, Unconfirmed: unconfirmed})
		wantEqual(t, "the stored weight", a.cluster.state().WeightOf("app-1"), percent)
	}
}

func TestWeightOfARemovedWorkerCanOnlyBeReset(t *testing.T) {
	const request = "POST /api/v1/workers/app-3/weight"
	a := newTestAPI(t, nil)
	a.call(request, `{"percent": 10}`).wantStatus(200)
	a.cluster.mustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-3", Whole: true})
	a.call(request, `{"percent": 20}`).wantRejected(404, "route")
	a.call(request, `{"percent": 100}`).wantStatus(200)
	wantEqual(t, "the stored weight", a.cluster.state().WeightOf("app-3"), fsm.DefaultWeight)
}

func TestForgettingEndsTheOutageOfAPath(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cluster.addOutage(t, "/gone", "localhost")
	a.cluster.addOutage(t, "/slash/", "localhost")
	for given, path := range map[string]string{"/gone/": "/gone", "/slash/": "/slash/"} {
		r := a.call("POST /api/v1/contexts/forget", `{"context": "`+given+`", "alias": "localhost"}`)
		wantBody(r, api.Forgotten{Index: 7, Context: path, Unconfirmed: unconfirmed})
	}
	wantEqual(t, "outages", len(a.cluster.state().Outages()), 0)
}

func TestForgettingExplainsWhyThereIsNoOutage(t *testing.T) {
	const request = "POST /api/v1/contexts/forget"
	a := newTestAPI(t, nil)
	a.cluster.addOutage(t, "/gone", "old.example")
	a.cluster.editSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/expected", MinWorkers: 1}, {Context: "/optional"}}
	})
	for _, c := range []struct {
		body           string
		status         int
		field, mention string
	}{
		{`{}`, 400, "context", "slash"},
		{`{"context": "gone"}`, 400, "context", "slash"},
		{`{"context": "/gone", "alias": "new.example"}`, 404, "alias", "old.example"},
		{`{"context": "/shop"}`, 409, "context", "quorate workers remove"},
		{`{"context": "/expected"}`, 409, "context", "min_workers"},
		{`{"context": "/optional"}`, 404, "context", "/gone"},
	} {
		wantContains(t, a.call(request, c.body).wantRejected(c.status, c.field).Detail, c.mention)
	}
}

func TestOnlyRememberedHostsCanBeForgotten(t *testing.T) {
	const request = "POST /api/v1/hosts/forget"
	a := newTestAPI(t, nil)
	a.cluster.mustApply(t, fsm.RememberHosts("a.example", "b.example"))
	a.call(request, `{"hosts": []}`).wantRejected(400, "hosts")
	a.call(request, `{"hosts": ["a.example", "c.example"]}`).wantRejected(404, "hosts")
	wantBody(a.call(request, `{"hosts": ["B.example", "a.example", "b.example"]}`),
		api.ForgottenHosts{Index: 7, Hosts: []string{"a.example", "b.example"}, Unconfirmed: unconfirmed})
	wantEqual(t, "a.example is remembered", a.cluster.state().HasHost("a.example"), false)
}
