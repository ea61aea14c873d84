package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

func TestNoChangeSucceedsWithoutAQuorum(t *testing.T) {
	s := startFullServer(t, nil)
	s.Cluster.ReadError = raftnode.ErrNoLeader
	var local []string
	for _, e := range allEndpoints(t) {
		method, target, body := exampleRequest(e.Pattern())
		if e.Local {
			local = append(local, e.Path)
			if code, changed := s.request(t, method, target, body); code != 200 || !changed {
				t.Errorf("%s: %d, changed %t", e.Name, code, changed)
			}
		}
		if !e.NeedsQuorum() {
			continue
		}
		targets := []string{target}
		if e.DryRunRole != "" {
			targets = append(targets, target+"?dry_run=true")
		}
		for _, target := range targets {
			before := s.changes.Load()
			code, got := apitest.Send(t, method, s.url+target, body, "X-Quorate-Request", "1")
			if code != 503 || got["code"] != "no_quorum" || s.changes.Load() != before {
				t.Errorf("%s %s: %d %v", method, target, code, got)
			}
		}
	}
	slices.Sort(local)
	apitest.WantEqual(t, "the local changes", local, []string{"/api/v1/init", "/api/v1/logs/reopen", "/api/v1/reload", "/api/v1/restart"})
	if code, _ := s.request(t, "GET", "/api/v1/workers/app-1/drain", ""); code != 200 {
		t.Errorf("a query: %d", code)
	}
}

func TestMissingQuorumIsExplained(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.ReadError = fmt.Errorf("%w: %w", raftnode.ErrUnwritable, syscall.ENOSPC)
	apitest.WantContains(t, a.Call("POST /api/v1/workers/app-1/release", "").WantRejected(503, "").Detail, "cannot write to its disk: no space left on device. Run `quorate status`")
	a.Call("POST /api/v1/workers/app-1/release", `{"keep": -1}`).WantRejected(400, "keep") // validation comes first
}

func TestEveryReasonIsValidated(t *testing.T) {
	a := newTestAPI(t, nil)
	checked := 0
	for _, e := range allEndpoints(t) {
		field, ok := e.Request.FieldByName("Reason")
		if !ok {
			continue
		}
		checked++
		method, target, body := exampleRequest(e.Pattern())
		if field.Tag.Get("query") != "" {
			target += "?reason=a%0Ab"
		} else if body == "" {
			body = `{"reason": "a\nb"}`
		} else {
			body = strings.Replace(body, "{", `{"reason": "a\nb", `, 1)
		}
		a.Call(method+" "+target, body).WantRejected(400, "reason")
	}
	if checked < 20 {
		t.Errorf("only %d requests have a reason", checked)
	}
}

func TestErrorsOfCallbacksGetACode(t *testing.T) {
	cause := errors.New("cause")
	for _, c := range []struct {
		err  error
		want endpoint.Error
	}{
		{cause, endpoint.Error{Code: "unavailable", Summary: "not available"}},
		{api.InvalidRequestError{Field: "at", Err: cause}, endpoint.Error{Code: "invalid_request", Summary: "bad request", Field: "at"}},
		{api.InvalidRequestError{Field: "shared", Err: endpoint.WithCode(cause, endpoint.MaskedSecret)}, endpoint.Error{Code: "masked_secret", Summary: "bad request", Field: "shared"}},
		{&api.Refused{Detail: "cause", Hint: "wait"}, endpoint.Error{Code: "refused", Summary: "refused", Hint: "wait"}},
		{fmt.Errorf("%w", &api.Refused{Detail: "cause", Unknown: true}), endpoint.Error{Code: "not_found", Summary: "not found"}},
		{endpoint.WithCode(&api.Refused{Detail: "cause"}, endpoint.SettingsChanged), endpoint.Error{Code: "settings_changed", Summary: "refused"}},
		{endpoint.WithCode(cause, endpoint.OutcomeUnknown), endpoint.Error{Code: "outcome_unknown", Summary: "not agreed"}},
		{tooEarlyError{cause}, endpoint.Error{Code: "before_history", Summary: "history not readable", Earliest: "812"}},
	} {
		c.want.Detail = "cause"
		apitest.WantEqual(t, reflect.TypeOf(c.err).String(), *api.ErrorResponse(c.err), c.want)
	}
}

