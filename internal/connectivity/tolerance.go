package connectivity

import "slices"

// Tolerance returns how many more voters can fail, whichever they are, while one of the remaining
// voters stays connected to a quorum.
func (p Picture) Tolerance() int {
	live, quorum := p.votersWithout("")
	tolerance := max(0, len(live)-quorum)
	if len(p.BrokenLinks()) == 0 {
		return tolerance
	}
	for tolerance > 0 && !p.survives(nil, live, tolerance, quorum) {
		tolerance--
	}
	return tolerance
}

// CanElectWithout reports whether the other voters could elect a leader after the removal of the
// member with the given ID.
func (p Picture) CanElectWithout(id string) bool { return p.canElect(p.votersWithout(id)) }

// SurvivesLossOf reports whether a leader could be elected if the members with the given IDs failed
// now. A voter that only other replicas reach counts as running.
func (p Picture) SurvivesLossOf(failed []string) bool {
	_, quorum := p.votersWithout("")
	var running []Replica
	for _, r := range p {
		isReached := slices.ContainsFunc(p, func(other Replica) bool { return other.Responds && other.linkTo(r.ID).Up })
		if r.Voter && (r.Responds || isReached) && !slices.Contains(failed, r.ID) {
			running = append(running, r)
		}
	}
	return p.canElect(running, quorum)
}

// votersWithout returns the responding voters and their quorum, as if the member with the given ID
// had been removed.
func (p Picture) votersWithout(id string) (live []Replica, quorum int) {
	voters := 0
	for _, r := range p {
		if !r.Voter || r.ID == id {
			continue
		}
		voters++
		if r.Responds {
			live = append(live, r)
		}
	}
	return live, voters/2 + 1
}

// survives reports whether a leader can be elected after any choice of failures among the exposed
// voters. The spared voters do not fail.
func (p Picture) survives(spared, exposed []Replica, failures, quorum int) bool {
	if failures == 0 {
		return p.canElect(slices.Concat(spared, exposed), quorum)
	}
	for i := range exposed {
		if !p.survives(slices.Concat(spared, exposed[:i]), exposed[i+1:], failures-1, quorum) {
			return false
		}
	}
	return true
}

// canElect reports whether one of the voters is connected to a quorum of them, counting itself.
func (p Picture) canElect(voters []Replica, quorum int) bool {
	return slices.ContainsFunc(voters, func(candidate Replica) bool {
		votes := 0
		for _, r := range voters {
			if !p.areSeparated(candidate, r) {
				votes++
			}
		}
		return votes >= quorum
	})
}
