package route

import "iter"

// A balancingMethod orders the workers that are eligible in the same pass of a selection. This file
// chooses the method and dispatches to it; each method is implemented in its own file. The dispatch
// uses switches rather than an interface so that a selection stays on the stack.
type balancingMethod uint8

const (
	methodRoundRobin balancingMethod = iota // implemented in round_robin.go
	methodRendezvous                        // implemented in rendezvous.go and client_hash.go
)

// method returns the balancing method for the request.
func (e *selection) method() balancingMethod {
	if e.byAddress || e.hashesSession() {
		return methodRendezvous
	}
	return methodRoundRobin
}

// hashesSession reports whether the request's session fails over deterministically.
func (e *selection) hashesSession() bool {
	return e.session.route != "" && e.table.settings.Deterministic
}

// selectFast handles the most common case without scanning all candidates: the first attempt of a
// request that has no session. It returns the candidate that a scan would select in passEnabled, or
// nil if a scan is needed.
func (e *selection) selectFast() *candidate {
	if e.session.id != "" || len(e.tried) > 0 {
		return nil
	}
	if e.rollout == nil && e.method() == methodRoundRobin {
		return e.nextInRound()
	}
	return nil
}

// An ordering holds what a balancing method needs to compare candidates during one scan.
type ordering struct {
	method      balancingMethod
	cursor      cursor // for methodRoundRobin
	sessionHash uint64 // for methodRendezvous
	weighted    bool   // for methodRendezvous
	byAddress   bool   // for methodRendezvous
}

func (e *selection) newOrdering() ordering {
	o := ordering{method: e.method()}
	switch o.method {
	case methodRoundRobin:
		o.cursor = e.loadCursor()
	case methodRendezvous:
		o.sessionHash = e.rendezvousKey()
		o.weighted = e.table.weighted || e.byAddress
		o.byAddress = e.byAddress
	}
	return o
}

// score returns the score of c. The candidate with the lowest score wins.
func (o *ordering) score(c *candidate) uint64 {
	if o.method == methodRendezvous {
		if o.byAddress {
			return addressScore(o.sessionHash, c)
		}
		if o.weighted {
			return weightedRendezvousScore(o.sessionHash, c)
		}
		return rendezvousScore(o.sessionHash, c)
	}
	return o.cursor.roundsUntilTurn(c)
}

// winsTie reports whether a takes precedence over b if their scores are equal.
func (o *ordering) winsTie(a, b *candidate) bool {
	if o.method == methodRendezvous {
		return a.node.Route < b.node.Route
	}
	return a.key < b.key
}

// recordWinner stores the round-robin position that follows the selected candidate. The shared
// cursor is not changed until Decision.Begin commits that position.
func (e *selection) recordWinner(o *ordering, winner *candidate, score uint64) {
	if o.method == methodRoundRobin {
		e.cursorUpdate.next = cursorAfter(o.cursor.round()+score, winner)
	}
}

// refine applies slow_start and least_requests to the candidate that round-robin has selected, and
// returns that candidate or another one from the same pass and zone. Deterministic failover is
// never overridden, because all replicas must agree on its result.
func (e *selection) refine(selected *candidate) *candidate {
	if e.method() != methodRoundRobin {
		return selected
	}
	app := selected.context.Application()
	pass := e.passOf(selected)
	if pass == passCount {
		return selected // the worker became unavailable during the selection
	}
	var now int64
	if app.SlowStart > 0 {
		now = e.table.roundRobin.rampTime()
		if now != 0 {
			selected = e.drawByWeight(selected, pass, now)
		}
	}
	if app.LeastRequests {
		selected = e.leastBusy(selected, pass, now)
	}
	return selected
}

// peers yields one candidate for each worker that is eligible in the given pass. It starts at the
// given offset, modulo the number of candidates, and wraps around.
func (e *selection) peers(pass int, offset uint64) iter.Seq[*candidate] {
	return func(yield func(*candidate) bool) {
		count := 0
		for i := range e.hostGroups {
			count += len(e.hostGroups[i].enabled) + len(e.hostGroups[i].notEnabled)
		}
		start := int(offset % uint64(count))
		for _, lap := range [...][2]int{{start, count}, {0, start}} {
			from, to := lap[0], lap[1]
			for i := 0; to > 0; i++ {
				p := &e.hostGroups[i]
				size := len(p.enabled) + len(p.notEnabled)
				if from < size && e.filter.admits(p) {
					for j := max(from, 0); j < min(to, size); j++ {
						if c := p.candidateAt(j); e.isPeer(c, pass) && !yield(c) {
							return
						}
					}
				}
				from, to = from-size, to-size
			}
		}
	}
}

// candidateAt indexes the concatenation of the enabled and the other candidates.
func (p *hostGroup) candidateAt(i int) *candidate {
	if i < len(p.enabled) {
		return &p.enabled[i]
	}
	return &p.notEnabled[i-len(p.enabled)]
}

// isPeer reports whether c is eligible in the pass and the preferred zone. Of a worker that has the
// context on several virtual hosts, only one candidate counts.
func (e *selection) isPeer(c *candidate, pass int) bool {
	if e.passOf(c) != pass || e.isExcluded(c) {
		return false
	}
	if e.isSkippedOutlier(c) || e.zone.excludes(c.node) {
		return false
	}
	isOnlyCandidate := len(e.hostGroups) == 1 || len(c.node.Record().VHosts) <= 1
	return isOnlyCandidate || e.candidateOf(c.node) == c
}
