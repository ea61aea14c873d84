package console

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/counters"
)

func TestChartPaths(t *testing.T) {
	for _, c := range []struct {
		values []float64
		gaps   bool
		want   string
	}{
		{[]float64{1, 1, 0, 2}, true, "M0 200H2M3 0H4"},
		{[]float64{1, 1, 0, 2}, false, "M0 200H2V400H3V0H4"},
		{[]float64{0, 0}, true, ""},
		{[]float64{0, 0}, false, "M0 400H2"},
		{[]float64{1, 2, 1}, true, "M0 200H1V0H2V200H3"},
	} {
		if got := stepPath(c.values, 2, c.gaps); got != c.want {
			t.Errorf("%v, gaps %v: %s, want %s", c.values, c.gaps, got, c.want)
		}
	}
}

func TestRoundUp(t *testing.T) {
	for peak, want := range map[float64]string{0.3: "0.5", 1: "1", 1.1: "2", 312: "500", 501: "1,000"} {
		if got := formatNumber(roundUp([]float64{0, peak, 0})); got != want {
			t.Errorf("%v: %s, want %s", peak, got, want)
		}
	}
}

// The page summarizes the charts in text, for the cluster and for each replica.
func TestChartsHaveTextSummaries(t *testing.T) {
	end := time.Date(2026, 11, 24, 21, 12, 0, 0, time.UTC)
	busy := []api.Rate{{}, {Requests: 300, Errors: 2, P50: 0.004, P99: 1.5}, {Requests: 100, P50: 0.0042, P99: 0.038}}
	hour := api.TrafficHistory{Step: 15, End: end, All: busy, Replicas: []api.ReplicaHour{{Name: "<lb1>", Rates: busy}, {Name: "lb2", Silent: true}}}
	s := startConsole(t, func(c *Config) { c.Traffic = func(context.Context) api.TrafficHistory { return hour } })
	traffic := func() string {
		_, body := get(t, s.URL+"/")
		_, body, _ = strings.Cut(body, `<section id="traffic">`)
		body, _, _ = strings.Cut(body, "</section>")
		return strings.Join(strings.Fields(body), " ")
	}
	body := traffic()
	for _, want := range []string{
		"<title>Requests per second, peak 300</title>",
		`Total: 6,000 · <a href="/time?at=2026-11-24T21%3A11%3A45Z">Peak: 300</a>`,
		"<span>500</span><span>250</span><span>0</span>",
		">21:12</text>",
		`aria-current="true">5 min</a>`,
		`<a href="/requests?outcome=failed">Total: 30</a> · `,
		"<title>Latency, peak 1.5 s</title>",
		`<path class="partial" d="M1 0h1V400h-1ZM2 0h1V400h-1Z"/>`,
		"lack the traffic of <bdi>lb2</bdi>",
		"<bdi>&lt;lb1&gt;</bdi>",
		"No data",
	} {
		if !strings.Contains(body, want) {
			t.Errorf("%s is missing in\n%s", want, body)
		}
	}
	hour = api.TrafficHistory{Step: 15, End: end, All: make([]api.Rate, 240)}
	if body := traffic(); !strings.Contains(body, "No requests in this period.") || strings.Contains(body, "<svg") {
		t.Errorf("without traffic:\n%s", body)
	}
}

func TestApplicationAndWorkerChartsShadeMissingData(t *testing.T) {
	end := time.Date(2026, 11, 24, 21, 12, 0, 0, time.UTC)
	hour := api.TrafficHistory{Step: 15, End: end, All: make([]api.Rate, 4)}
	q := &request{Request: httptest.NewRequest("GET", "/", nil), Console: new(Console), cachedTraffic: &hour}
	steady := counters.Replica{Name: "lb1", Started: end.Add(-time.Hour), Series: []counters.Point{{Requests: 15}}}
	for _, c := range []struct {
		other   counters.Replica
		shaded  int // the first interval is never shaded
		missing string
	}{
		{counters.Replica{Name: "lb2", Started: steady.Started}, 0, ""},
		{counters.Replica{Name: "lb2", Started: end.Add(-20 * time.Second)}, 2, "lb2"},
		{counters.Replica{Name: "lb2", Error: "timeout"}, 3, "lb2"},
	} {
		got := q.seriesCharts([]counters.Replica{steady, c.other}, "worker", "app-1")
		if strings.Count(got.Partial, "M") != c.shaded || strings.Join(got.Missing, ",") != c.missing {
			t.Errorf("%+v: shaded %q for %q, want %d intervals for %q", c.other, got.Partial, got.Missing, c.shaded, c.missing)
		}
	}
}

func TestDefaultRangeFitsTheData(t *testing.T) {
	for _, c := range []struct {
		parameter string
		age       int // of the first request, in steps
		want      string
	}{{"", 3, "5m"}, {"", 100, "15m"}, {"1h", 3, "1h"}, {"nonsense", 3, "5m"}} {
		h := api.TrafficHistory{Step: 15, All: make([]api.Rate, 240)}
		h.All[239-c.age].Requests = 1
		if got := selectRange(c.parameter, &h).Value; got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
