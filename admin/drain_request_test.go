package admin

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestChangeRequestAcceptsOnlyValuesInRange(t *testing.T) {
	for _, c := range []struct {
		request api.IntentRequest
		invalid string
	}{
		{api.IntentRequest{}, ""},
		{api.IntentRequest{Context: "/shop", Alias: "localhost", Keep: api.MaxKeep, Timeout: api.MaxWait, Idle: api.MaxWait}, ""},
		{api.IntentRequest{Alias: "localhost"}, "context"},
		{api.IntentRequest{Keep: -1}, "keep"},
		{api.IntentRequest{Keep: api.MaxKeep + 1}, "keep"},
		{api.IntentRequest{Timeout: -0.1}, "timeout"},
		{api.IntentRequest{Timeout: api.MaxWait + 1}, "timeout"},
		{api.IntentRequest{Idle: -0.1}, "idle"},
		{api.IntentRequest{Idle: api.MaxWait + 1}, "idle"},
	} {
		if field := invalidFieldOf(t, c.request.Validate()); field != c.invalid {
			t.Errorf("%+v: the invalid field is %q, want %q", c.request, field, c.invalid)
		}
	}
}

func TestDrainRespondsWhenIdleOrAtItsTimeout(t *testing.T) {
	for _, c := range []struct {
		action, body string
		inFlight     int
		want         time.Duration // in virtual time
	}{
		{"drain", `{}`, 0, 0},
		{"hold", `{"timeout": 30}`, 0, 0},
		{"drain", `{"timeout": 30, "idle": 5}`, 0, 5 * time.Second},
		{"drain", `{"timeout": 30, "idle": 5}`, 1, 30 * time.Second},
		{"drain", `{"timeout": 2.5, "idle": 5}`, 0, 2500 * time.Millisecond},
		{"drain", `{"timeout": 300}`, 0, api.DrainedAfter},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			a := newTestAPI(t, func(cfg *Config) {
				cfg.Operate.Drained = func(context.Context, fsm.JVMRoute, appid.ID) api.Drain {
					return api.Drain{InFlight: c.inFlight, Idle: time.Since(began).Seconds()}
				}
			})
			r := a.call("POST /api/v1/workers/app-1/"+c.action, c.body)
			wantBody(r, api.Drain{InFlight: c.inFlight, Idle: c.want.Seconds()})
		})
	}
}

func TestOnlyARepeatedWithdrawalOfAWorkerKeepsItsReason(t *testing.T) {
	for _, c := range []struct{ action, body, want string }{
		{"hold", `{}`, "first"},
		{"drain", `{"reason": "second"}`, "second"},
		{"drain", `{"context": "/shop"}`, ""},
		{"release", `{}`, ""},
	} {
		a := newTestAPI(t, nil)
		a.call("POST /api/v1/workers/app-1/drain", `{"reason": "first"}`).wantStatus(200)
		r := a.call("POST /api/v1/workers/app-1/"+c.action, c.body).wantStatus(200)
		wantEqual(t, r.request, r.commands[0].Reason, c.want)
	}
}

func TestReleaseOfAWorkerCoversItsContextsUnlessLimited(t *testing.T) {
	for body, want := range map[string][]fsm.Path{
		`{}`:                    {"", "/api", "/shop"},
		`{"worker_only": true}`: {""},
		`{"context": "/api"}`:   {"/api"},
	} {
		a := newTestAPI(t, nil)
		for _, hold := range []string{`{}`, `{"context": "/api"}`, `{"context": "/shop"}`, `{"context": "/shop", "alias": "localhost"}`} {
			r := a.call("POST /api/v1/workers/app-1/hold", hold).wantStatus(200)
			wantEqual(t, "commands of "+r.request, len(r.commands), 1)
		}
		var released []fsm.Path
		for _, c := range a.call("POST /api/v1/workers/app-1/release", body).wantStatus(200).commands {
			released = append(released, c.Context)
		}
		wantEqual(t, body, released, want)
	}
}

func TestRemovedWorkerCanOnlyBeReleased(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/workers/app-3/hold", "").wantStatus(200)
	a.cluster.mustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-3", Whole: true})
	a.call("POST /api/v1/workers/app-3/drain", "").wantRejected(404, "route")
	a.call("GET /api/v1/workers/app-3/drain", "").wantRejected(404, "route")
	a.call("POST /api/v1/workers/app-3/release", "").wantStatus(200)
}

