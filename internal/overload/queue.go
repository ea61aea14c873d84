// Package overload limits the number of concurrent requests, and queues the excess.
//
// A Queue has a total limit and, optionally, a limit for each worker. A request with a session waits for
// a slot on its own worker, and then for one of the total. Any other request, a visitor, waits for the
// whole Queue. It is offered a slot when one becomes free, and only then selects a worker. Each worker's
// connection pool has a Queue, and so has each application with concurrency settings (applications.go).
// The replicas divide an application's limits among themselves (shares.go), and no worker can take all of
// a replica's share (reserve.go). After a restart in place, the replica's processes have one share
// together (old_processes.go).
//
// No method of a Queue blocks, and the time to acquire or release a slot does not depend on the length of the queue.
package overload

import (
	"cmp"
	"math"
	"sync"
)

// visitorTurn is how often a slot goes to a visitor although sessions are waiting: once in that many.
const visitorTurn = 10

// A Queue holds slots and the requests that wait for them. The zero value has no limits.
type Queue struct {
	mu      sync.Mutex
	total   limit
	workers map[string]*limit // nil unless the Queue belongs to an application
	initial int               // the size of a new limit in workers
	bounded bool              // at most capacity requests can wait
	// visitors holds the waiting visitors. Those in passed are older, and have been offered a slot on a
	// worker that they cannot use.
	visitors, passed list
	capacity, length int
	streak           int  // the slots that waiting sessions have received since a visitor last had its turn
	blocked          bool // a visitor has found no slot in this round of shares.go

	round          int      // the number of the current round of shares.go
	unusedReserves int      // the sum over the workers
	holding        []*limit // the workers that may have sessions in heldBack
}

// A limit is a number of slots.
type limit struct {
	size, used int // a size of 0 means no limit
	sessions   list
	now, peak  Demand // the requests that hold or await a slot, and their maximum in this round of shares.go
	ages
	share
	part // unused in Queue.total
}

// isRemoved reports whether l, which can be nil, belongs to a worker that has been removed.
func (l *limit) isRemoved() bool { return l != nil && l.removed }

func (l *limit) isFree() bool { return l == nil || l.size == 0 || l.used < l.size }

// count adds n to the demand for l, which can be nil.
func (l *limit) count(session bool, n int) {
	switch {
	case l == nil:
	case session:
		l.now.Sessions += n
		l.peak.Sessions = max(l.peak.Sessions, l.now.Sessions)
	default:
		l.now.Visitors += n
		l.peak.Visitors = max(l.peak.Visitors, l.now.Visitors)
	}
}

// A Ticket is a request's place in a Queue, or its slots. It belongs to one goroutine at a time, and can
// be used again after Release.
type Ticket struct {
	// Wake is called when a waiting request should call Acquire again. It must not block or use the Queue.
	Wake func()

	queue *Queue // used only by the owner; its lock guards the other fields
	place
}

type place struct {
	worker              *limit // the limit in Queue.workers of which it holds or awaits a slot, or nil
	hasWorker, hasTotal bool
	session             bool
	counted             bool // it is part of the demand
	displaced           bool
	since               uint16 // the round in which it took its slot of the total, or else began to wait
	list                *list  // nil unless it is waiting
	previous, next      *Ticket
}

// An Outcome is the result of Acquire.
type Outcome uint8

// The outcomes.
const (
	Admitted Outcome = iota // the ticket holds its slots until Release
	Queued                  // call Acquire again after Wake, or give up with Release
	Refused                 // the ticket holds nothing
)

// Acquire takes the slots for a request to a worker, or else queues the request if wait is true. A
// ticket that is already waiting keeps its place. One that has slots exchanges them.
func (q *Queue) Acquire(t *Ticket, worker string, session, wait bool) Outcome {
	if t.queue != q {
		t.Release()
	}
	q.mu.Lock()
	outcome := Admitted
	if l := q.limitOf(worker); t.queue == nil && l.isFree() && !q.isScarce() {
		q.attach(t, l, session)
		q.takeWorker(t)
		q.takeTotal(t)
	} else {
		outcome = q.reacquire(t, l, session, wait)
	}
	q.mu.Unlock()
	if t.queue = q; outcome == Refused {
		t.queue = nil
	}
	return outcome
}

