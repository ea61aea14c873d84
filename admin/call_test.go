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
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func TestNoChangeSucceedsWithoutAQuorum(t *testing.T) {
	s := startFullServer(t, func(c *Config) {
		read := c.Operate.Read
		c.Operate.Read = func(ctx context.Context) (*fsm.State, time.Duration, error) {
			state, _, err := read(ctx)
			return state, time.Second, err
		}
		c.Operate.ReadConfirmed = func(context.Context) (*fsm.State, error) { return nil, errors.New("no leader") }
	})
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
			code, got := sendChange(t, method, s.url+target, body, "X-Quorate-Request", "1")
			if code != 503 || got["code"] != "no_quorum" || s.changes.Load() != before {
				t.Errorf("%s %s: %d %v", method, target, code, got)
			}
		}
	}
	slices.Sort(local)
	wantEqual(t, "the local changes", local, []string{"/api/v1/init", "/api/v1/logs/reopen", "/api/v1/reload", "/api/v1/restart"})
	if code, _ := s.request(t, "GET", "/api/v1/workers/app-1/drain", ""); code != 200 {
		t.Errorf("a query: %d", code)
	}
}

func TestMissingQuorumIsExplainedByTheCallback(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Operate.ReadConfirmed = func(context.Context) (*fsm.State, error) { return nil, errors.New("the disk is full") }
	})
	wantEqual(t, "the detail", a.call("POST /api/v1/workers/app-1/release", "").wantRejected(503, "").Detail, "the disk is full")
	a.call("POST /api/v1/workers/app-1/release", `{"keep": -1}`).wantRejected(400, "keep") // validation comes first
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
		a.call(method+" "+target, body).wantRejected(400, "reason")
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
		wantEqual(t, reflect.TypeOf(c.err).String(), *api.ErrorResponse(c.err), c.want)
	}
}

func TestErrorsOfTheRouterHaveACode(t *testing.T) {
	a := newTestAPI(t, nil)
	for _, c := range []struct {
		reply  reply
		status int
		code   endpoint.Code
	}{
		{a.call("GET /api/v1/nothing", ""), 404, "unknown_endpoint"},
		{a.call("POST /api/v1/workers/app-9/hold", ""), 404, "not_found"},
		{a.call("PUT /api/v1/status", ""), 405, "method_not_allowed"},
		{a.call("POST /api/v1/init?force=true", ""), 400, "unknown_parameter"},
		{a.call("POST /api/v1/workers?replace=1", ""), 400, "invalid_request"},
		{a.call("POST /api/v1/init", strings.Repeat(" ", endpoint.DefaultMaxBody+1)), 400, "body_too_large"},
		{a.call("POST /api/v1/init", "", "X-Quorate-Request", ""), 403, "forbidden"},
	} {
		wantEqual(t, c.reply.request, decodeReply[endpoint.Error](c.reply, c.status).Code, c.code)
	}
}

func TestUnknownTokenIsFinalOnlyOnAReadyReplica(t *testing.T) {
	var reasons []string
	a := newTestAPI(t, func(c *Config) {
		withTokens(c)
		c.NotReady = func() []string { return reasons }
	})
	codeFor := func(token string) endpoint.Code {
		return decodeReply[endpoint.Error](a.callAs(token, "GET /api/v1/tokens", ""), http.StatusUnauthorized).Code
	}
	wantEqual(t, "on a ready replica", codeFor("replicated"), endpoint.Unauthorized)
	reasons = []string{"workers not known yet"}
	wantEqual(t, "on a joining replica", codeFor("replicated"), endpoint.TokenUnverified)
	wantEqual(t, "with a role that is too low", codeFor("view"), endpoint.Unauthorized)
	wantEqual(t, "without a token", codeFor(""), endpoint.Unauthorized)
}

func TestWaitForProvisionalWorkersDoesNotStopARollingRestart(t *testing.T) {
	for want, reasons := range map[int][]string{http.StatusOK: {endpoint.AwaitingWorkers}, http.StatusServiceUnavailable: {"stopping", endpoint.AwaitingWorkers}} {
		s := &Server{cfg: minimalConfig()}
		s.cfg.NotReady = func() []string { return reasons }
		response := httptest.NewRecorder()
		s.checkJoined(&call{response: response, request: httptest.NewRequest("GET", "/", nil)}, nil)
		wantEqual(t, "status", response.Code, want)
	}
}

func TestFailureToReadTheStateIsReported(t *testing.T) {
	a := newRollAPI(t, func(c *Config) {
		c.Operate.Read = func(context.Context) (*fsm.State, time.Duration, error) {
			return nil, time.Second, errors.New("stopping")
		}
		c.Operate.ReadConfirmed = func(context.Context) (*fsm.State, error) { return nil, errors.New("stopping") }
	})
	for _, request := range []string{
		"GET /api/v1/rollouts", "GET /api/v1/rolls", "GET /api/v1/tokens", "GET /api/v1/workers/app-1/ready", "POST /api/v1/workers/app-1/hold",
	} {
		wantEqual(t, request, a.call(request, "").wantRejected(503, "").Detail, "stopping")
	}
}