func TestHoldOfAContextOutlivesIt(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cluster.mustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "app-1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/old"}})
	a.call("POST /api/v1/workers/app-1/hold", `{"context": "/old"}`).wantStatus(200)
	a.cluster.mustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/old"}})
	a.call("POST /api/v1/workers/app-1/release", `{"context": "/typo"}`).wantRejected(404, "context")
	a.call("POST /api/v1/workers/app-1/release", `{"context": "/old/"}`).wantStatus(200)
	wantEqual(t, "the remaining holds", a.cluster.state().Intent("app-1"), nil)
}

func TestApplicationHoldAcceptsTheLargestPage(t *testing.T) {
	body := `{"context": "/api", "page": "` + strings.Repeat("x", fsm.MaxPage) + `"}`
	newTestAPI(t, nil).call("POST /api/v1/contexts/hold", body).wantStatus(200)
}

func TestApplicationHoldInheritsOnlyFromTheSamePathAndAlias(t *testing.T) {
	for body, want := range map[string]string{
		`{"context": "/shop", "alias": "LOCALHOST"}`:    "first Soon",
		`{"context": "/shop", "alias": "default-host"}`: " ",
		`{"context": "/api", "alias": "localhost"}`:     " ",
	} {
		a := newTestAPI(t, nil)
		a.call("POST /api/v1/contexts/drain", `{"context": "/shop", "alias": "localhost", "reason": "first", "page": "Soon"}`).wantStatus(200)
		c := a.call("POST /api/v1/contexts/hold", body).wantStatus(200).commands[0]
		wantEqual(t, body, c.Reason+" "+c.Page, want)
	}
}

func TestNameWithReplacementCharacterPrefersAnExactMatch(t *testing.T) {
	f := newFakeCluster(t)
	for i, route := range []fsm.JVMRoute{"caf\xe9", "caf\ufffd"} {
		f.mustApply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.9", Port: 80 + i}})
	}
	wantEqual(t, "the route", resolveRoute(f.state(), "caf\ufffd"), "caf\ufffd")
}

func TestActiveClientsHaveStreamsOrRecentRequests(t *testing.T) {
	recent, streaming := api.DrainClient{Idle: 59.9}, api.DrainClient{Idle: 600, Streams: 1}
	d := api.Drain{Clients: []api.DrainClient{recent, {Idle: 60}, streaming}}
	wantEqual(t, "active clients", d.ActiveClients(time.Minute), []api.DrainClient{recent, streaming})
}

func TestKnownNamesAreLimitedToTen(t *testing.T) {
	names := strings.Fields("a b c d e f g h i j k")
	wantEqual(t, "none", api.ThereAre("nothing", nil), "nothing")
	wantEqual(t, "ten", api.ThereAre("", names[:10]), "known names: a, b, c, d, e, f, g, h, i, j")
	wantEqual(t, "eleven", api.ThereAre("", names), "known names: a, b, c, d, e, f, g, h, i, j and more")
}

func TestSessionsAreDescribedWithTheirUncertainty(t *testing.T) {
	exact, rough := api.DrainSessions{Count: 1, Timeout: 1800}, api.DrainSessions{Count: 12, Timeout: 60, Estimated: true, Partial: true}
	wantEqual(t, "exact", exact.String(), "1 session seen within the session timeout (30m)")
	wantEqual(t, "rough", rough.String(), "about 12 sessions seen within the session timeout (1m; partial count)")

	wantEqual(t, "the warning after the timeout", api.Drain{Idle: 1800, Sessions: &exact}.SessionWarning(time.Second), "")
}

func TestUnknownTargetIsAnsweredWithTheKnownNames(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cluster.addWorker(t, "app-0", "shop", "localhost", "/wiki")
	wantContains(t, a.call("POST /api/v1/workers/app-9/drain", "").wantRejected(404, "route").Detail, "known names: app-0, app-1, app-2, app-3")
	wantContains(t, a.call("POST /api/v1/workers/app-0/drain", `{"context": "/shop"}`).wantRejected(404, "context").Detail, "known names: /wiki")
}

func TestDrainProgressNeedsTheState(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cfg.Operate.Read = func(context.Context) (*fsm.State, time.Duration, error) { return nil, 0, errors.New("stopping") }
	wantEqual(t, "the detail", a.call("GET /api/v1/workers/app-1/drain", "").wantError(503, "").Detail, "stopping")
}
