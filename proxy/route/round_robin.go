package route

import (
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// Weighted round-robin distributes the requests that have no session. Each round visits all workers
// in order of registration. A worker with load factor 100 receives a request in every round, and
// one with load factor 40 in 40 evenly spaced rounds out of 100. The algorithm keeps no request
// counts, so even a short burst is distributed by load factor, no worker has a deficit to make up,
// and a new load factor takes effect immediately.

// A rank packs the data that a selection reads from a node into one atomic word:
//
//	class 4 bits │ step 30 bits │ phase 30 bits
//
// The step is proportional to the load factor. The node has a turn in every round in which phase +
// round*step crosses a multiple of fullStep. Phases differ between nodes, so that nodes with equal
// load factors do not all have their turns in the same rounds.
type rank struct{ n atomic.Uint64 }

const (
	stepShift  = 30
	classShift = 60
	fullStep   = 1 << (stepShift - 1) // the step for load factor 100
)

// An availability is the class field of a rank. It determines whether a node can be selected; lower
// is better. An unreachable node also has the suspect bit, and is selected only as a last resort.
type availability uint64

const (
	classUp      availability = 0
	classStandby availability = 1
	classSuspect availability = 2
	classOut     availability = 4 // the worker is down, is new, or uses an unsupported protocol
	classRemoved availability = 8 // the worker has been removed
)

func (r *rank) class() availability { return availability(r.n.Load() >> classShift) }

// setWeighted stores the class, the step and the phase. The step is the load factor scaled by
// weight/maxWeight. The load factor of standby workers is ignored.
func (r *rank) setWeighted(c availability, load, weight, maxWeight int, phase uint64) {
	if c&classStandby != 0 {
		load = 100
	}
	step := uint64(min(max(load, 1), 100)) * uint64(min(weight, maxWeight)) * fullStep / uint64(100*maxWeight)
	r.n.Store(uint64(c)<<classShift | step<<stepShift | phase%fullStep)
}

func (r *rank) step() uint64 { return r.n.Load() >> stepShift & (2*fullStep - 1) }

// position returns the node's step and the value past, which is (phase + round*step) modulo
// fullStep. The node has a turn in the given round if past < step.
func (r *rank) position(round uint64) (step, past uint64) {
	n := r.n.Load()
	step = n >> stepShift & (2*fullStep - 1)
	return step, (round*step + n%fullStep) % fullStep
}

// roundsUntilTurn returns the number of rounds from the given round until the node's next turn, or
// 0 if the node has a turn in that round.
func (r *rank) roundsUntilTurn(round uint64) uint64 {
	step, past := r.position(round)
	if past < step {
		return 0
	}
	return (fullStep - past + step - 1) / step
}

// A cursor is the round-robin position within a set of workers: the current round, and the number
// of the first node that this round has not yet visited. Each value has 32 bits, so that both fit
// into one atomic word.
type cursor uint64

// cursorAfter returns the cursor after c has received a request in the given round.
func cursorAfter(round uint64, c *candidate) cursor {
	return cursor(round<<32 | uint64(uint32(c.key>>keyShift+1)))
}

func (h cursor) round() uint64 { return uint64(h >> 32) }

// firstKey returns the lowest candidate key that the current round has not yet visited.
func (h cursor) firstKey() int64 { return int64(uint32(h)) << keyShift }

// A cursorUpdate advances a cursor after a selection. Two concurrent selections can choose the same
// worker, in which case the cursor advances only once.
type cursorUpdate struct {
	key  uint64 // see selection.cursorKey; 0 if round-robin was not used
	next cursor
}

func (u *cursorUpdate) commit(t *Table) {
	if u.key != 0 {
		t.roundRobin.cursors.store(u.key, u.next)
	}
}

// returnTurn moves the cursor back to the worker of d, unless another request has taken a turn since.
func (d *Decision) returnTurn() {
	u := d.cursorUpdate
	if u.key != 0 && d.table.roundRobin.cursors.load(u.key) == u.next {
		d.table.roundRobin.cursors.store(u.key, u.next-1)
	}
}

// A cursorCache is a set-associative cache of cursors, which needs neither locks nor allocations. It
// compares whole keys, because two sets of workers with one cursor would keep sending each other back to
// their first worker. An eviction or a race only restarts a round.
type cursorCache [512]struct {
	added atomic.Uint64 // selects the oldest slot
	slots [8]struct{ key, cursor atomic.Uint64 }
}

// load returns the cursor for a key, or the start of the first round.
func (c *cursorCache) load(key uint64) cursor {
	slots := &c[key%uint64(len(c))].slots
	for i := range slots {
		if slots[i].key.Load() == key {
			return cursor(slots[i].cursor.Load())
		}
	}
	return 0
}

func (c *cursorCache) store(key uint64, h cursor) {
	bucket := &c[key%uint64(len(c))]
	for i := range bucket.slots {
		if bucket.slots[i].key.Load() == key {
			bucket.slots[i].cursor.Store(uint64(h))
			return
		}
	}
	oldest := &bucket.slots[(bucket.added.Add(1)-1)%uint64(len(bucket.slots))]
	oldest.key.Store(key)
	oldest.cursor.Store(uint64(h))
}

// roundRobinState is the round-robin state that all versions of a table share.
type roundRobinState struct {
	cursors cursorCache

	rampsEnd atomic.Int64 // Unix ms at which the last slow start ends; 0 once that time has passed

	mu   sync.Mutex
	free []rank // ranks that are preallocated for future nodes
}

// allocRank allocates the rank of a new node. The ranks of consecutively registered nodes are
// adjacent, eight per cache line.
func (s *roundRobinState) allocRank() *rank {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.free) == 0 {
		s.free = make([]rank, 64)
	}
	at := &s.free[0]
	s.free = s.free[1:]
	return at
}

