package clusterstatus

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// upgradeNotices returns a notice if a member holds up the raise to fsm.MinSchema, or if only
// finalizing remains.
func upgradeNotices(s *fsm.State, members []raftnode.Member) []string {
	switch {
	case s.ClusterID() == "" || s.Schema() == fsm.SchemaVersion:
	case s.Schema() < fsm.MinSchema && WhyNotRaise(members, fsm.SchemaVersion) != "":
		return []string{"Requests and operators' changes are refused, because " + DescribePendingRaise(members) + "."}
	case s.Schema() >= fsm.MinSchema && WhyNotRaise(members, fsm.SchemaVersion) == "":
		return []string{"The upgrade is not finalized, so you can still return to 0.9.0. To enable all new features, run `quorate upgrade finalize`."}
	}
	return nil
}

// DescribePendingRaise explains why a cluster does not have fsm.MinSchema yet, with the way out.
func DescribePendingRaise(members []raftnode.Member) string {
	why := cmp.Or(WhyNotRaise(members, fsm.SchemaVersion), "Try again")
	return fmt.Sprintf("the cluster has not moved to log schema %d yet. %s", fsm.MinSchema, why)
}

// WhyNotRaise names a member that may be unable to read a schema version, or returns "".
func WhyNotRaise(members []raftnode.Member, version uint16) string {
	for _, m := range members {
		name := cmp.Or(m.Name, m.ID)
		switch {
		case m.Self:
		case !m.Reachable || m.Report.Stopping:
			return fmt.Sprintf("%s is not running or not reachable, so its version is unknown: start it, or remove it with `quorate replicas remove %[1]s`", name)
		case m.Report.Schema < version:
			return fmt.Sprintf("%s runs version %s: upgrade it first", name, m.Report.Version)
		}
	}
	return ""
}