// reacquire implements Acquire for a ticket that is not new, or that finds no free slot.
func (q *Queue) reacquire(t *Ticket, l *limit, session, wait bool) Outcome {
	old, fits, wasScarce := t.place, q.fits(t, l), q.isScarce()
	isInSameQueue := old.list != nil && old.session == session && (!session || old.worker == l)
	switch {
	case fits && old.hasTotal && old.worker == l:
		return Admitted
	case !fits && wait && isInSameQueue:
		return Queued
	}
	q.detach(t)
	outcome := Queued
	switch {
	case fits:
		q.attach(t, l, session)
		q.takeWorker(t)
		q.takeTotal(t)
		outcome = Admitted
	case !wait || old.displaced:
		outcome = Refused
	case !old.counted && !q.makeRoom(l, session):
		if session && l != nil {
			l.peak.Sessions++ // Application.Record adds it to the total demand
		}
		outcome = Refused
	case session:
		q.attach(t, l, true)
		q.queueSession(t)
		q.dispatch(nil, false, 0, false) // sets it aside if the free slots are reserved
	default:
		q.attach(t, nil, false)
		q.blocked = true
		if old.hasTotal {
			q.enqueue(&q.passed, t)
		} else {
			q.enqueue(&q.visitors, t)
		}
	}
	if old.hasWorker || old.hasTotal {
		keptTotal := old.hasTotal && outcome == Admitted
		q.dispatch(old.worker, wasScarce && !keptTotal, 1, outcome != Queued || session)
	}
	return outcome
}

func (q *Queue) fits(t *Ticket, l *limit) bool {
	ownsWorker := t.hasWorker && t.worker == l
	if !ownsWorker && !l.isFree() {
		return false
	}
	free := q.total.size - q.total.used
	if t.hasTotal && !t.worker.isRemoved() {
		if t.worker == l {
			return true
		}
		free = max(0, free) + 1
	}
	return q.mayTake(l, free)
}

// HasRoom reports whether Acquire would admit a request to the worker now.
func (q *Queue) HasRoom(t *Ticket, worker string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.queue != q {
		t = &noTicket
	}
	return q.fits(t, q.workers[worker])
}

var noTicket Ticket

// Release gives up the ticket's slots or its place, if it has any.
func (t *Ticket) Release() {
	if t.queue != nil {
		t.release()
	}
}

func (t *Ticket) release() {
	q := t.queue
	t.queue = nil
	q.mu.Lock()
	l, held, wasScarce := t.worker, t.hasWorker || t.hasTotal, q.isScarce()
	if l != nil && t.hasTotal {
		q.noteCompletion(t)
	}
	q.detach(t)
	if q.length > 0 && held {
		q.dispatch(l, wasScarce, 1, true)
	}
	q.mu.Unlock()
}

// IsWaiting reports whether the ticket has a place in a queue, and no slot has been offered to it.
func (t *Ticket) IsWaiting() bool {
	if t.queue == nil {
		return false
	}
	t.queue.mu.Lock()
	defer t.queue.mu.Unlock()
	return t.list != nil
}

// SetLimit changes the total limit. 0 means no limit.
func (q *Queue) SetLimit(size int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.resize(&q.total, size)
}

// Len returns the number of waiting requests.
func (q *Queue) Len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.length
}

// The remaining methods require q.mu.

func (q *Queue) limitOf(worker string) *limit {
	if q.workers == nil {
		return nil
	}
	l := q.workers[worker]
	if l == nil {
		l = &limit{size: q.initial, claim: q.initial}
		q.workers[worker] = l
	}
	return l
}

// resize changes the size of a limit, and passes on the slots that this adds.
func (q *Queue) resize(l *limit, size int) {
	added := size - l.used
	if size == 0 {
		added = math.MaxInt
	}
	if l != &q.total {
		wasFull := !l.isFree()
		l.size = size
		if wasFull {
			q.dispatch(l, false, added, true)
		}
		return
	}
	wasScarce, resized := q.isScarce(), size != l.size
	l.size = size
	reservesChanged := q.updateReserves()
	if !resized && !reservesChanged {
		added = 0 // the visitors have already been offered these slots
	}
	if wasScarce {
		q.dispatch(nil, true, added, true)
	}
}

func (q *Queue) attach(t *Ticket, l *limit, session bool) {
	t.worker, t.session, t.counted, t.since = l, session, true, uint16(q.round)
	l.count(session, 1)
	q.total.count(session, 1)
}

func (q *Queue) takeWorker(t *Ticket) {
	if t.worker != nil {
		t.hasWorker = true
		t.worker.used++
	}
}

