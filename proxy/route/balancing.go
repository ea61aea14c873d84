package route

// A balancingMethod orders the workers that are eligible in the same pass of a selection. This file
// chooses the method and dispatches to it; each method is implemented in its own file. The dispatch
// uses switches rather than an interface so that a selection stays on the stack.
type balancingMethod uint8

const (
	methodRoundRobin balancingMethod = iota // implemented in round_robin.go
	methodRendezvous                        // implemented in rendezvous.go
)

// method returns the balancing method for the request.
func (e *selection) method() balancingMethod {
	if e.session.route != "" && e.table.settings.Deterministic {
		return methodRendezvous
	}
	return methodRoundRobin
}

// selectFast handles the most common case without scanning all candidates: the first attempt of a
// request that has no session. It returns the candidate that a scan would select in passEnabled, or
// nil if a scan is needed.
func (e *selection) selectFast() *candidate {
	if e.session.id == "" && len(e.tried) == 0 && e.method() == methodRoundRobin {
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
}

func (e *selection) newOrdering() ordering {
	o := ordering{method: e.method()}
	switch o.method {
	case methodRoundRobin:
		o.cursor = e.loadCursor()
	case methodRendezvous:
		o.sessionHash, o.weighted = e.rendezvousKey(), e.table.weighted
	}
	return o
}

// score returns the score of c. The candidate with the lowest score wins.
func (o *ordering) score(c *candidate) uint64 {
	if o.method == methodRendezvous {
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
