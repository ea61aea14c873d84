package route

import (
	"sync"
	"sync/atomic"
)

// Requests without a session are spread in rounds. Each round goes past all workers, in order of
// registration. One with load 100 takes a request in every round, one with load 40 in 40 of 100
// rounds, at even distances. So the requests of any short time are spread by the loads, whatever was
// before: no worker has something to catch up on. A new load counts at once.

// rank is what an election reads of a node: its class, how often it takes part, and its phase.
//
//	class 4 bits │ step 30 bits │ phase 30 bits
//
// The node takes a request in each round in which the sum of its phase and of one step for each round
// passes a multiple of full. Phases differ, so that nodes with equal loads do not all take part in the
// same rounds.
type rank struct{ n atomic.Uint64 }

const (
	stepShift  = 30
	classShift = 60
	full       = 1 << (stepShift - 1) // the step of load 100
)

// class is the upper part of a rank and says whether a node can be chosen. Lower is better. A node
// that cannot be reached has one more bit: an election takes it only if there is nothing better.
type class uint64

const (
	up      class = 0
	standby class = 1
	suspect class = 2
	out     class = 4 // down, new, or of a protocol that this version does not speak
	gone    class = 8 // removed
)

func (r *rank) class() class { return class(r.n.Load() >> classShift) }

// set notes the class and the load. Standby workers take equal shares.
func (r *rank) set(c class, load int, phase uint64) {
	if c&standby != 0 {
		load = 100
	}
	step := uint64(min(max(load, 1), 100)) * full / 100
	r.n.Store(uint64(c)<<classShift | step<<stepShift | phase%full)
}

// at returns the step, and how far the sum is past the last multiple of full in a round. If that is
// less than a step, the node has its turn.
func (r *rank) at(round uint64) (step, past uint64) {
	n := r.n.Load()
	step = n >> stepShift & (2*full - 1)
	return step, (round*step + n%full) % full
}

// wait returns how many rounds come before the node's turn.
func (r *rank) wait(round uint64) uint64 {
	step, past := r.at(round)
	if past < step {
		return 0
	}
	return (full - past + step - 1) / step
}

// hand says where the rounds are among some workers: the round, and the number of the first node
// that can still take a request in it. Both have 32 bits, so that both can change at once.
type hand uint64

// after is the hand when a candidate has taken a request.
func after(round uint64, c *candidate) hand {
	return hand(round<<32 | uint64(uint32(c.key>>keyShift+1)))
}

func (h hand) round() uint64 { return uint64(h >> 32) }

// first is the lowest key that the round has not passed.
func (h hand) first() int64 { return int64(uint32(h)) << keyShift }

// turn moves the hand on after an election. Two requests that decide at the same moment go to the
// same worker, and move it once.
type turn struct {
	hand *atomic.Uint64 // nil: there was no election
	next hand
}

func (t *turn) take() {
	if t.hand != nil {
		t.hand.Store(uint64(t.next))
	}
}

// shared is what all versions of a table have in common.
type shared struct {
	// Elections among the same nodes share a hand, whatever the context. Elections among others do not
	// change it, except for a few with an equal hash.
	hands [1024]atomic.Uint64

	mu   sync.Mutex
	free []rank // for nodes that will come
}

// hand returns the hand of a set of nodes. set is the exclusive or of their hashes.
func (s *shared) hand(set uint64) *atomic.Uint64 {
	return &s.hands[set>>54] // the upper 10 bits
}

// rank returns the memory for a new node's rank. Ranks of nodes that registered one after the
// other are neighbours, eight in a cache line.
func (s *shared) rank() *rank {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.free) == 0 {
		s.free = make([]rank, 64)
	}
	at := &s.free[0]
	s.free = s.free[1:]
	return at
}

// Recalculate does nothing. Elections do not count by intervals any more.
func (t *Table) Recalculate() {}
