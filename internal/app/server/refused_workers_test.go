package server

import (
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode"
)

// A worker that several replicas have rejected is listed once, with the latest reason.
func TestRefusedWorkerIsListedOnce(t *testing.T) {
	now := time.Now()
	says := func(name string, age time.Duration, list ...raftnode.Refused) raftnode.Member {
		return raftnode.Member{Name: name, ReportAge: age, Report: raftnode.Report{Refused: list}}
	}
	got := refusalProblems([]raftnode.Member{
		says("lb1", 0, raftnode.Refused{Worker: "app-4", Source: "10.0.0.4", Why: "Type field has bad value (Type=HTTP)", Age: 3000}),
		says("lb2", 2*time.Second, raftnode.Refused{Worker: "app-4", Source: "10.0.0.4", Why: "Port field has bad value (Port=0)", Age: 500}, raftnode.Refused{Source: "10.0.0.5", Why: "JVMRoute can't be empty"}),
	}, now)
	want := []string{"worker without a name from 10.0.0.5 refused: JVMRoute can't be empty", "worker app-4 from 10.0.0.4 refused: Port field has bad value (Port=0)"}
	if len(got) != len(want) || got[0].Detail != want[0] || got[1].Detail != want[1] || !got[1].Since.Equal(now.Add(-2500*time.Millisecond)) {
		t.Errorf("%+v", got)
	}
}
