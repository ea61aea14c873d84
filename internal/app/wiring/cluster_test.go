package wiring

import (
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode"
)

func TestInFlight(t *testing.T) {
	of := func(n int) raftnode.Report {
		return raftnode.Report{InFlight: []raftnode.InFlight{{Route: "app-1", Context: "/shop", Requests: n}, {Route: "app-2", Context: "/shop", Requests: 7}}}
	}
	for _, x := range []struct {
		name string
		m    raftnode.Member
		want int
	}{
		{"answered", raftnode.Member{Reachable: true, Report: of(2), ReportAge: time.Millisecond}, 2},
		{"answered, has none", raftnode.Member{Reachable: true, ReportAge: time.Millisecond}, 0},
		{"did not answer, had none", raftnode.Member{Reachable: true, ReportAge: time.Second}, 1},
		{"did not answer, had some", raftnode.Member{Reachable: true, Report: of(2), ReportAge: time.Second}, 2},
		{"is gone", raftnode.Member{ReportAge: time.Hour}, 0},
		{"this replica", raftnode.Member{Self: true, Reachable: true, Report: of(2), ReportAge: time.Hour}, 0},
	} {
		if got := peerInFlight([]raftnode.Member{x.m}, "app-1", "/shop", 10*time.Millisecond); got != x.want {
			t.Errorf("%s: %d requests, want %d", x.name, got, x.want)
		}
	}
}