func TestErrorsOfTheRouterHaveACode(t *testing.T) {
	a := newTestAPI(t, nil)
	for _, c := range []struct {
		reply  apitest.Reply
		status int
		code   endpoint.Code
	}{
		{a.Call("GET /api/v1/nothing", ""), 404, "unknown_endpoint"},
		{a.Call("POST /api/v1/workers/app-9/hold", ""), 404, "not_found"},
		{a.Call("PUT /api/v1/status", ""), 405, "method_not_allowed"},
		{a.Call("POST /api/v1/init?force=true", ""), 400, "unknown_parameter"},
		{a.Call("POST /api/v1/workers?replace=1", ""), 400, "invalid_request"},
		{a.Call("POST /api/v1/init", strings.Repeat(" ", endpoint.DefaultMaxBody+1)), 400, "body_too_large"},
		{a.Call("POST /api/v1/init", "", "X-Quorate-Request", ""), 403, "forbidden"},
	} {
		apitest.WantEqual(t, c.reply.Request, apitest.Decode[endpoint.Error](c.reply, c.status).Code, c.code)
	}
}

func TestUnknownTokenIsFinalOnlyOnAReadyReplica(t *testing.T) {
	var reasons []string
	a := newTestAPI(t, func(c *testConfig) {
		withTokens(c)
		c.NotReady = func() []string { return reasons }
	})
	codeFor := func(token string) endpoint.Code {
		return apitest.Decode[endpoint.Error](a.CallAs(token, "GET /api/v1/tokens", ""), http.StatusUnauthorized).Code
	}
	apitest.WantEqual(t, "on a ready replica", codeFor("replicated"), endpoint.Unauthorized)
	reasons = []string{"workers not known yet"}
	apitest.WantEqual(t, "on a joining replica", codeFor("replicated"), endpoint.TokenUnverified)
	apitest.WantEqual(t, "with a role that is too low", codeFor("view"), endpoint.Unauthorized)
	apitest.WantEqual(t, "without a token", codeFor(""), endpoint.Unauthorized)
}

func TestWaitForProvisionalWorkersDoesNotStopARollingRestart(t *testing.T) {
	for want, reasons := range map[int][]string{http.StatusOK: {endpoint.AwaitingWorkers}, http.StatusServiceUnavailable: {"stopping", endpoint.AwaitingWorkers}} {
		s := &Server{cfg: minimalConfig().Config}
		s.cfg.NotReady = func() []string { return reasons }
		response := httptest.NewRecorder()
		s.checkJoined(&call{response: response, request: httptest.NewRequest("GET", "/", nil)}, nil)
		apitest.WantEqual(t, "status", response.Code, want)
	}
}

func TestResponsesDeclareTheirMediaType(t *testing.T) {
	a := newTestAPI(t, func(c *testConfig) {
		c.Bundle = func(context.Context, io.Writer) error { return nil }
	})
	for request, want := range map[string]http.Header{
		"GET /api/v1/hosts":               {"Content-Type": {"application/json"}, "X-Content-Type-Options": {"nosniff"}},
		"GET /api/v1/bundle":              {"Content-Type": {"application/gzip"}},
		"GET /api/v1/backup":              {"Content-Type": {"application/octet-stream"}},
		"GET /api/v1/profiles/goroutine":  {"Content-Type": {"application/octet-stream"}},
		"HEAD /api/v1/profiles/goroutine": {"Content-Type": {"application/octet-stream"}},
	} {
		r := a.Call(request, "").WantStatus(200)
		for name, values := range want {
			apitest.WantEqual(t, request+" "+name, r.Header().Values(name), values)
		}
	}
	apitest.WantEqual(t, "the size of a HEAD response", a.Call("HEAD /api/v1/profiles/goroutine", "").Body.Len(), 0)
}

