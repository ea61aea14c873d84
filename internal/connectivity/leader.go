package connectivity

import (
	"cmp"
	"slices"
)

// A following counts the members that a replica would certainly reach as their leader.
type following struct{ voters, members int }

func (f following) compare(other following) int {
	return cmp.Or(cmp.Compare(f.voters, other.voters), cmp.Compare(f.members, other.members))
}

func (p Picture) followingOf(leader Replica) (f following) {
	for _, r := range p {
		if !leader.linkTo(r.ID).isSettledUp() || p.areSeparated(leader, r) {
			continue
		}
		f.members++
		if r.Voter {
			f.voters++
		}
	}
	return f
}

// BetterLeaders returns the IDs of the voters that are connected to the leader and to more members
// than the leader is, the best first. Voters weigh more than any number of non-voters. The result
// is empty unless one of the leader's links is broken.
func (p Picture) BetterLeaders(leaderID string) (ids []string) {
	i := slices.IndexFunc(p, func(r Replica) bool { return r.ID == leaderID })
	if i < 0 {
		return nil
	}
	leader := p[i]
	if !slices.ContainsFunc(p, func(r Replica) bool { return p.areSeparated(leader, r) }) {
		return nil
	}
	var better []Replica
	for _, r := range p {
		canTakeOver := r.Voter && r.Responds && !p.areSeparated(leader, r)
		if canTakeOver && p.followingOf(r).compare(p.followingOf(leader)) > 0 {
			better = append(better, r)
		}
	}
	slices.SortStableFunc(better, func(a, b Replica) int { return p.followingOf(b).compare(p.followingOf(a)) })
	for _, r := range better {
		ids = append(ids, r.ID)
	}
	return ids
}