func TestResponsesDeclareTheirMediaType(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Bundle = func(context.Context, io.Writer) error { return nil }
		c.Operate.Backup = func(context.Context) (func(io.Writer) error, time.Duration, error) {
			return func(io.Writer) error { return nil }, 0, nil
		}
	})
	for request, want := range map[string]http.Header{
		"GET /api/v1/hosts":               {"Content-Type": {"application/json"}, "X-Content-Type-Options": {"nosniff"}},
		"GET /api/v1/bundle":              {"Content-Type": {"application/gzip"}},
		"GET /api/v1/backup":              {"Content-Type": {"application/octet-stream"}},
		"GET /api/v1/profiles/goroutine":  {"Content-Type": {"application/octet-stream"}},
		"HEAD /api/v1/profiles/goroutine": {"Content-Type": {"application/octet-stream"}},
	} {
		r := a.call(request, "").wantStatus(200)
		for name, values := range want {
			wantEqual(t, request+" "+name, r.Header().Values(name), values)
		}
	}
	wantEqual(t, "the size of a HEAD response", a.call("HEAD /api/v1/profiles/goroutine", "").Body.Len(), 0)
}

func TestJSONLeavesArrowsUnescaped(t *testing.T) {
	w := httptest.NewRecorder()
	writeJSON(w, http.StatusOK, "1 -> 2")
	wantEqual(t, "the body", w.Body.String(), "\"1 -> 2\"\n")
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
		a := newTestAPI(t, func(c *Config) {
			c.Events = func(context.Context, api.Since) (iter.Seq[api.Event], error) {
				return func(func(api.Event) bool) {}, nil
			}
		})
		drain := serve(a.Server, api.DrainApplication, a.changeApplication(fsm.OpDrain))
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
			wantEqual(t, c.route.pattern+" "+c.body, w.deadlines, c.want)
		}
	})
}

func TestTokenIsAcceptedIfItArrivesWhileTheReplicaBecomesReady(t *testing.T) {
	a := newTestAPI(t, withTokens)
	a.cfg.NotReady = func() []string {
		command := fsm.AddToken(fsm.Token{Name: "alice", Role: "view", Hash: fmt.Sprintf("%x", tokenOf("secret", "").Hash)})
		command.Origin = fsm.FromOperator
		a.cluster.mustApply(t, command)
		return nil
	}
	a.callAs("secret", "GET /api/v1/hosts", "").wantStatus(200)
}

func TestOnlyMembersChangeBeforeTheAutomaticRaise(t *testing.T) {
	const obstacle = "lb3 is not running"
	s := startFullServer(t, func(c *Config) {
		old := newClusterAt(t, fsm.MinSchema-1).state()
		c.Operate.ReadConfirmed = func(context.Context) (*fsm.State, error) { return old, nil }
		c.Operate.AwaitRaise = func(context.Context) (*fsm.State, error) { return nil, &api.Refused{Detail: obstacle} }
	})
	var allowed []string
	for _, e := range allEndpoints(t) {
		if !e.NeedsQuorum() {
			continue
		}
		method, target, body := exampleRequest(e.Pattern())
		if e.ChangesMembers {
			allowed = append(allowed, e.Name)
			if code, changed := s.request(t, method, target, body); code != 200 || !changed {
				t.Errorf("%s: %d, changed %t", e.Name, code, changed)
			}
			continue
		}
		targets := []string{target}
		if e.DryRunRole != "" {
			targets = append(targets, target+"?dry_run=true")
		}
		for _, target := range targets {
			before := s.changes.Load()
			code, got := sendChange(t, method, s.url+target, body, "X-Quorate-Request", "1")
			if code != 409 || got["detail"] != obstacle || s.changes.Load() != before {
				t.Errorf("%s %s: %d %v", method, target, code, got)
			}
		}
	}
	slices.Sort(allowed)
	wantEqual(t, "the allowed changes", allowed, []string{"RemoveReplica", "TransferLeadership"})
}

func TestChangeContinuesWithTheRaisedState(t *testing.T) {
	f, waits := newClusterAt(t, fsm.MinSchema-1), 0
	a := f.openAPI(t, func(c *Config) {
		c.Operate.AwaitRaise = func(context.Context) (*fsm.State, error) {
			waits++
			f.mustApply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.MinSchema})
			f.addWorker(t, "late", "shop", "localhost", "/shop") // only the raised state has it
			return f.state(), nil
		}
	})
	a.call("POST /api/v1/workers/late/drain", "").wantStatus(200)
	wantEqual(t, "the worker is drained", f.state().Node("late").Hold.Mode != fsm.HoldNone, true)
	a.call("POST /api/v1/workers/late/release", "").wantStatus(200)
	wantEqual(t, "the waits", waits, 1)
}