func TestJSONLeavesArrowsUnescaped(t *testing.T) {
	w := httptest.NewRecorder()
	writeJSON(w, http.StatusOK, "1 -> 2")
	apitest.WantEqual(t, "the body", w.Body.String(), "\"1 -> 2\"\n")
}

// deadlineRecorder is a response that records the changes of its read deadline.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	deadlines []time.Time
}

func (w *deadlineRecorder) SetReadDeadline(deadline time.Time) error {
	w.deadlines = append(w.deadlines, deadline)
	return nil
}

func TestOnlyLongResponsesLiftTheReadTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(t, func(c *testConfig) {
			c.Events = func(context.Context, api.Since) (iter.Seq[api.Event], error) {
				return func(func(api.Event) bool) {}, nil
			}
		})
		drain := decide(a.Server, api.DrainApplication, control.ChangeApplication(fsm.OpDrain))
		record := func(context.Context, time.Duration) ([]byte, error) { return nil, nil }
		for _, c := range []struct {
			route route
			body  string
			want  []time.Time
		}{
			{drain, `{"context": "/api"}`, nil},
			{drain, `{"context": "/api", "timeout": 1}`, []time.Time{{}}},
			{serve(a.Server, api.StreamEvents, a.streamEvents), "", []time.Time{{}}},
			{serve(a.Server, api.GetCPUProfile, recordProfile(record)), "", []time.Time{{}}},
		} {
			w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
			c.route.handler(w, httptest.NewRequestWithContext(t.Context(), c.route.endpoint.Method, "http://localhost/", strings.NewReader(c.body)))
			apitest.WantEqual(t, c.route.pattern+" "+c.body, w.deadlines, c.want)
		}
	})
}

func TestTokenIsAcceptedIfItArrivesWhileTheReplicaBecomesReady(t *testing.T) {
	a := newTestAPI(t, withTokens)
	a.cfg.NotReady = func() []string {
		command := fsm.AddToken(fsm.Token{Name: "alice", Role: "view", Hash: fmt.Sprintf("%x", tokenOf("secret", "").Hash)})
		command.Origin = fsm.FromOperator
		a.Cluster.MustApply(t, command)
		return nil
	}
	a.CallAs("secret", "GET /api/v1/hosts", "").WantStatus(200)
}

func TestOnlyMembersChangeBeforeTheAutomaticRaise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := openTestAPI(t, apitest.NewClusterAt(t, fsm.MinSchema-1), nil)
		var allowed []string
		for _, e := range allEndpoints(t) {
			method, target, body := exampleRequest(e.Pattern())
			switch {
			case e.ChangesMembers:
				allowed = append(allowed, e.Name)
				a.Call(method+" "+target, body).WantStatus(200)
			case e.NeedsQuorum():
				apitest.WantContains(t, a.Call(method+" "+target, body).WantRejected(409, "").Detail, "nothing was changed, because")
			}
		}
		slices.Sort(allowed)
		apitest.WantEqual(t, "the allowed changes", allowed, []string{"RemoveReplica", "TransferLeadership"})
	})
}

func TestChangeContinuesWithTheRaisedState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := apitest.NewClusterAt(t, fsm.MinSchema-1)
		raised := apitest.NewCluster(t)
		raised.AddWorker(t, "late", "shop", "localhost", "/shop") // only the raised state has it
		time.AfterFunc(time.Second, func() { f.Reset(raised.Current()) })
		openTestAPI(t, f, nil).Call("POST /api/v1/workers/late/drain", "").WantStatus(200)
		apitest.WantEqual(t, "the worker is drained", f.Current().Node("late").Hold.Mode != fsm.HoldNone, true)
	})
}
