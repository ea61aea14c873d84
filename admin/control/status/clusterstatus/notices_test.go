package clusterstatus

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

func TestFinalizationNeedsEveryMemberRunningTheNewVersion(t *testing.T) {
	upgraded := raftnode.Report{Schema: fsm.SchemaVersion}
	for name, c := range map[string]struct {
		member raftnode.Member
		want   string // the start of the reason; empty if the member is no obstacle
	}{
		"upgraded":                       {raftnode.Member{Reachable: true, Report: upgraded}, ""},
		"this replica, without a report": {raftnode.Member{Self: true}, ""},
		"unreachable since its upgrade":  {raftnode.Member{Report: upgraded}, "lb3 is not running"},
		"stopping":                       {raftnode.Member{Reachable: true, Report: raftnode.Report{Schema: fsm.SchemaVersion, Stopping: true}}, "lb3 is not running"},
		"older":                          {raftnode.Member{Reachable: true, Report: raftnode.Report{Schema: fsm.SchemaVersion - 1, Version: "1.0"}}, "lb3 runs version 1.0"},
	} {
		c.member.Name = "lb3"
		members := []raftnode.Member{{Name: "lb2", Reachable: true, Report: upgraded}, c.member}
		why := WhyNotRaise(members, fsm.SchemaVersion)
		if !strings.HasPrefix(why, c.want) || (why == "") != (c.want == "") {
			t.Errorf("%s: the reason is %q, want %q", name, why, c.want)
		}
		notices := upgradeNotices(stateWithSchema(fsm.MinSchema), members)
		if (len(notices) > 0) != (c.want == "") {
			t.Errorf("%s: the notices are %q", name, notices)
		}
	}
}

func TestOnlyAnUnfinalizedUpgradeHasANotice(t *testing.T) {
	for schema, want := range map[uint16]int{fsm.MinSchema - 1: 0, fsm.MinSchema: 1, fsm.SchemaVersion: 0} {
		if got := upgradeNotices(stateWithSchema(schema), nil); len(got) != want {
			t.Errorf("schema %d: the notices are %q, want %d", schema, got, want)
		}
	}
}

func stateWithSchema(version uint16) *fsm.State {
	return fsm.New().PreviewAll([]fsm.Command{
		{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "cluster"},
		{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: version},
	})
}

func TestFinalizedClusterHasNoNotice(t *testing.T) {
	wantEqual(t, "notices", upgradeNotices(stateWithSchema(fsm.SchemaVersion), []raftnode.Member{{Self: true}}), nil)
}

func TestPendingRaiseHasANoticeOnlyIfAMemberHoldsItUp(t *testing.T) {
	const unknown = " is not running or not reachable, so its version is unknown: start it, or remove it with `quorate replicas remove "
	running := func(schema uint16) raftnode.Member {
		return raftnode.Member{Name: "lb3", Reachable: true, Report: raftnode.Report{Schema: schema, Version: "1.0"}}
	}
	pending := fmt.Sprintf("the cluster has not moved to log schema %d yet. ", fsm.MinSchema)
	for name, c := range map[string]struct {
		member raftnode.Member
		why    string
	}{
		"this release":         {running(fsm.SchemaVersion), ""},
		"the previous release": {running(fsm.MinSchema), "lb3 runs version 1.0: upgrade it first"},
		"unreachable":          {raftnode.Member{ID: "4fec", Name: "lb3"}, "lb3" + unknown + "lb3`"},
		"without a name":       {raftnode.Member{ID: "4fec"}, "4fec" + unknown + "4fec`"},
	} {
		members := []raftnode.Member{{Self: true}, c.member}
		wantEqual(t, name+": the reason", WhyNotRaise(members, fsm.SchemaVersion), c.why)
		wantEqual(t, name+": the description", DescribePendingRaise(members), pending+cmp.Or(c.why, "Try again"))
		var want []string
		if c.why != "" {
			want = []string{"Requests and operators' changes are refused, because " + pending + c.why + "."}
		}
		wantEqual(t, name+": the notices", upgradeNotices(stateWithSchema(fsm.MinSchema-1), members), want)
		wantEqual(t, name+": the notices without a cluster", upgradeNotices(fsm.New(), members), nil)
	}
}
