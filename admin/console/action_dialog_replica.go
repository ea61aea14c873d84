package console

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// member is what the dialog says of a replica that shall lead or go.
type member struct {
	*admin.Replica        // nil: there is none of that name
	Leader         string // name of the replica that leads now
	Answers        bool   // it is the one that makes this page
	Refused        string // why the cluster would say no
	Left           string // "2 voters, none may fail": what is there without it
}

// ofReplica finds out whether a replica can lead, or go.
func (a *act) ofReplica(s *admin.Status) {
	m := &a.Member
	m.Leader, a.Stage = s.Cluster.Leader, "ask"
	i := slices.IndexFunc(s.Replicas, func(r admin.Replica) bool { return r.ID == a.Replica || r.Name == a.Replica })
	if i >= 0 {
		m.Replica = &s.Replicas[i]
		m.Answers = m.ID == s.Replica.ID
	}
	switch {
	case a.Done && a.Do == "remove-replica":
		a.Stage = "done"
	case i < 0 && a.Replica != "": // without a name any voter may lead
		a.Stage = "nobody"
	case s.Cluster.Leader == "":
		m.Refused = "Changes are rejected while the cluster has no leader."
	case a.Do == "remove-replica":
		m.removal(s)
	case a.Done, i >= 0 && m.Role == "leader":
		a.Stage = "done"
	case i >= 0 && !m.Voter:
		m.Refused = "This replica is not a voter, so it cannot become the leader."
	case i >= 0 && !m.Reachable:
		m.Refused = "This replica is unreachable, so it cannot become the leader."
	}
}

// removal says whether the others can go on without the replica.
func (m *member) removal(s *admin.Status) {
	voters, live, spare := 0, 0, false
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
	case m.Voter && spare: // one without a vote takes its place
		voters, live = voters+1, live+1
	}
	m.Left = textfmt.Plural(voters, "voter", "voters") + ", " + textfmt.MayFail(max(0, live-voters/2-1))
}
