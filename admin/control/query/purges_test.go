package query

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/raftnode"
)

func TestOnlyARoutingTableConfirmsAPurge(t *testing.T) {
	members := []raftnode.Member{
		{Name: "current", Reachable: true, Report: raftnode.Report{Purges: 3}},
		{Name: "ahead", Reachable: true, Report: raftnode.Report{Purges: 4}},
		{Name: "applied", Reachable: true, Report: raftnode.Report{AppliedIndex: 99, Purges: 2}},
		{Name: "booting", Reachable: true, Report: raftnode.Report{Boot: true, Purges: 3}},
		{Name: "unreachable", Report: raftnode.Report{Purges: 3}},
		{ID: "unnamed"},
	}
	got := strings.Join(membersLackingPurges(members, 3), " ")
	if got != "applied booting unreachable unnamed" {
		t.Errorf("got %q", got)
	}
}
