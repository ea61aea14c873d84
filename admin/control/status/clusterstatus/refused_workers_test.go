package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// A worker that several replicas have rejected is listed once, with the latest reason.
func TestRefusedWorkerIsListedOnce(t *testing.T) {
	now := time.Now()
	says := func(name string, age time.Duration, list ...raftnode.Refused) raftnode.Member {
		return raftnode.Member{Name: name, Reachable: true, ReportAge: age, Report: raftnode.Report{Refused: list}}
	}
	got := refusalProblems(reportsOf(fsm.New(), now,
		says("lb1", 0, raftnode.Refused{Worker: "app-4", Source: "10.0.0.4", Why: "Type field has bad value (Type=HTTP)", Age: 3000}),
		says("lb2", 2*time.Second, raftnode.Refused{Worker: "app-4", Source: "10.0.0.4", Why: "Port field has bad value (Port=0)", Age: 500}, raftnode.Refused{Source: "10.0.0.5", Why: "JVMRoute can't be empty"}),
	))
	want := []string{"worker without a name from 10.0.0.5 refused: JVMRoute can't be empty", "worker app-4 from 10.0.0.4 refused: Port field has bad value (Port=0)"}
	if len(got) != len(want) || got[0].Detail != want[0] || got[1].Detail != want[1] || !got[1].Since.Equal(now.Add(-2500*time.Millisecond)) {
		t.Errorf("%+v", got)
	}
}

func TestRefusalEnds(t *testing.T) {
	now := time.Now()
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: now.Add(-time.Minute).UnixMilli(), Commands: []fsm.Command{
		{Op: fsm.OpConfig, Route: "app-1", Source: "10.0.0.1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 8080}}}})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		source    string
		age       time.Duration
		reachable bool
		want      int
	}{
		"rejected after it registered":       {"10.0.0.1", time.Second, true, 1},
		"rejected right after it registered": {"10.0.0.1", time.Minute + 100*time.Millisecond, true, 1},
		"the replica has crashed":            {"10.0.0.1", time.Second, false, 0},
		"registered through another replica": {"10.0.0.1", 2 * time.Minute, true, 0},
		"another host has the name":          {"10.0.0.2", 2 * time.Minute, true, 1},
	} {
		m := raftnode.Member{Reachable: c.reachable, Report: raftnode.Report{Refused: []raftnode.Refused{{Worker: "app-1", Source: c.source, Age: c.age.Milliseconds()}}}}
		if got := refusalProblems(reportsOf(state, now, m)); len(got) != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
