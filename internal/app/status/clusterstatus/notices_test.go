package clusterstatus

import (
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
		why := WhyNotFinalize(members)
		if !strings.HasPrefix(why, c.want) || (why == "") != (c.want == "") {
			t.Errorf("%s: the reason is %q, want %q", name, why, c.want)
		}
		notices := upgradeNotices(stateWithSchema(fsm.AutomaticSchema), members)
		if (len(notices) > 0) != (c.want == "") {
			t.Errorf("%s: the notices are %q", name, notices)
		}
	}
}

func TestOnlyAnUnfinalizedUpgradeHasANotice(t *testing.T) {
	for schema, want := range map[uint16]int{fsm.AutomaticSchema - 1: 0, fsm.AutomaticSchema: 1, fsm.SchemaVersion - 1: 1, fsm.SchemaVersion: 0} {
		if got := upgradeNotices(stateWithSchema(schema), nil); len(got) != want {
			t.Errorf("schema %d: the notices are %q, want %d", schema, got, want)
		}
	}
}

func stateWithSchema(version uint16) *fsm.State {
	return fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: version}})
}

func TestFinalizedClusterHasNoNotice(t *testing.T) {
	wantEqual(t, "notices", upgradeNotices(stateWithSchema(fsm.SchemaVersion), []raftnode.Member{{Self: true}}), nil)
}

func TestNoticeWarnsWhileHostsAreNotRemembered(t *testing.T) {
	got := upgradeNotices(stateWithSchema(fsm.AutomaticSchema), nil)
	if len(got) != 1 || !strings.HasSuffix(got[0], "the requests of a stopped site to another site.") {
		t.Errorf("got %q", got)
	}
}
