package raftnode

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/problem"
)

// link returns the state of the link to the peer, and false if there is no current result.
func (c *peerState) link(now time.Time) (connectivity.Link, bool) {
	switch {
	case c.err != "":
		return connectivity.Link{To: c.id, Age: now.Sub(c.firstFailure).Milliseconds(), Refused: c.refused}, true
	case c.lastSuccess.IsZero() || now.Sub(c.lastSuccess) >= unreachableAfter: // not called yet, or this process was paused
		return connectivity.Link{}, false
	}
	age := min(now.Sub(c.connected), now.Sub(c.restarted))
	return connectivity.Link{To: c.id, Up: true, Age: age.Milliseconds()}, true
}

// links returns this replica's links to the other members.
func (r *Replica) links(now time.Time) (list []connectivity.Link) {
	for _, s := range r.servers() {
		peer, _ := r.peers.snapshotOf(string(s.ID))
		link, known := peer.link(now)
		if known {
			list = append(list, link)
		}
	}
	return list
}

// Connectivity combines the members' reports into a picture of who reaches whom.
func Connectivity(members []Member) connectivity.Picture {
	picture := make(connectivity.Picture, len(members))
	for i := range members {
		m := &members[i]
		picture[i] = connectivity.Replica{ID: m.ID, Name: m.Name, Voter: m.Voter, Responds: m.Self || m.Reachable,
			Witness: m.IsWitness(), Unreachable: m.Report.Unreachable, Unchecked: m.Report.Unchecked}
		// A member that this replica cannot call may still deliver its reports.
		stillReports := m.ReportAge < unreachableAfter && !m.Report.Stopping
		if m.Reachable || stillReports {
			picture[i].Links = m.Report.Links
		}
	}
	return picture
}

// picture is like Connectivity(r.Members()), but omits this replica's view of the workers, which
// takes time proportional to their number.
func (r *Replica) picture(now time.Time) connectivity.Picture {
	members := r.Peers()
	for _, s := range r.servers() {
		if string(s.ID) == r.id {
			members = append(members, Member{ID: r.id, Name: r.cfg.Name, Voter: s.Suffrage == raft.Voter, Reachable: true, Report: Report{Links: r.links(now)}})
		}
	}
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return Connectivity(members)
}

// linkProblems returns a problem for each pair of running members that cannot communicate.
func (r *Replica) linkProblems(now time.Time) (list []Problem) {
	for _, l := range r.picture(now).BrokenLinks() {
		detail := "cannot reach " + l.To
		if l.Mutual {
			detail = "and " + l.To + " cannot reach each other"
		}
		list = append(list, Problem{Code: problem.LinkBroken, Replica: l.From, Detail: detail + ", although both are running", Since: now.Add(-l.Age)})
	}
	return list
}
