package server

import (
	"encoding/json"
	"testing"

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
