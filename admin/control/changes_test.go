package control_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/statetest"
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
	"POST /api/v1/cache/purge":          `"url_prefix": "/",`,
	"POST /api/v1/rollouts/start":       `"context": "/api", "to": "blue",`,
	"POST /api/v1/rollouts/pause":       `"context": "/shop",`,
	"POST /api/v1/tokens":               `"name": "bob", "role": "view",`,
	"POST /api/v1/tokens/revoke":        `"name": "alice",`,
}

// newAPIForChanges returns a server with an outage, a vacant host name, a rollout and a token.
func newAPIForChanges(t *testing.T) *testAPI {
	a := newTestAPI(t, nil)
	a.Cluster.AddOutage(t, "/gone", "localhost")
	a.Cluster.MustApply(t, fsm.RememberHosts("old.example"))
	a.Call("POST /api/v1/rollouts/start", startToBlue).WantStatus(200)
	a.Call("POST /api/v1/tokens", `{"name": "alice", "role": "view"}`).WantStatus(200)
	return a
}

func TestEveryChangeRecordsItsAuthorAndAValidReason(t *testing.T) {
	longest := strings.Repeat("x", api.MaxReason)
	for request, fields := range changesWithReason {
		a := newAPIForChanges(t)
		a.Call(request, `{`+fields+`"reason": "two\nlines"}`).WantRejected(400, "reason")
		a.Call(request, `{`+fields+`"reason": "x`+longest+`"}`).WantRejected(400, "reason")
		a.Call(request, `{`+fields+`"why": "x"}`).WantRejected(400, "why")
		c := a.Call(request, `{`+fields+`"reason": "`+longest+`"}`).WantStatus(200).Commands[0]
		if c.Origin != fsm.FromOperator || c.Replica != "lb1" || c.Source != "cli:ops" || c.By != "ops" || c.Reason != longest {
			t.Errorf("%s proposed %+v", request, c)
		}
	}
}

func TestEveryChangeReportsAnUnavailableCluster(t *testing.T) {
	for request, fields := range changesWithReason {
		a, body := newAPIForChanges(t), `{`+fields+`"reason": ""}`
		a.Cluster.Down = errors.New("no leader")
		apitest.WantEqual(t, request, a.Call(request, body).WantRejected(503, ""), apitest.ErrorBody{Error: "not agreed", Detail: "no leader"})

		a.Cluster.ReadError = raftnode.ErrNoLeader
		apitest.WantContains(t, a.Call(request, body).WantRejected(503, "").Detail, "the cluster has no leader")
	}
}

func TestChangeEndsAtItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(t, nil)
		apply := a.Cluster.Apply
		for delay, status := range map[time.Duration]int{api.CommandTimeout - time.Second: 200, api.CommandTimeout + time.Second: 503} {
			a.Cluster.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) {
				<-time.After(delay)
				return apply(commands...)
			}
			a.Call("POST /api/v1/workers/app-1/drain", "").WantStatus(status)
		}
	})
}

func TestSeveralCommandsTakeEffectTogetherOrNotAtAll(t *testing.T) {
	a := newTestAPI(t, nil)
	by, hold := control.Caller{Name: "ops", Role: api.RoleAdmin}, fsm.Command{Op: fsm.OpHold, Route: "app-1"}
	if err := a.commit(by, hold, fsm.Command{Op: fsm.OpStatus, Route: "unknown"}); err == nil || len(a.Cluster.Commands()) > 0 {
		t.Errorf("with a rejected command: %v after %v", err, a.Cluster.Commands())
	}
	apply := a.Cluster.Apply
	a.Cluster.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) {
		a.Cluster.Reset(statetest.Newest(t)) // a concurrent change
		return apply(commands...)
	}
	apitest.WantContains(t, fmt.Sprint(a.commit(by, hold, fsm.Command{Op: fsm.OpStatus, Route: "app-2", Load: 1})), "the state changed at the same time")
}

