package proxy

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/test/testenv"
)

// gatherSeries returns the value of every metric of p, keyed by "name{label=value}".
func gatherSeries(t testing.TB, p *Proxy) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	if err := registry.Register(p); err != nil {
		t.Fatal(err)
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			var labels []string
			for _, l := range m.Label {
				if l.GetName() != "listener" && l.GetValue() != "" { // Prometheus drops an empty label
					labels = append(labels, l.GetName()+"="+l.GetValue())
				}
			}
			v := m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount()+m.GetSummary().GetSampleCount())
			out[f.GetName()+"{"+strings.Join(labels, ",")+"}"] = v
		}
	}
	return out
}

func TestMetricsCountRequests(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.get("/").want(t, 200, "w1")
	r.get("/a/../b").want(t, 400, "")
	r.register("w2", closedPort(t))
	r.get("/", "Cookie: JSESSIONID=x.w2").want(t, 200, "w1")
	testenv.Eventually(t, "the exchanges are accounted for", func() bool { return r.Stats().Requests == 3 })
	testenv.Eventually(t, "the connections are closed", func() bool { return r.Stats().ClientConnections == 0 })
	got := gatherSeries(t, r.Proxy)
	for name, want := range map[string]float64{
		"quorate_http_requests_total{balancer=mycluster,code=2xx}":           2,
		"quorate_http_requests_total{balancer=none,code=4xx}":                1,
		"quorate_http_request_duration_seconds{balancer=mycluster,code=2xx}": 2,
		"quorate_context_request_duration_seconds{code=2xx,context=/}":       2,
		"quorate_http_requests_in_flight{}":                                  0,
		"quorate_http_upgraded_connections{}":                                0,
		"quorate_http2_window_budget_used_bytes{}":                           0,
		"quorate_client_connections{}":                                       0,
		"quorate_http_local_responses_total{reason=bad_request}":             1,
		"quorate_http_local_responses_total{reason=no_context}":              0,
		"quorate_http_retries_total{}":                                       0, // a refused connection is not a retry
		"quorate_http_sessions_moved_total{}":                                1,
		"quorate_worker_up{worker=w1}":                                       1,
		"quorate_worker_up{worker=w2}":                                       0,
		"quorate_worker_load{worker=w1}":                                     100,
		"quorate_worker_requests_in_flight{worker=w1}":                       0,
		"quorate_worker_requests_total{code=2xx,worker=w1}":                  2,
		"quorate_worker_requests_total{code=5xx,worker=w1}":                  0,
		"quorate_worker_connect_failures_total{worker=w2}":                   1,
		"quorate_worker_elected_total{worker=w1}":                            2,
		"quorate_worker_request_duration_seconds{worker=w1}":                 2,
	} {
		if v, ok := got[name]; !ok || v != want {
			t.Errorf("%s = %v (%v), want %v", name, v, ok, want)
		}
	}
	if got["quorate_client_received_bytes_total{}"] == 0 || got["quorate_client_sent_bytes_total{}"] == 0 {
		t.Error("no client bytes")
	}
	if s := r.Stats(); s.Class[2] != 2 || s.Class[4] != 1 || s.InFlight != 0 {
		t.Errorf("%+v", s)
	}
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w2", Whole: true})
	var left []string
	for name := range gatherSeries(t, r.Proxy) {
		if strings.Contains(name, "worker=w2") {
			left = append(left, name)
		}
	}
	if slices.Sort(left); len(left) > 0 {
		t.Errorf("series of a worker that is gone: %v", left)
	}
}

func TestMetricsWithoutWorkers(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.PerWorkerMetrics = false })
	r.register("w1", startWorker(t, respondWithName("w1")))
	for name := range gatherSeries(t, r.Proxy) {
		if strings.Contains(name, "worker") {
			t.Error(name)
		}
	}
}

// A worker name that is not UTF-8, which an older replica can have accepted, does not break the
// scrape.
func TestMetricsOfAnyName(t *testing.T) {
	r := startProxy(t, nil)
	for _, name := range []string{"caf\xe9", "caf\xe8"} {
		r.register(name, startWorker(t, respondWithName("w")), func(c *fsm.NodeConfig) { c.Balancer = name })
		r.get("/", "Cookie: JSESSIONID=x."+name).want(t, 200, "w")
	}
	testenv.Eventually(t, "the exchanges are accounted for", func() bool { return r.Stats().Requests == 2 })
	got := gatherSeries(t, r.Proxy)
	for _, name := range []string{`quorate_worker_up{worker=caf\xE9}`, `quorate_worker_up{worker=caf\xE8}`, `quorate_http_requests_total{balancer=caf\xE9,code=2xx}`} {
		if got[name] != 1 {
			t.Errorf("%s = %v, want 1", name, got[name])
		}
	}
}

