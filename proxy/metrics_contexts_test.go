package proxy

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// countRequest counts a request to /shop. The worker is "" if the replica has answered it.
func countRequest(p *Proxy, worker string, status int, kind outcome.Kind, took time.Duration) {
	r := record{application: appid.ID{Path: "/shop"}, isTunnel: status == 101}
	r.Worker, r.Status, r.Outcome, r.Duration, r.Response = worker, status, kind, took, took
	if worker != "" {
		r.Context = "/shop"
	}
	p.stats.countForApplication(&r)
}

func TestOnlyForwardedRequestsHaveALatencyAndOnlyAnsweredOnesAreSlow(t *testing.T) {
	for _, c := range []struct {
		worker                 string
		status                 int
		kind                   outcome.Kind
		forwarded, local, slow uint64
	}{
		{"w1", 200, outcome.Served, 1, 0, 1},
		{"w1", statusAbandoned, outcome.ClientLeft, 1, 0, 0},
		{"w1", 101, outcome.Served, 0, 0, 0},
		{"w1", 404, outcome.Vanished, 0, 1, 0},
		{"", 503, outcome.Maintenance, 0, 0, 0},
		{"", 503, outcome.Refused, 0, 0, 0},
		{"", 403, outcome.Refused, 0, 1, 0},
		{"", 503, outcome.NoWorker, 0, 1, 0},
	} {
		p, id := &Proxy{stats: newStats()}, appid.ID{Path: "/shop"}
		countRequest(p, c.worker, c.status, c.kind, time.Minute)
		p.stats.countForApplication(&record{probe: true})
		want := counters.Responses{Abandoned: countOf(c.status == statusAbandoned)}
		want.Class[c.status/100], want.Outcomes[c.kind], want.Latency[len(counters.LatencyBounds)] = 1, 1, c.forwarded
		if got := p.ApplicationResponses(); !maps.Equal(got, map[appid.ID]counters.Responses{{}: {}, id: want}) {
			t.Errorf("%+v: got %+v", c, got)
		}
		if got := p.stats.forApplication(id).local[c.status/100].Load(); got != c.local {
			t.Errorf("%+v: %d local responses", c, got)
		}
		if first, second := p.TakeTrouble(id), p.TakeTrouble(id); first["w1"].Slow != c.slow || second != nil {
			t.Errorf("%+v: the trouble is %v, and then %v", c, first, second)
		}
	}
}

func TestEveryScrapeHasTheTotalsOfAnApplication(t *testing.T) {
	r := startProxy(t, nil)
	countRequest(r.Proxy, "w1", 200, outcome.Served, time.Second)
	countRequest(r.Proxy, "w1", 200, outcome.Served, time.Minute)
	countRequest(r.Proxy, "", 403, outcome.Refused, time.Second)
	want := map[string]float64{
		"quorate_context_request_duration_seconds{code=2xx,context=/shop}":                   2,
		"quorate_application_request_duration_seconds{context=/shop}":                        2,
		"quorate_application_requests_total{code=2xx,context=/shop}":                         2,
		"quorate_application_requests_total{code=4xx,context=/shop}":                         1,
		"quorate_application_requests_total{code=5xx,context=/shop}":                         0,
		"quorate_application_outcomes_total{context=/shop,failed=false,outcome=served}":      2,
		"quorate_application_outcomes_total{context=/shop,failed=false,outcome=refused}":     1,
		"quorate_application_outcomes_total{context=/shop,failed=true,outcome=worker_error}": 0,

		"quorate_application_judged_requests_total{class=primary,context=/shop,result=ok}":           2,
		"quorate_application_judged_requests_total{class=primary,context=/shop,result=failed}":       0,
		"quorate_application_judged_requests_total{class=primary,context=/shop,result=undecided}":    0,
		"quorate_application_judged_requests_total{class=background,context=/shop,result=ok}":        0,
		"quorate_application_judged_requests_total{class=background,context=/shop,result=failed}":    0,
		"quorate_application_judged_requests_total{class=background,context=/shop,result=undecided}": 0,
	}
	for range 2 {
		got := gatherSeries(t, r.Proxy)
		maps.DeleteFunc(got, func(name string, _ float64) bool { return !strings.Contains(name, "/shop") })
		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestLatencyHistogramOfAnApplicationIsCumulative(t *testing.T) {
	r, registry := startProxy(t, nil), prometheus.NewRegistry()
	registry.MustRegister(r.Proxy)
	for _, took := range []time.Duration{time.Second, 7 * time.Second, time.Minute} {
		countRequest(r.Proxy, "w1", 200, outcome.Served, took)
	}
	families, err := registry.Gather()
	var seconds float64
	var buckets []uint64
	for _, f := range families {
		if f.GetName() == "quorate_application_request_duration_seconds" {
			seconds = f.Metric[0].Histogram.GetSampleSum()
			for _, b := range f.Metric[0].Histogram.Bucket {
				buckets = append(buckets, b.GetCumulativeCount())
			}
		}
	}
	if err != nil || seconds != 68 || !slices.Equal(buckets, []uint64{0, 0, 0, 0, 0, 1, 1, 1, 2, 2}) {
		t.Errorf("%v seconds in the buckets %v: %v", seconds, buckets, err)
	}
}

func TestPrunedApplicationStartsAnewAndLeavesItsPathToOthers(t *testing.T) {
	s, cache := newStats(), new(statsCache)
	shop, blog := appid.Parse("shop.example/"), appid.Parse("blog.example/")
	kept, pruned := s.forApplication(blog), s.forApplication(shop)
	if cache.find(s, blog) != kept || cache.find(s, shop) != pruned {
		t.Error("the cache confuses the applications")
	}
	s.contexts.prune(func(id appid.ID, _ *contextStats) bool { return id == shop }, s.forgetMeters)
	if got := cache.find(s, shop); got.meter == pruned.meter || got.pathMeter != kept.pathMeter {
		t.Errorf("keeps its own meter: %t, and that of its path: %t", got.meter == pruned.meter, got.pathMeter == kept.pathMeter)
	}
}
