package wiring

import (
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode"
)

func TestSuccessorIsUncontactedMemberWithAnotherClusterID(t *testing.T) {
	peers := func() []raftnode.Member {
		return []raftnode.Member{{ID: "never", LastContact: -1}, {ID: "earlier", LastContact: time.Hour}}
	}
	for _, x := range []struct{ name, id, cluster, want string }{
		{"recovered before this start", "never", "new", "lb2"},
		{"recovered while this replica ran", "earlier", "new", ""},
		{"in this cluster", "never", "old", ""},
		{"in no cluster yet", "never", "", ""},
		{"not a member, as the successor sees the old replicas", "other", "new", ""},
	} {
		hints := []raftnode.Hint{{ID: x.id, Name: "lb2", ClusterID: x.cluster}}
		if got := FindSuccessor("", hints, peers); got != "" {
			t.Errorf("%s: a replica without a cluster has the successor %q", x.name, got)
		}
		if got := FindSuccessor("old", hints, peers); got != x.want {
			t.Errorf("%s: got %q, want %q", x.name, got, x.want)
		}
	}
}
