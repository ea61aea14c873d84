package clusterstatus

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
)

func TestLaggingReplicaIsCalledUnreadyOnlyIfItSaysSo(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members = append(in.Members, raftnode.Member{Name: "lb3", Reachable: true}, raftnode.Member{Name: "lb4"})
	for name, detail := range map[string]string{"lb2": "behind", "lb3": "behind, not ready", "lb4": "behind"} {
		in.RaftProblems = []raftnode.Problem{{Code: problem.Lagging, Replica: name, Detail: "behind"}}
		wantEqual(t, name, membershipProblems(analyze(in)), []api.Problem{{Code: problem.Lagging, Replica: name, Detail: detail}})
	}
	in.RaftProblems = []raftnode.Problem{{Code: problem.DiskFull, Replica: "lb3", Detail: "full"}}
	wantEqual(t, "another problem", summarize(membershipProblems(analyze(in))), "lb3 disk_full: full")
}

func TestOtherClusterNeedsTwoDifferentIDs(t *testing.T) {
	for _, ids := range [][2]string{{"ours", "ours"}, {"ours", ""}, {"", "theirs"}} {
		in := inputOf(shop.state(t))
		in.Raft.ClusterID, in.Hints = ids[0], []raftnode.Hint{{Name: "lb9", ClusterID: ids[1]}}
		wantEqual(t, fmt.Sprint(ids), membershipProblems(analyze(in)), nil)
	}
}

func TestDifferingSettingsAreSortedByKeyAndReplica(t *testing.T) {
	member := func(name, digest string) raftnode.Member {
		digests := &raftnode.Digests{ByKey: map[string]string{"d": digest, "c": digest, "b": digest, "a": digest}}
		return raftnode.Member{Name: name, Reachable: true, Report: raftnode.Report{Local: digests}}
	}
	var want []api.Problem
	for _, key := range []string{"a", "b", "c", "d"} {
		want = append(want, api.Problem{Code: problem.SettingsDiffer, Detail: key + " differs between [lb1] and [lb2] and [lb9, lb10]"})
	}
	a := reportsOf(nil, testTime, member("lb10", "x"), member("lb9", "x"), member("lb2", "y"), member("lb1", "z"))
	wantEqual(t, "problems", localDriftProblems(a), want)
}
