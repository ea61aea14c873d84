package hour

import (
	"math"
	"math/bits"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// Sessions is a HyperLogLog sketch that estimates the number of distinct sessions. The hash of a
// session ID selects one of 128 registers, which records the longest run of leading zeros among its
// hashes. The IDs cannot be recovered from the sketch.
//
// Each word holds 16 registers of 4 bits.
type Sessions [registers / 16]uint64

const registers = 128

// A sketch is a Sessions that is safe for concurrent use.
type sketch [len(Sessions{})]atomic.Uint64

// addSession records a session ID. It writes only if a register grows, which is rare, so CPUs
// seldom contend for the cache line.
func (s *sketch) addSession(id string) {
	hash := xxhash.Sum64String(id)
	word, shift := &s[hash%registers/16], hash%16*4
	row := uint64(min(bits.LeadingZeros64(hash)+1, 15))
	for {
		old := word.Load()
		if old>>shift&15 >= row || word.CompareAndSwap(old, old&^(15<<shift)|row<<shift) {
			return
		}
	}
}

func (s *sketch) clear() {
	for i := range s {
		s[i].Store(0)
	}
}

func (s *sketch) snapshot() (v Sessions) {
	for i := range s {
		v[i] = s[i].Load()
	}
	return v
}

// merge adds the sessions of o by taking the maximum of each register.
func (s *Sessions) merge(o Sessions) {
	for i, word := range o {
		if word == 0 {
			continue
		}
		joined := uint64(0)
		for register := uint64(15); register != 0; register <<= 4 {
			joined |= max(s[i]&register, word&register)
		}
		s[i] = joined
	}
}

// Count estimates the number of distinct sessions, with a standard error of about 9%. The estimate
// saturates at a few million.
func (s *Sessions) Count() int {
	sum, empty := 0.0, 0
	for _, word := range s {
		for range 16 {
			if word&15 == 0 {
				empty++
			}
			sum += 1 / float64(uint64(1)<<(word&15))
			word >>= 4
		}
	}
	n := 0.7153 * registers * registers / sum
	if n < 2.5*registers && empty > 0 { // linear counting is more accurate for small counts
		n = registers * math.Log(registers/float64(empty))
	}
	return int(math.Round(n))
}
