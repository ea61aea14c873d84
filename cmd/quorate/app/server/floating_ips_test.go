package server

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

const floatingAddress = "2001:db8::10"

func TestClusterAddressCannotFloat(t *testing.T) {
	members := []raftnode.Member{{Name: "lb1"}, {Name: "lb2", Address: "192.0.2.2:7300"}, {Name: "lb3", Address: "[2001:db8::3]:7300"}}
	if err := rejectClusterAddresses([]string{floatingAddress, "192.0.2.10"}, members); err != nil {
		t.Error(err)
	}
	for address, name := range map[string]string{"192.0.2.2": "lb2", "2001:db8::3": "lb3"} {
		want := "shared.floating_ips[1]: " + address + " is the cluster address of replica " + name
		if err := rejectClusterAddresses([]string{floatingAddress, address}, members); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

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
