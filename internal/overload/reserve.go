package overload

import (
	"slices"
	"time"
)

// The workers of an application compete for this replica's share of the total. A worker that hangs
// never returns a slot, so it would collect all of them. To prevent that, each worker has a reserve:
// slots that the others leave free. The reserves follow the workers' needs in each round, and never
// add up to more than the share, so workers that are equally busy can use all of it.

const (
	roundsPerSecond = int(time.Second / Round)
	// A worker's reserve depends on its requests in the last recentRounds. It loses its last slot
	// after idleRounds without a request.
	recentRounds = window * roundsPerSecond
	idleRounds   = 5 * 60 * roundsPerSecond
)

// ages counts the requests that hold a slot of the total, by the round in which they took it.
type ages struct {
	young [roundsPerSecond]int // the current round comes first
	long  int                  // those that are older, about a second or more
}

func (a *ages) add(age uint16, n int) {
	if int(age) < len(a.young) {
		a.young[age] += n
	} else {
		a.long += n
	}
}

func (a *ages) advance() {
	a.long += a.young[len(a.young)-1]
	copy(a.young[1:], a.young[:])
	a.young[0] = 0
}

// A part is a worker's part of the total. Its times are values of Queue.round.
type part struct {
	active   int  // the slots of the total that the worker holds
	reserve  int  // the slots that the others leave to it, including those that it holds
	heldBack list // sessions that have reached the front of the queue, but cannot use the free slots
	removed  bool // its requests no longer count towards the total

	busiest, busiestAt int // the recent maximum of active at the end of a request
	usedAt             int // when it last held a slot
	respondedAt        int // when it last returned a slot before that had become long; 0 if never
}

func (p *part) unusedReserve() int { return max(0, p.reserve-p.active) }

// The methods of Queue in this file require q.mu.

// hasResponded reports whether a worker has returned a slot quickly in this round or the given
// number of earlier ones.
func (q *Queue) hasResponded(l *limit, rounds int) bool {
	return l.respondedAt > 0 && q.round-l.respondedAt <= rounds
}

// isSlow reports whether a worker has long requests, and has completed no others for a second.
func (q *Queue) isSlow(l *limit) bool { return l.long > 0 && !q.hasResponded(l, roundsPerSecond) }

// isScarce reports whether the total can be a reason for a request to wait.
func (q *Queue) isScarce() bool {
	return q.total.size > 0 && q.total.size-q.total.used <= min(q.unusedReserves, q.total.size/2)
}

// mayTake reports whether a worker, which can be nil, may take one of the given number of free slots
// of the total. Beyond its first slot and its reserve, it must leave the others' reserves free, but at
// most half of the total. If it is responding, it will soon return what it takes, so a quarter is enough.
func (q *Queue) mayTake(l *limit, free int) bool {
	switch {
	case q.total.size == 0:
		return true
	case l.isRemoved():
		return false
	case l == nil || l.active == 0 || l.active < l.reserve:
		return free > 0
	case q.hasResponded(l, 1):
		return free > min(q.unusedReserves, q.total.size/4)
	}
	return free > min(q.unusedReserves, q.total.size/2)
}

// addActive changes the number of slots of the total that a worker holds.
func (q *Queue) addActive(l *limit, n int) {
	q.unusedReserves -= l.unusedReserve()
	l.active += n
	q.unusedReserves += l.unusedReserve()
	l.usedAt = q.round
}

// noteCompletion records that a worker is about to return t's slot of the total. Only this raises its
// reserve, so the requests that pile up on a hung worker earn it nothing.
func (q *Queue) noteCompletion(t *Ticket) {
	l := t.worker
	if l.active >= l.busiest {
		l.busiest, l.busiestAt = l.active, q.round
	}
	if int(q.ageOf(t)) < roundsPerSecond {
		l.respondedAt = q.round
	}
}

// nextSession returns the session that has waited longest among those that can take a free slot of the
// total, or nil. It sets the others aside, so that it passes each of them only once.
func (q *Queue) nextSession() (next *Ticket) {
	if !q.total.isFree() {
		return nil
	}
	free := q.total.size - q.total.used
	q.holding = slices.DeleteFunc(q.holding, func(l *limit) bool { return l.heldBack.first == nil })
	for _, l := range q.holding {
		t := l.heldBack.first
		if q.mayTake(l, free) && (next == nil || q.ageOf(t) > q.ageOf(next)) {
			next = t
		}
	}
	for next == nil && q.total.sessions.first != nil {
		t := q.total.sessions.first
		if q.mayTake(t.worker, free) {
			return t
		}
		if t.worker.heldBack.first == nil {
			q.holding = append(q.holding, t.worker)
		}
		q.dequeue(t)
		q.enqueue(&t.worker.heldBack, t)
	}
	return next
}

// newestHeldBack returns the session that was last set aside for a slow worker, or nil.
func (q *Queue) newestHeldBack() *Ticket {
	for _, l := range q.holding {
		if q.isSlow(l) && l.heldBack.last != nil {
			return l.heldBack.last
		}
	}
	return nil
}

// updateReserves gives each worker twice the slots that it has recently needed and one more, but at
// most an equal part of the total. A slow worker gets at most half of that part. The responding
// workers can then reserve the rest, and get at least their equal part, because they must expect the
// slow worker's visitors. It reports whether a reserve has changed.
func (q *Queue) updateReserves() (changed bool) {
	known, slow := 0, 0
	for _, l := range q.workers {
		if q.isKnown(l) {
			known++
		}
		if q.isSlow(l) {
			slow++
		}
	}
	equal := q.total.size / max(1, known)
	q.unusedReserves = 0
	for _, l := range q.workers {
		if q.round-l.busiestAt > recentRounds {
			l.busiest = 0
		}
		need, before := 2*l.busiest+1, l.reserve
		switch {
		case !q.isKnown(l):
			l.reserve = 0
		case q.isSlow(l):
			l.reserve = min(need, equal/2)
		case slow > 0 && q.hasResponded(l, recentRounds):
			rest := q.total.size - slow*(equal/2)
			l.reserve = min(max(need, equal), rest/max(1, known-slow))
		default:
			l.reserve = min(need, equal)
		}
		q.unusedReserves += l.unusedReserve()
		changed = changed || l.reserve != before
	}
	return changed
}

// isKnown reports whether a worker competes for the total.
func (q *Queue) isKnown(l *limit) bool {
	return q.total.size > 0 && (l.now != Demand{} || (l.usedAt > 0 && q.round-l.usedAt <= idleRounds))
}

// removeWorker stops counting the requests of a worker, and passes on their slots.
func (q *Queue) removeWorker(worker string) {
	l := q.workers[worker]
	if l == nil {
		return
	}
	delete(q.workers, worker)
	l.removed = true
	q.unusedReserves -= l.unusedReserve()
	q.total.used -= l.active
	q.total.long -= l.long
	for age, n := range l.young {
		q.total.young[age] -= n
	}
	q.total.count(true, -l.now.Sessions)
	q.total.count(false, -l.now.Visitors)
	q.dispatch(nil, true, q.total.size-q.total.used, true)
}