func TestMembershipChangeIsLoggedWithItsCaller(t *testing.T) {
	var log bytes.Buffer
	a := newTestAPI(t, func(c *admin.Config) { c.Control.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	apitest.WantBody(a.Call("DELETE /api/v1/replicas/lb2", `{"reason": "sold"}`), api.Removed{Name: "lb2"})
	apitest.WantContains(t, log.String(), `"replica removed as asked" name=lb2 id="" by=cli:ops reason=sold`)
	apitest.WantBody(a.Call("POST /api/v1/transfer?to=lb3", `{"reason": "reboot"}`), api.TransferResult{Name: "lb3", Took: 1})
	apitest.WantContains(t, log.String(), `"leadership moved as asked" leader=lb3`)
	apitest.WantEqual(t, "the transfer", *a.control.LastTransfer(), raftnode.Moved{Leader: "lb3", By: "cli:ops", Reason: "reboot"})
}

func TestFailedMembershipChangeHasTheStatusOfItsCause(t *testing.T) {
	for _, c := range []struct {
		cause        error
		status       int
		detail, hint string
	}{
		{&raftnode.Refusal{Why: "the last voter", Help: "Add one"}, 409, "the last voter", "Add one"},
		{&raftnode.Refusal{Why: "no such replica", Unknown: true}, 404, "no such replica", ""},
		{errors.New("no leader"), 503, "no leader", ""},
	} {
		a := newTestAPI(t, nil)
		a.Cluster.MemberError = c.cause
		want := apitest.ErrorBody{Error: "not changed", Detail: c.detail, Field: "replica", Hint: c.hint}
		for _, request := range []string{"DELETE /api/v1/replicas/lb2", "POST /api/v1/transfer"} {
			apitest.WantEqual(t, request, a.Call(request, "").WantError(c.status, "replica"), want)
		}
	}
}

func TestRemovalOfAnUnreachableWorkerLeavesAnOutage(t *testing.T) {
	for outages, unreachable := range [][]fsm.JVMRoute{nil, {"w1"}} {
		a := newTestAPI(t, nil)
		a.Cluster.AddWorker(t, "w1", "wiki", "wiki.example", "/wiki")
		a.Cluster.Unreachable = unreachable
		a.Call("DELETE /api/v1/workers/w1", "").WantStatus(200)
		apitest.WantEqual(t, "outages", len(a.Cluster.Current().Outages()), outages)
	}
}

func TestRestoreReportsItsChangesOrItsFailure(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/workers/app-1/hold", "").WantStatus(200)
	a.Cluster.EditSettings(t, func(s *fsm.Settings) { s.NoContextStatus = 410 })
	backup := a.Call("GET /api/v1/backup", "").WantStatus(200).Body.String()
	a = newTestAPI(t, nil)
	a.Call("POST /api/v1/restore", "damaged").WantRejected(400, "")
	dryRun := a.Call("POST /api/v1/restore?dry_run=true", backup)
	apitest.WantContains(t, apitest.Decode[api.Restored](dryRun, 200).Diff, "no_context_status: 410")
	apitest.WantEqual(t, "the commands of the dry run", len(dryRun.Commands), 0)

	apply := a.Cluster.Apply
	a.Cluster.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) { return make([]fsm.Result, len(commands)), nil }
	apitest.WantEqual(t, "with a lost result", apitest.Decode[endpoint.Error](a.Call("POST /api/v1/restore", backup), 409).Code, endpoint.IncompleteRestore)
	a.Cluster.Apply = apply
	apitest.WantEqual(t, "unconfirmed", apitest.Decode[api.Restored](a.Call("POST /api/v1/restore", backup), 200).Unconfirmed, apitest.Unconfirmed)
	apitest.WantEqual(t, "the setting", a.Cluster.Current().Settings().NoContextStatus, 410)
}

func TestWeightMustBeInRange(t *testing.T) {
	const request = "POST /api/v1/workers/app-1/weight"
	a := newTestAPI(t, nil)
	for _, body := range []string{`{}`, `{"percent": -1}`, `{"percent": 1001}`} {
		a.Call(request, body).WantRejected(400, "percent")
	}
	for body, percent := range map[string]int{`{"percent": 0}`: 0, `{"percent": 1000}`: 1000} {
		apitest.WantBody(a.Call(request, body), api.WeightResult{Index: 7, Route: "app-1", Percent: percent, Unconfirmed: apitest.Unconfirmed})
		apitest.WantEqual(t, "the stored weight", a.Cluster.Current().WeightOf("app-1"), percent)
	}
}

func TestWeightOfARemovedWorkerCanOnlyBeReset(t *testing.T) {
	const request = "POST /api/v1/workers/app-3/weight"
	a := newTestAPI(t, nil)
	a.Call(request, `{"percent": 10}`).WantStatus(200)
	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-3", Whole: true})
	a.Call(request, `{"percent": 20}`).WantRejected(404, "route")
	a.Call(request, `{"percent": 100}`).WantStatus(200)
	apitest.WantEqual(t, "the stored weight", a.Cluster.Current().WeightOf("app-3"), fsm.DefaultWeight)
}

func TestForgettingEndsTheOutageOfAPath(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.AddOutage(t, "/gone", "localhost")
	a.Cluster.AddOutage(t, "/slash/", "localhost")
	for given, path := range map[string]string{"/gone/": "/gone", "/slash/": "/slash/"} {
		r := a.Call("POST /api/v1/contexts/forget", `{"context": "`+given+`", "alias": "localhost"}`)
		apitest.WantBody(r, api.Forgotten{Index: 7, Context: path, Unconfirmed: apitest.Unconfirmed})
	}
	apitest.WantEqual(t, "outages", len(a.Cluster.Current().Outages()), 0)
}

func TestForgettingExplainsWhyThereIsNoOutage(t *testing.T) {
	const request = "POST /api/v1/contexts/forget"
	a := newTestAPI(t, nil)
	a.Cluster.AddOutage(t, "/gone", "old.example")
	a.Cluster.EditSettings(t, func(s *fsm.Settings) {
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
		apitest.WantContains(t, a.Call(request, c.body).WantRejected(c.status, c.field).Detail, c.mention)
	}
}

func TestOnlyRememberedHostsCanBeForgotten(t *testing.T) {
	const request = "POST /api/v1/hosts/forget"
	a := newTestAPI(t, nil)
	a.Cluster.MustApply(t, fsm.RememberHosts("a.example", "b.example"))
	a.Call(request, `{"hosts": []}`).WantRejected(400, "hosts")
	a.Call(request, `{"hosts": ["a.example", "c.example"]}`).WantRejected(404, "hosts")
	apitest.WantBody(a.Call(request, `{"hosts": ["B.example", "a.example", "b.example"]}`),
		api.ForgottenHosts{Index: 7, Hosts: []string{"a.example", "b.example"}, Unconfirmed: apitest.Unconfirmed})
	apitest.WantEqual(t, "a.example is remembered", a.Cluster.Current().HasHost("a.example"), false)
}
