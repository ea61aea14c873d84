package clustertraffic

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/raftnode"
)

// trafficReport returns a replica's report with the given number of requests to app-1, all with the
// given response time.
func trafficReport(requests int, took time.Duration) hour.Report {
	now := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	t := hour.New(1, now)
	for i := range requests {
		t.Add(0, outcome.OfStatus(200), took, false)
		t.Worker("app-1").Answered(2, string(rune('a'+i%10)))
	}
	return t.Report(now.Add(hour.Every), hour.Every)
}

// The traffic of all replicas is merged. A replica without a report is listed as silent and
// excluded from the totals.
func TestTrafficOfReplicasIsMerged(t *testing.T) {
	own := trafficReport(150, time.Millisecond)
	other, err := json.Marshal(trafficReport(30, time.Second))
	if err != nil {
		t.Fatal(err)
	}
	busy := func(n int) raftnode.Report {
		return raftnode.Report{InFlight: []raftnode.InFlight{{Route: "app-1", Context: "/a", Requests: n}, {Route: "app-1", Context: "/b", Requests: 1}}}
	}
	members := []raftnode.Member{
		{ID: "1", Name: "lb1", Self: true, Reachable: true, Report: busy(2)},
		{ID: "2", Name: "lb2", Reachable: true, Report: busy(4)},
		{ID: "3", Name: "lb3", Reachable: true},  // runs an older version that does not report traffic
		{ID: "4", Name: "lb4", Report: busy(99)}, // is stopped, so its last report is stale
	}
	now := time.Date(2026, 11, 24, 21, 12, 7, 0, time.UTC)
	h := Merger{}.Merge(now, "lb1", own, members, map[string]json.RawMessage{"2": other})
	if h.Step != 15 || !h.End.Equal(now.Add(-7*time.Second)) || len(h.All) != 240 || len(h.Replicas) != 4 {
		t.Errorf("step %d, end %s, %d steps, %d replicas", h.Step, h.End, len(h.All), len(h.Replicas))
	}
	if all := h.All[239]; all.Requests != 12 || all.P50 > 0.0011 || all.P99 < 0.9 {
		t.Errorf("all: %+v", all)
	}
	for i, want := range []float64{10, 2, 0, 0} {
		r := h.Replicas[i]
		if r.Name != members[i].Name || r.Silent != (want == 0) || r.Rates == nil || (!r.Silent && r.Rates[239].Requests != want) {
			t.Errorf("%s, want %g requests per second: %+v", members[i].Name, want, r)
		}
	}
	app := WithInFlight(h.Workers, members)["app-1"]
	if app.Requests != 180 || app.Errors != 0 || app.Sessions != 10 || len(app.InFlight) != 2 || app.InFlight["lb1"] != 3 || app.InFlight["lb2"] != 5 {
		t.Errorf("app-1: %+v", app)
	}
	if len(h.Workers["app-1"].InFlight) != 0 {
		t.Error("an answer changed that others have, too")
	}
}

// A replica shows its own traffic before it joins a cluster, and shows a worker's first request
// while it is in flight.
func TestTrafficIsShownWithoutCluster(t *testing.T) {
	h := Merger{}.Merge(time.Now(), "lb1", trafficReport(15, time.Millisecond), nil, nil)
	if len(h.Replicas) != 1 || h.Replicas[0].Name != "lb1" || h.Replicas[0].Silent {
		t.Errorf("%+v", h.Replicas)
	}
	first := raftnode.Member{Name: "lb1", Reachable: true, Report: raftnode.Report{InFlight: []raftnode.InFlight{{Route: fsm.JVMRoute("new"), Requests: 1}}}}
	if w := WithInFlight(h.Workers, []raftnode.Member{first}); w["new"].InFlight["lb1"] != 1 {
		t.Errorf("%+v", w)
	}
}

// The past keeps its values when a peer stops responding, restarts or is removed, and the intervals
// without its data are marked.
func TestPastTrafficIsNotRedrawn(t *testing.T) {
	report, err := json.Marshal(trafficReport(150, time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	members := []raftnode.Member{{ID: "1", Name: "lb1", Self: true}, {ID: "2", Name: "lb2"}}
	own := hour.Report{Steps: make([]hour.Step, hour.Steps), Minute: hour.Minute{Seconds: 60}}
	merger, start := Merger{}, time.Date(2026, 11, 24, 21, 12, 7, 0, time.UTC)
	for age, c := range []struct {
		name     string
		members  []raftnode.Member
		response []byte
		partial  bool
	}{
		{"running", members, report, false},
		{"silent", members, nil, true},
		{"restarted", members, []byte(`{"steps": []}`), true},
		{"removed", members[:1], nil, false},
	} {
		h := merger.Merge(start.Add(time.Duration(age)*hour.Every), "lb1", own, c.members, map[string]json.RawMessage{"2": c.response})
		if past, last := h.All[239-age], h.All[239]; past.Requests != 10 || past.Partial || last.Partial != c.partial || (h.Recent.Missing != nil) != c.partial {
			t.Errorf("%s: past %+v, latest %+v, missing %v", c.name, past, last, h.Recent.Missing)
		}
	}
}

func TestOutcomesOfAllReplicasAreAdded(t *testing.T) {
	recent := hour.Recent{Requests: 10, Errors: 3, Outcomes: outcome.Counts{outcome.Served: 7, outcome.Incomplete: 3}}
	own := hour.Report{Minute: hour.Minute{Seconds: 50, Sites: map[string]hour.Recent{"/shop": recent}}}
	h := Merger{}.Merge(time.Now(), "lb1", own, []raftnode.Member{{ID: "2"}, {ID: "3"}}, map[string]json.RawMessage{
		"2": []byte(`{"minute": {"seconds": 50, "sites": {"/shop": {"requests": 20, "errors": 2, "outcomes": {"served": 18, "incomplete": 2}}}}}`),
		"3": []byte(`{"minute": {"seconds": 50, "sites": {"/shop": {"requests": 1, "outcomes": {"served": 1}}}}}`),
	})
	want := outcome.Counts{outcome.Served: 26, outcome.Incomplete: 5}
	if got := h.Recent.Sites["/shop"]; got.Outcomes != want || got.Errors != 0.1 {
		t.Errorf("%+v", got)
	}
}
