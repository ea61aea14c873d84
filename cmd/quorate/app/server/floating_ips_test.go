package server

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

const floatingAddress = "2001:db8::10"

func TestReachIsComparedOnlyWhileAWorkerIsUnreachable(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		f.addPeer(raftnode.Report{})
		f.setReachable("w1", false)
		f.compareReach([]fsm.JVMRoute{"w1"})
		wantEqual(t, "without floating addresses", f.floating.reachingMore.Load(), nil)

		f.changeSettings(func(s *fsm.Settings) { s.FloatingIPs = []string{floatingAddress} })
		time.Sleep(2 * time.Second) // for new reports
		f.compareReach([]fsm.JVMRoute{"w1"})
		wantEqual(t, "with an unreachable worker", f.floating.reachingMore.Load(), &[]string{"lb2"})
		f.compareReach(nil)
		wantEqual(t, "after its recovery", f.floating.reachingMore.Load(), nil)
	})
}