// Thousands of paths and sites do not create an unbounded number of series, and each path keeps its total.
func TestMetricsOfManyApplications(t *testing.T) {
	s := newStats()
	for i := range maxContexts + 50 {
		s.forApplication(appid.Parse("/app"+strconv.Itoa(i))).observe(2, time.Second)
	}
	s.series.update(s.contexts.snapshot())
	for i := range maxApplications {
		s.forApplication(appid.Parse("site"+strconv.Itoa(i)+"/app7")).observe(2, time.Second)
	}
	all := maps.Clone(s.contexts.snapshot())
	if len(all) != maxContexts+50+maxApplications {
		t.Errorf("only %d applications are monitored", len(all))
	}
	wantResponses := func(byLabel map[string]float64) {
		t.Helper()
		s.series.update(all)
		if len(s.series.byLabel) != maxApplications+2 {
			t.Errorf("%d labels", len(s.series.byLabel))
		}
		for label, want := range byLabel {
			if got := s.series.byLabel[appid.Parse(label)].responses[2]; got != want {
				t.Errorf("%s has %v responses, want %v", label, got, want)
			}
		}
	}
	wantResponses(map[string]float64{"/app7": 1, "site0/app7": 1, "other": 50, "other/app7": maxContexts})
	delete(all, appid.Parse("/app999")) // one of the others
	delete(all, appid.Parse("site0/app7"))
	wantResponses(map[string]float64{"/app7": 1, "other": 50, "other/app7": maxContexts})
}

// The hourly report counts all requests, and attributes each error to the responsible worker.
func TestHourReportAttributesErrors(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.register("sick", startWorker(t, respondWith("HTTP/1.1 500 Oops\r\nContent-Length: 0\r\n\r\n")))
	r.register("mute", startWorker(t, closeWithoutResponse))
	for _, id := range []string{"a", "b", "a"} {
		r.get("/", "Cookie: JSESSIONID="+id+".w1").want(t, 200, "w1")
	}
	r.get("/", "Cookie: JSESSIONID=a.sick").want(t, 500, "")
	r.do("POST / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=a.mute\r\nContent-Length: 1\r\n\r\nx").want(t, 502, "")
	r.get("/a/../b").want(t, 400, "")
	testenv.Eventually(t, "the exchanges are accounted for", func() bool { return r.Stats().Requests == 6 && r.Stats().InFlight == 0 })

	m := r.Hour().Minute
	if app := m.Applications["/"]; app.Requests != 5 || app.Errors != 2 || len(app.Failing) != 2 || m.All.Requests != 6 ||
		m.Workers["w1"].Requests != 3 || m.Workers["sick"].Errors != 1 || m.Workers["mute"].Errors != 1 {
		t.Errorf("last minute: %+v", m)
	}

	now := time.Now().Add(time.Minute) // a minute ahead, so that the current 15-second step has completed
	h := r.stats.hour.Report(now, now.Sub(r.started))
	requests, errors := 0.0, 0.0
	for _, x := range hour.Rates(&h) {
		requests += x.Requests * hour.Every.Seconds()
		errors += x.Errors * hour.Every.Seconds()
	}
	if math.Round(requests) != 6 || math.Round(errors) != 2 {
		t.Errorf("%g requests, %g errors", requests, errors)
	}
	for name, want := range map[string][3]int{"w1": {3, 0, 2}, "sick": {1, 1, 1}, "mute": {1, 1, 0}} {
		w := h.Workers[name]
		if got := [3]int{int(w.Requests), int(w.Errors), w.Sessions.Count()}; got != want {
			t.Errorf("%s: %v requests, errors, sessions; want %v", name, got, want)
		}
	}
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	if _, there := r.Hour().Workers["w1"]; there {
		t.Error("a worker that has left is still counted")
	}
}

// An application's errors include the responses that quorate generates when no worker is available.
func TestApplicationMetricsCountOutages(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.get("/").want(t, 200, "w1")
	r.apply(fsm.Command{Op: fsm.OpStop, Route: "w1", Whole: true})
	r.get("/").want(t, 503, "")
	testenv.Eventually(t, "the requests are counted", func() bool { return r.Stats().Requests == 2 && r.Stats().InFlight == 0 })
	got := gatherSeries(t, r.Proxy)
	for _, name := range []string{
		"quorate_application_requests_total{code=2xx,context=/}",
		"quorate_application_requests_total{code=5xx,context=/}",
		"quorate_application_request_duration_seconds{context=/}",
	} {
		if got[name] != 1 {
			t.Errorf("%s = %g, want 1", name, got[name])
		}
	}
}

func TestWorkerWithAnObstacleIsNotUp(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	for range 3 {
		r.Table().Node("w1").Denies(true)
	}
	if up, ok := gatherSeries(t, r.Proxy)["quorate_worker_up{worker=w1}"]; !ok || up != 0 {
		t.Errorf("got %v, %t", up, ok)
	}
}

func TestDetailsOfASiteOmitOthersAtItsPath(t *testing.T) {
	r := startProxy(t, nil)
	r.stats.forApplication(appid.ID{Host: "shop.example", Path: "/cart"}).meter.Add(outcome.Served, -1, nil)
	r.stats.hour.Tick(time.Now(), 10*time.Minute)
	for host, want := range map[string]bool{"shop.example": true, "other.example": false} {
		if got := r.Details(counters.Query{Host: host, Context: "/cart"}).Series; slices.Contains(got, counters.Point{Requests: 1}) != want {
			t.Errorf("%s: got %v", host, got)
		}
	}
}

func TestTroubleThatNobodyTakesIsBounded(t *testing.T) {
	c, r := new(contextStats), new(record)
	for i := range maxTroubledWorkers + 2 {
		r.Worker = fmt.Sprint("w", i)
		c.countTrouble(r)
	}
	if len(c.trouble) > maxTroubledWorkers {
		t.Errorf("%d workers are remembered", len(c.trouble))
	}
}
