// Package sessioncount counts the distinct sessions in a sliding time window, in bounded memory.
// Counts are exact up to about 450 sessions. Above that, the standard error is at most about 6%.
//
// The level of a session is the number of trailing zero bits in the hash of its ID, so one session
// in 2^n has level n or higher. A Tracker keeps the most recent sessions of each level. A count uses
// the levels that have lost no session of the window, and scales the result. It therefore becomes
// exact again as a worker drains.
package sessioncount

import (
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	perLevel = 256 // sessions kept per level
	maxLevel = 20
)

// A Tracker records when sessions were last seen, on a caller-defined clock whose values are
// positive. It stores no session IDs. The zero value is ready for use, and is safe for concurrent
// use.
type Tracker struct {
	levels [maxLevel + 1]level
}

type level struct {
	mu      sync.Mutex
	hashes  []uint32
	seen    []time.Duration // when each of the hashes was last seen
	evicted time.Duration   // the latest time at which an evicted session was seen; 0 if there is none
}

func levelOf(hash uint32) int { return min(bits.TrailingZeros32(hash), maxLevel) }

// Add records that a session was seen. It allocates only while a level grows to its fixed size.
func (t *Tracker) Add(id string, at time.Duration) {
	hash := uint32(xxhash.Sum64String(id))
	l := &t.levels[levelOf(hash)]
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.hashes, hash); i >= 0 {
		l.seen[i] = max(l.seen[i], at)
	} else if len(l.hashes) < perLevel {
		l.hashes, l.seen = append(l.hashes, hash), append(l.seen, at)
	} else {
		i = slices.Index(l.seen, slices.Min(l.seen))
		l.evicted = max(l.evicted, l.seen[i])
		l.hashes[i], l.seen[i] = hash, at
	}
}

// Since returns a sample of the sessions that were seen after the given time.
func (t *Tracker) Since(since time.Duration) (s Sample) {
	for n := maxLevel; n >= 0 && s.Level == 0; n-- {
		l := &t.levels[n]
		l.mu.Lock()
		if l.evicted > max(since, 0) {
			s.Level = n + 1
		} else {
			for i, at := range l.seen {
				if at > since {
					s.Hashes = append(s.Hashes, l.hashes[i])
				}
			}
		}
		l.mu.Unlock()
	}
	return s
}

// A Sample holds the hashes of all sessions of a set whose level is at least Level. If Level is 0,
// it is the complete set.
type Sample struct {
	Level  int      `json:"level,omitempty"`
	Hashes []uint32 `json:"hashes,omitempty"`
}

// Count returns the number of sessions in the set, which is an estimate unless Level is 0.
func (s Sample) Count() int { return len(s.Hashes) << max(s.Level, 0) }

// Union returns a sample of the sessions that are in either set.
func (s Sample) Union(o Sample) Sample {
	hashes := slices.Concat(s.Hashes, o.Hashes)
	slices.Sort(hashes)
	return Sample{Hashes: slices.Compact(hashes)}.atLevel(max(s.Level, o.Level))
}

// Limit returns a sample of the same set with at most n hashes.
func (s Sample) Limit(n int) Sample {
	for len(s.Hashes) > n {
		s = s.atLevel(s.Level + 1)
	}
	return s
}

func (s Sample) atLevel(n int) Sample {
	return Sample{n, slices.DeleteFunc(slices.Clone(s.Hashes), func(h uint32) bool { return levelOf(h) < n })}
}