func (q *Queue) takeTotal(t *Ticket) {
	t.hasTotal, t.since = true, uint16(q.round)
	q.countSlot(t, 1)
}

// countSlot adds n to the counts that include t's slot of the total.
func (q *Queue) countSlot(t *Ticket, n int) {
	age := q.ageOf(t)
	q.total.used += n
	q.total.ages.add(age, n)
	if t.worker != nil {
		t.worker.ages.add(age, n)
		q.addActive(t.worker, n)
	}
}

// ageOf returns the number of rounds for which t has held its slot, or waited. It wraps around after
// some hours. The counts in ages are then off by one for a second.
func (q *Queue) ageOf(t *Ticket) uint16 { return uint16(q.round) - t.since }

// detach takes everything from t, without passing its slots on.
func (q *Queue) detach(t *Ticket) {
	if t.list != nil {
		q.dequeue(t)
	}
	if t.hasWorker {
		t.worker.used--
	}
	if t.hasTotal && !t.worker.isRemoved() {
		q.countSlot(t, -1)
	}
	if t.counted && !t.worker.isRemoved() {
		t.worker.count(t.session, -1)
		q.total.count(t.session, -1)
	}
	t.place = place{}
}

// makeRoom reports whether another request for the worker l can wait. A session displaces the newest
// visitor. Any request displaces a session that is held back, unless its own worker is slow too.
func (q *Queue) makeRoom(l *limit, session bool) bool {
	if !q.bounded || q.length < q.capacity {
		return true
	}
	var newest *Ticket
	if session {
		newest = cmp.Or(q.visitors.last, q.passed.last)
	}
	if newest == nil && l != nil && !q.isSlow(l) {
		newest = q.newestHeldBack()
	}
	if newest == nil {
		return false
	}
	worker := newest.worker
	q.detach(newest)
	newest.displaced = true
	newest.Wake()
	if worker != nil && worker.sessions.first != nil { // the next session gets its slot on the worker
		next := worker.sessions.first
		q.dequeue(next)
		q.queueSession(next)
	}
	return true
}

func (q *Queue) queueSession(t *Ticket) {
	if !t.worker.isFree() {
		q.enqueue(&t.worker.sessions, t)
		return
	}
	q.takeWorker(t)
	q.enqueue(&q.total.sessions, t)
}

// dispatch passes on the free slots of the total and of l, which can be nil. wasScarce means that the total
// was scarce before. At most the given number of visitors are offered one. After a visitor has declined an
// offer, toPassed is false, so that each visitor declines only once in a row.
func (q *Queue) dispatch(l *limit, wasScarce bool, offers int, toPassed bool) {
	for {
		workerFree, totalFree := l != nil && l.isFree(), q.total.isFree()
		visitor, session := q.visitors.first, q.nextSession()
		if toPassed && q.passed.first != nil {
			visitor = q.passed.first
		}
		if workerFree && session == nil {
			session = l.sessions.first
		}
		hasRoom := totalFree && (workerFree || wasScarce)
		isVisitorsTurn := session == nil || q.streak >= visitorTurn-1
		switch {
		case visitor != nil && offers > 0 && hasRoom && isVisitorsTurn:
			q.dequeue(visitor)
			if workerFree && l.size > 0 && !l.removed && q.mayTake(l, q.total.size-q.total.used) {
				visitor.worker = l
				l.count(false, 1)
				q.takeWorker(visitor)
			}
			q.takeTotal(visitor)
			q.streak, offers = 0, offers-1
			visitor.Wake()
		case session == nil:
			return
		case l != nil && session.list == &l.sessions:
			q.dequeue(session)
			q.queueSession(session)
		default:
			q.dequeue(session)
			q.takeTotal(session)
			q.streak = min(q.streak+1, visitorTurn)
			session.Wake()
		}
	}
}

// A list is a doubly linked list of waiting tickets.
type list struct{ first, last *Ticket }

func (q *Queue) enqueue(in *list, t *Ticket) {
	q.length++
	t.list, t.previous = in, in.last
	if in.last == nil {
		in.first = t
	} else {
		in.last.next = t
	}
	in.last = t
}

func (q *Queue) dequeue(t *Ticket) {
	q.length--
	if t.previous == nil {
		t.list.first = t.next
	} else {
		t.previous.next = t.next
	}
	if t.next == nil {
		t.list.last = t.previous
	} else {
		t.next.previous = t.previous
	}
	t.list, t.previous, t.next = nil, nil, nil
}
