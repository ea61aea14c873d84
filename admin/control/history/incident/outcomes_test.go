package incident

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func newHistory(t *testing.T) string {
	p := historytest.New(t)
	p.Add(1, "21:00:00", historytest.Config("app-1", "", "http://10.0.1.21:8080"))
	return p.Close()
}

// wantText checks the text of a report, ignoring its alignment.
func wantText(t *testing.T, r *Report, phrases ...string) {
	t.Helper()
	text := reportText(t, r)
	for _, want := range phrases {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

func TestEpisodesFollowFromOutcomes(t *testing.T) {
	const failing, slow = "many failed requests", "many slow responses"
	type counts = outcome.Counts
	for name, c := range map[string]struct {
		minute    observation.Traffic // the rest of 1,000 requests are served
		hasOutage bool
		failed    uint64
		want      string
	}{
		"cut short":       {observation.Traffic{Outcomes: counts{outcome.Incomplete: 50}}, false, 50, failing},
		"authentication":  {observation.Traffic{Outcomes: counts{outcome.ProxyError: 50}, ServerErrors: 50}, false, 50, failing},
		"maintenance":     {observation.Traffic{Outcomes: counts{outcome.Maintenance: 500}, ServerErrors: 500}, false, 0, ""},
		"hung":            {observation.Traffic{Outcomes: counts{outcome.Abandoned: 50}, Abandoned: 50}, false, 50, "many clients gave up before the response"},
		"long polls":      {observation.Traffic{Outcomes: counts{outcome.Abandoned: 49}, Abandoned: 49}, false, 49, ""},
		"clients left":    {observation.Traffic{Outcomes: counts{outcome.ClientLeft: 500}, Abandoned: 500}, false, 0, ""},
		"404 throughout":  {observation.Traffic{Outcomes: counts{outcome.ClientError: 900}, ClientErrors: 900}, false, 0, "many 4xx responses"},
		"401 challenges":  {observation.Traffic{Outcomes: counts{outcome.ClientError: 667}, ClientErrors: 667}, false, 0, ""},
		"slow":            {observation.Traffic{Slow: 50}, false, 0, slow},
		"seldom slow":     {observation.Traffic{Slow: 49}, false, 0, ""},
		"one slow worker": {observation.Traffic{Slow: 10, Standouts: []observation.Standout{{Worker: "app-1", Slow: 10}}}, false, 0, slow},
		"chance":          {observation.Traffic{Slow: 40, Standouts: []observation.Standout{{Worker: "app-1", Slow: 5}}}, false, 0, ""},
		"outage":          {observation.Traffic{Outcomes: counts{outcome.NoWorker: 50}}, true, 50, ""},
		"after an outage": {observation.Traffic{Outcomes: counts{outcome.Incomplete: 50}}, true, 50, failing},
	} {
		dir := newHistory(t)
		o := historytest.Observe(t, dir, "lb1", "21:00:00")
		if c.hasOutage {
			o.See("21:00:01", 1, api.Event{Op: observation.Unavailable, Context: "/shop"}).See("21:00:05", 1, api.Event{Op: observation.Available, Context: "/shop"})
		}
		c.minute.Context, c.minute.Requests = "/shop", 1000
		c.minute.Outcomes[outcome.Served] = 1000 - c.minute.Outcomes.Total()
		o.Count("21:00:00", c.minute)
		r, got := build(t, dir, "21:00:00", "21:01:00"), ""
		for _, a := range r.Applications {
			for _, e := range a.Episodes {
				if !e.IsOutage {
					got += e.What
				}
			}
		}
		if got != c.want || len(r.Traffic) != 1 || r.Traffic[0].Failed != c.failed || r.Traffic[0].Outcomes != c.minute.Outcomes {
			t.Errorf("%s: episodes %q, traffic %+v", name, got, r.Traffic)
		}
	}
}

func TestReportNamesASlowWorkerAndItsTime(t *testing.T) {
	dir := newHistory(t)
	fast := observation.Traffic{Context: "/shop", Requests: 90, Outcomes: outcome.Counts{outcome.Served: 90}, Latency: []uint64{2: 90}}
	slow := fast
	slow.Latency, slow.Slow = []uint64{2: 60, 8: 30}, 30
	slow.Standouts = []observation.Standout{{Worker: "<b>", Slow: 30, SlowMillis: 30 * 7000}}
	for _, replica := range []string{"lb1", "lb2"} {
		historytest.Observe(t, dir, replica, "21:00:00").Count("21:00:00", fast).Count("21:01:00", slow).Count("21:02:00", slow).Count("21:03:00", fast)
	}
	r := build(t, dir, "21:00:00", "21:04:00")
	wantText(t, r, "/shop 720 0 120 <100ms <10s 720 served",
		"21:01:00 to 21:03:00 (2m): many slow responses Worker <b> stands out, with 120 of the slow responses, after 7.0s on average")
	var page strings.Builder
	err := r.WriteHTML(&page, time.UTC)
	for _, want := range []string{"Worker &lt;b&gt; stands out", "<td>&lt;10s</td><td>720 served</td>", `class="degraded" style="left:25.00%;width:25.00%;height:33%"`} {
		if err != nil || !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q: %v", want, err)
		}
	}
}

func TestFailedConnectionsSingleOutNoWorker(t *testing.T) {
	for kind, want := range map[outcome.Kind]int{outcome.NotConnected: 0, outcome.WorkerError: 1} {
		c := Counts{Standouts: []observation.Standout{{Worker: "app-1", Failed: 30}}}
		c.Outcomes[kind] = 30
		c.confirmStandouts()
		if got := c.DescribeStandouts(); len(got) != want {
			t.Errorf("%s: %q", kind, got)
		}
	}
}

func TestEveryApplicationHasARow(t *testing.T) {
	dir := newHistory(t)
	traffic := []observation.Traffic{{Context: "/a", Requests: 9000, ServerErrors: 20}}
	for i := range maxApplications + 2 {
		traffic = append(traffic, observation.Traffic{Context: fmt.Sprint("/b", i), Requests: 10, ServerErrors: 10})
	}
	historytest.Observe(t, dir, "lb1", "21:00:00").Count("21:00:00", traffic...)
	r := build(t, dir, "21:00:00", "21:01:00")
	if len(r.Traffic) != len(traffic) || r.Traffic[len(traffic)-1].Name != "/a" || r.OmittedApplications != 2 || r.Unaffected != 1 {
		t.Error(reportText(t, r))
	}
}

func TestWhatAReleaseDidNotRecordIsUnknown(t *testing.T) {
	dir := newHistory(t)
	if err := os.CopyFS(dir, os.DirFS("../observation/testdata/release-0.5.0")); err != nil {
		t.Fatal(err)
	}
	r := build(t, dir, "21:00:00", "21:01:00")
	wantText(t, r, "shop.example/shop 100 5 unknown unknown unknown 100 unknown", "release 0.5.0 recorded no outcomes")
	const want = `{"name":"shop.example/shop","requests":100,"failed":5,"client_errors":7,"abandoned":3,"outcomes":{"unknown":100}}`
	if got, err := json.Marshal(r.Traffic[0]); string(got) != want {
		t.Errorf("%s, %v", got, err)
	}

	historytest.Observe(t, dir, "upgraded", "21:00:00").Count("21:00:00", observation.Traffic{Host: "shop.example", Context: "/shop",
		Requests: 50, Outcomes: outcome.Counts{outcome.Served: 48, outcome.Incomplete: 2}, Latency: []uint64{0: 49, 10: 1}, Slow: 1})
	wantText(t, build(t, dir, "21:00:00", "21:01:00"), "shop.example/shop 150 7 1+ <5ms >30s 100 unknown, 48 served, 2 incomplete")
}
