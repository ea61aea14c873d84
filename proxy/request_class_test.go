package proxy

import (
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/http1"
)

func TestExemptFailureIsCountedButNotJudged(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 500 Fault\r\nContent-Length: 0\r\n\r\n")))
	settings := *r.state.Settings()
	settings.Rules = []fsm.Rule{{PathPrefix: "/soap", Judge: new(false)}}
	r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
	roll := fsm.Roll{Path: "/", Run: 1, Workers: []fsm.RollWorker{{Route: "w1", Host: "w1", Port: 8080}}}
	start := roll.StartCommand(0)
	start.Origin = fsm.FromOperator
	r.apply(start)

	r.get("/soap")
	id := appid.ID{Path: "/"}
	r.wantOutcome(id, outcome.WorkerError)
	series := gatherSeries(t, r.Proxy)
	judged, err := requestlog.ParseQuery(url.Values{"judged": {"true"}}, "lb1", time.Now())
	for consumer, isExcused := range map[string]bool{
		"deployment":      r.Table().RolloutOutcomes()[0].Old.Requests() == 0,
		"alert":           series["quorate_application_judged_requests_total{class=background,context=/,result=ok}"] == 1,
		"latency":         series["quorate_application_request_duration_seconds{context=/}"] == 0,
		"status":          r.ApplicationErrors()[0].Exempt[outcome.WorkerError] == 1,
		"history":         r.ApplicationResponses()[id].Exempt[outcome.WorkerError] == 1,
		"list of workers": r.ApplicationErrors()[0].Workers == nil,
		"console":         r.Hour().Minute.Sites["/"].Excused == 1,
		"request search":  err == nil && r.Requests(judged).Matched == 0,
	} {
		if !isExcused {
			t.Errorf("the %s judges the request", consumer)
		}
	}
}

func TestOnlyALongWaitOfANavigationIsAHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for headers, want := range map[string]outcome.Kind{
			"Sec-Fetch-Mode: navigate":                             outcome.Hung,
			"Upgrade-Insecure-Requests: 1":                         outcome.Hung,
			"Accept: text/html":                                    outcome.Abandoned,
			"Sec-Fetch-Mode: cors\r\nUpgrade-Insecure-Requests: 1": outcome.Abandoned,
		} {
			x := new(exchange)
			x.req.buf = []byte("GET / HTTP/1.1\r\nHost: a\r\n" + headers + "\r\n\r\n")
			x.req.Parse(x.req.buf, http1.Limits{Line: 1000, Header: 1000})
			long, short := x.outcomeOfAbandoned(time.Now().Add(-minHungWait)), x.outcomeOfAbandoned(time.Now().Add(1-minHungWait))
			if long != want || short != outcome.Abandoned {
				t.Errorf("%q: got %s after a long wait, and %s after a short one", headers, long, short)
			}
		}
	})
}

func TestStalledClientExcusesOnlyAPromptClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			blocked uint32
			silence time.Duration
			cause   error
			want    outcome.Kind
		}{
			{minStallSeconds, 0, errTruncated, outcome.ClientLeft},
			{minStallSeconds - 1, 0, errTruncated, outcome.Incomplete},
			{minStallSeconds, minAbandonedWait, errTruncated, outcome.Incomplete},
			{minStallSeconds, 0, errResponseTimeout, outcome.Incomplete},
		} {
			a := attempt{x: &exchange{p: new(Proxy)}}
			a.x.p.seconds.Store(c.blocked)
			a.x.noteIfStalled(0)
			a.x.result, a.x.trip.since = result{status: 200, closedBy: "worker", cause: c.cause}, time.Now().Add(-c.silence)
			if got := a.outcomeOfResponse(); got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		}
	})
}

func TestAssetsAreKnownByTheirExtension(t *testing.T) {
	for path, want := range map[string]bool{"/a.css": true, "/a.b.woff2": true, "/a.jsp": false, "/a.json": false, "/a.js/x": false, "": false} {
		if got := isAssetPath(path); got != want {
			t.Errorf("%q: got %t", path, got)
		}
	}
}

func TestMonitorRequestsWhatTheHealthCheckDoes(t *testing.T) {
	for _, c := range []struct {
		check, request string
		want           outcome.Class
	}{
		{"/health", "GET /health", outcome.Background},
		{"/health", "HEAD /health", outcome.Background},
		{"/health", "OPTIONS /health", outcome.Background},
		{"/health", "GET /health?nocache=17", outcome.Background},
		{"/health", "GET /healthy", outcome.Primary},
		{"/orders", "POST /orders", outcome.Primary},
		{"/orders", "PUT /orders", outcome.Primary},
		{"/orders?wsdl", "GET /orders?wsdl", outcome.Background},
		{"/orders?wsdl", "GET /orders?wsdl&nocache=17", outcome.Background},
		{"/orders?wsdl", "POST /orders?wsdl", outcome.Primary},
		{"/orders?wsdl", "GET /orders", outcome.Primary},
		{"/orders?id=1", "GET /orders?id=17", outcome.Primary},
	} {
		t.Run(c.check+" "+c.request, func(t *testing.T) {
			r := startProxy(t, nil)
			r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
			r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")))
			settings := *r.state.Settings()
			settings.Applications = []fsm.Application{{Context: "/", HealthCheck: fsm.HealthCheck{Path: c.check, Interval: 60_000, Timeout: 1000, Fall: 3, Rise: 1}}}
			r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
			r.do(c.request + " HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 0\r\n\r\n")
			r.wantOutcome(appid.ID{Path: "/"}, outcome.Served)
			got := outcome.Primary
			if r.ApplicationErrors()[0].Background.Total() > 0 {
				got = outcome.Background
			}
			if got != c.want {
				t.Errorf("got the class %d, want %d", got, c.want)
			}
		})
	}
}

func TestRuleExemptsOnlyARequestThatWasForwarded(t *testing.T) {
	for attempts, want := range map[int32]outcome.Class{0: outcome.Background, 1: outcome.Exempt} {
		x := new(exchange)
		x.attempt.decision.Exempt, x.result.attempts = true, attempts
		if got := x.class(); got != want {
			t.Errorf("after %d attempts: got the class %d, want %d", attempts, got, want)
		}
	}
}
