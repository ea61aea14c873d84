package clusterstatus

import (
	"fmt"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// upgradeNotices returns a notice if only finalizing remains.
func upgradeNotices(s *fsm.State, members []raftnode.Member) []string {
	if !raftnode.AwaitsFinalization(s) || WhyNotFinalize(members) != "" {
		return nil
	}
	notice := "The upgrade is not finalized, so you can still return to the previous release. To enable all new features, run `quorate upgrade finalize`."
	if !s.RemembersHosts() {
		notice += " Until then, a replica that restarts can send the requests of a stopped site to another site."
	}
	return []string{notice}
}

// WhyNotFinalize names a member that may be unable to read the newest schema, or returns "".
func WhyNotFinalize(members []raftnode.Member) string {
	for _, m := range members {
		switch {
		case m.Self:
		case !m.Reachable || m.Report.Stopping:
			return m.Name + " is not running or not reachable, so its version is unknown: start it, or remove it from the cluster"
		case m.Report.Schema < fsm.SchemaVersion:
			return fmt.Sprintf("%s runs version %s: upgrade it first", m.Name, m.Report.Version)
		}
	}
	return ""
}