// loadCursor returns the cursor for the workers of this selection, and remembers it in
// e.cursorUpdate.
func (e *selection) loadCursor() cursor {
	e.cursorUpdate.key = e.cursorKey()
	return e.table.roundRobin.cursors.load(e.cursorUpdate.key)
}

// cursorKey identifies the set of workers of this selection. Applications and sites on the same workers
// share a cursor, so that many quiet ones do not all start with the first worker. Each version and each
// zone has its own, and so have the requests that are diverted from outliers or entrances.
func (e *selection) cursorKey() uint64 {
	key := 1 + uint64(e.version)
	for i := range e.hostGroups {
		if p := &e.hostGroups[i]; e.filter.admits(p) {
			key += p.setHash
		}
	}
	if e.zone.kind != preferNoZone {
		key += xxhash.Sum64String(e.zone.name)
	}
	if e.skipOutliers {
		key = mix(key, 1)
	}
	if e.neighbors.hasDiverted {
		key = mix(key, 2+uint64(e.neighbors.version))
	}
	return key
}

// roundsUntilTurn returns the number of rounds from the cursor until the next turn of c.
func (h cursor) roundsUntilTurn(c *candidate) uint64 {
	if c.key < h.firstKey() {
		return 1 + c.node.rank.roundsUntilTurn(h.round()+1)
	}
	return c.node.rank.roundsUntilTurn(h.round())
}

// nextInRound returns the next available worker that has a turn within one full round from the
// cursor, or nil in the rare case that there is none. It considers only enabled contexts in the
// preferred zone.
func (e *selection) nextInRound() (best *candidate) {
	h := e.loadCursor()
	if len(e.hostGroups) == 1 {
		return e.nextInHostGroup(&e.hostGroups[0], h)
	}
	first := h.firstKey()
	late := uint64(1) // 0 if the turn of best is in the cursor's round, and 1 if it is in the next
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		if !e.filter.admits(p) {
			continue
		}
		for j, r := range p.ranks {
			c := &p.enabled[j]
			passed := uint64(0)
			if c.key < first {
				passed = 1
			}
			if passed > late {
				continue // best has its turn in an earlier round
			}
			if passed == late && best != nil && c.key > best.key {
				continue // best comes earlier in the same round
			}
			step, past := r.position(h.round() + passed)
			hasTurn := past < step
			if hasTurn && r.class() == classUp && !e.zone.excludes(c.node) {
				best = c
				late = passed
			}
		}
	}
	if best != nil {
		e.cursorUpdate.next = cursorAfter(h.round()+late, best)
	}
	return best
}

// nextInHostGroup implements nextInRound for a single host group, whose candidates can be visited
// in order.
func (e *selection) nextInHostGroup(p *hostGroup, h cursor) *candidate {
	round, at := h.round(), p.indexAtCursor(h)
	for range p.ranks {
		if at == len(p.ranks) {
			round, at = round+1, 0
		}
		r := p.ranks[at]
		if step, past := r.position(round); past < step && r.class() == classUp && !e.zone.excludes(p.enabled[at].node) {
			e.cursorUpdate.next = cursorAfter(round, &p.enabled[at])
			return &p.enabled[at]
		}
		at++
	}
	return nil
}
