package server

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode"
)

func TestOnlyReplicasThatMayBeRunningKeepTheirSlots(t *testing.T) {
	for _, c := range []struct {
		name             string
		member           raftnode.Member
		hasLeader        bool
		keeps, hasAShare bool
	}{
		{"late", raftnode.Member{Reachable: true}, true, true, true},
		{"witness", raftnode.Member{Reachable: true, Report: raftnode.Report{Name: "lb2"}}, true, false, false},
		{"responding again", raftnode.Member{ID: "responding"}, true, true, true},
		{"cut off from the leader", raftnode.Member{}, true, false, true},
		{"unreachable without a leader", raftnode.Member{}, false, true, true},
		{"stopped without a leader", raftnode.Member{Stopped: true}, false, false, false},
	} {
		peers, latest := sharingPeers([]raftnode.Member{c.member}, c.hasLeader, map[string]json.RawMessage{"responding": []byte("{}")}, nil)
		if (len(peers) == 1) != c.keeps || (len(latest) == 1) != c.hasAShare {
			t.Errorf("%s: %d peers keep their slots, and %d count for an equal share", c.name, len(peers), len(latest))
		}
	}
}

func TestPeerKeepsItsSlotsWhileItRestartsInPlace(t *testing.T) {
	_, earlier := sharingPeers([]raftnode.Member{{ID: "lb2"}}, true, map[string]json.RawMessage{"lb2": []byte(`{"replicas": 3, "restarting": true}`)}, nil)
	stopped := []raftnode.Member{{ID: "lb2", Stopped: true}}
	peers, latest := sharingPeers(stopped, true, nil, earlier)
	if len(peers) != 1 || peers[0].Silent || peers[0].Report.Replicas != 3 {
		t.Fatalf("during the restart: %+v", peers)
	}
	late := latest["lb2"]
	late.received = time.Now().Add(-maxRestartSilence)
	if peers, _ := sharingPeers(stopped, true, nil, map[string]claims{"lb2": late}); len(peers) > 0 {
		t.Errorf("after a restart that has not ended: %+v", peers)
	}
}
