package control_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/apitest"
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
		if field := apitest.InvalidFieldOf(t, c.request.Validate()); field != c.invalid {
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
			a := newTestAPI(t, nil)
			a.Cluster.DrainProgress = func(fsm.JVMRoute, appid.ID) api.Drain {
				return api.Drain{InFlight: c.inFlight, Idle: time.Since(began).Seconds()}
			}
			r := a.Call("POST /api/v1/workers/app-2/"+c.action, c.body)
			apitest.WantBody(r, api.Drain{InFlight: c.inFlight, Idle: c.want.Seconds(), Applications: []string{"/api", "/shop"}})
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
		a.Call("POST /api/v1/workers/app-1/drain", `{"reason": "first"}`).WantStatus(200)
		r := a.Call("POST /api/v1/workers/app-1/"+c.action, c.body).WantStatus(200)
		apitest.WantEqual(t, r.Request, r.Commands[0].Reason, c.want)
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
			r := a.Call("POST /api/v1/workers/app-1/hold", hold).WantStatus(200)
			apitest.WantEqual(t, "commands of "+r.Request, len(r.Commands), 1)
		}
		var released []fsm.Path
		for _, c := range a.Call("POST /api/v1/workers/app-1/release", body).WantStatus(200).Commands {
			released = append(released, c.Context)
		}
		apitest.WantEqual(t, body, released, want)
	}
}

func TestRemovedWorkerCanOnlyBeReleased(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/workers/app-3/hold", "").WantStatus(200)
	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-3", Whole: true})
	a.Call("POST /api/v1/workers/app-3/drain", "").WantRejected(404, "route")
	a.Call("GET /api/v1/workers/app-3/drain", "").WantRejected(404, "route")
	a.Call("POST /api/v1/workers/app-3/release", "").WantStatus(200)
}

func TestHoldOfAContextOutlivesIt(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "app-1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/old"}})
	a.Call("POST /api/v1/workers/app-1/hold", `{"context": "/old"}`).WantStatus(200)
	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/old"}})
	a.Call("POST /api/v1/workers/app-1/release", `{"context": "/typo"}`).WantRejected(404, "context")
	a.Call("POST /api/v1/workers/app-1/release", `{"context": "/old/"}`).WantStatus(200)
	apitest.WantEqual(t, "the remaining holds", a.Cluster.Current().Intent("app-1"), nil)
}

func TestApplicationHoldAcceptsTheLargestPage(t *testing.T) {
	body := `{"context": "/api", "page": "` + strings.Repeat("x", fsm.MaxPage) + `"}`
	newTestAPI(t, nil).Call("POST /api/v1/contexts/hold", body).WantStatus(200)
}

func TestApplicationHoldInheritsOnlyFromTheSamePathAndAlias(t *testing.T) {
	for body, want := range map[string]string{
		`{"context": "/shop", "alias": "LOCALHOST"}`:    "first Soon",
		`{"context": "/shop", "alias": "default-host"}`: " ",
		`{"context": "/api", "alias": "localhost"}`:     " ",
	} {
		a := newTestAPI(t, nil)
		a.Call("POST /api/v1/contexts/drain", `{"context": "/shop", "alias": "localhost", "reason": "first", "page": "Soon"}`).WantStatus(200)
		c := a.Call("POST /api/v1/contexts/hold", body).WantStatus(200).Commands[0]
		apitest.WantEqual(t, body, c.Reason+" "+c.Page, want)
	}
}

func TestNameWithReplacementCharacterPrefersAnExactMatch(t *testing.T) {
	f := apitest.NewCluster(t)
	for i, route := range []fsm.JVMRoute{"caf\xe9", "caf\ufffd"} {
		f.MustApply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.9", Port: 80 + i}})
	}
	apitest.WantEqual(t, "the route", control.ResolveRoute(f.Current(), "caf\ufffd"), "caf\ufffd")
}

func TestActiveClientsHaveStreamsOrRecentRequests(t *testing.T) {
	recent, streaming := api.DrainClient{Idle: 59.9}, api.DrainClient{Idle: 600, Streams: 1}
	d := api.Drain{Clients: []api.DrainClient{recent, {Idle: 60}, streaming}}
	apitest.WantEqual(t, "active clients", d.ActiveClients(time.Minute), []api.DrainClient{recent, streaming})
}

func TestKnownNamesAreLimitedToTen(t *testing.T) {
	names := strings.Fields("a b c d e f g h i j k")
	apitest.WantEqual(t, "none", api.ThereAre("nothing", nil), "nothing")
	apitest.WantEqual(t, "ten", api.ThereAre("", names[:10]), "known names: a, b, c, d, e, f, g, h, i, j")
	apitest.WantEqual(t, "eleven", api.ThereAre("", names), "known names: a, b, c, d, e, f, g, h, i, j and more")
}

func TestSessionsAreDescribedWithTheirUncertainty(t *testing.T) {
	exact, rough := api.DrainSessions{Count: 1, Timeout: 1800}, api.DrainSessions{Count: 12, Timeout: 60, Estimated: true, Partial: true}
	apitest.WantEqual(t, "exact", exact.String(), "1 session seen within the session timeout (30m)")
	apitest.WantEqual(t, "rough", rough.String(), "about 12 sessions seen within the session timeout (1m; partial count)")

	apitest.WantEqual(t, "the warning after the timeout", api.Drain{Idle: 1800, Sessions: &exact}.SessionWarning(time.Second), "")
}

func TestUnknownTargetIsAnsweredWithTheKnownNames(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.AddWorker(t, "app-0", "shop", "localhost", "/wiki")
	apitest.WantContains(t, a.Call("POST /api/v1/workers/app-9/drain", "").WantRejected(404, "route").Detail, "known names: app-0, app-1, app-2, app-3")
	apitest.WantContains(t, a.Call("POST /api/v1/workers/app-0/drain", `{"context": "/shop"}`).WantRejected(404, "context").Detail, "known names: /wiki")
}
