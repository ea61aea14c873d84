package console

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// replicaTarget describes the replica that is to become the leader or be removed.
type replicaTarget struct {
	*api.Replica        // nil if the replica does not exist
	Leader       string // name of the current leader
	Answers      bool   // the target is the replica that serves this page
	Refused      string // why the cluster would reject the action
	Left         string // remaining voters and failure tolerance after the removal
}

// setReplicaStage determines the stage of a leadership transfer or replica removal, and whether the
// cluster would accept it.
func (a *actionDialog) setReplicaStage(s *api.Status) {
	m := &a.Member
	m.Leader, a.Stage = s.Cluster.Leader, "ask"
	isTarget := func(r api.Replica) bool {
		return r.ID == a.Replica || textfmt.ShortID(r.ID) == a.Replica || r.Name == a.Replica
	}
	i := slices.IndexFunc(s.Replicas, isTarget)
	if i >= 0 {
		m.Replica = &s.Replicas[i]
		m.Answers = m.ID == s.Replica.ID
	}
	switch {
	case a.Done && a.Do == "remove-replica":
		a.Stage = "done"
	case i < 0 && a.Replica != "": // an empty name is valid: it transfers leadership to any voter
		a.Stage = "nobody"
	case s.Cluster.Leader == "":
		m.Refused = "Changes are rejected while the cluster has no leader."
	case a.Do == "remove-replica":
		m.checkRemoval(s)
	case a.Done, i >= 0 && m.Role == "leader":
		a.Stage = "done"
	case i >= 0 && !m.Voter:
		m.Refused = "This replica is not a voter, so it cannot become the leader."
	case i >= 0 && !m.Reachable:
		m.Refused = "This replica is unreachable, so it cannot become the leader."
	}
}

// checkRemoval determines whether the cluster would keep quorum without the replica, and sets
// Refused or Left.
func (m *replicaTarget) checkRemoval(s *api.Status) {
	var voters, live int
	spare := false
	for _, r := range s.Replicas {
		switch {
		case r.ID == m.ID:
		case !r.Voter:
			spare = spare || r.Reachable
		default:
			voters++
			if r.Reachable {
				live++
			}
		}
	}
	switch {
	case voters == 0 && !spare:
		m.Refused = "This replica is the only voter, and no other replica can replace it."
		return
	case voters > 0 && live <= voters/2:
		m.Refused = fmt.Sprintf("The cluster would lose quorum: only %d of %d voters would be reachable without this replica.", live, voters)
		return
	case m.Voter && spare: // a non-voter will be promoted to replace the removed voter
		voters, live = voters+1, live+1
	}
	m.Left = textfmt.Plural(voters, "voter", "voters") + ", " + textfmt.MayFail(max(0, live-voters/2-1))
}

// setMoveStage determines the stage of the move of a floating IP address.
func (a *actionDialog) setMoveStage(s api.Status) {
	i := slices.IndexFunc(s.FloatingIPs, func(f api.FloatingIP) bool { return f.Address == a.Address })
	a.Leaderless = s.Cluster.Leader == ""
	switch {
	case i < 0 || !slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.Name == a.Replica }):
		a.Stage = "nobody"
	case s.FloatingIPs[i].Holder == a.Replica && s.FloatingIPs[i].State == api.FloatingIPActive:
		a.Stage = "done"
	case a.Done:
		a.Stage = "running"
	default:
		a.Stage = "ask"
	}
}
