// Package history answers questions about the past of a cluster: what was applied, what the
// state was at a moment, what changed between two moments, when a condition became true, and
// where a request would have gone.
//
// Every answer is a function of the archive, of one state or of two states. So the commands
// that read files and the replica that answers over HTTP give the same answers. Nothing here
// writes to the archive.
package history

import (
	"math"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// StateAt returns the state at a moment, and the last entry applied to it.
func StateAt(a *archive.Reader, m Moment) (*fsm.State, archive.Record, error) {
	index, err := m.LastIn(a)
	if err != nil {
		return nil, archive.Record{}, err
	}
	return a.StateAt(index)
}

// TimeOf prints the time of a state: that of its last entry, by the leader's clock.
func TimeOf(s *fsm.State) string {
	if s.Time() == 0 {
		return "before the first entry"
	}
	return time.UnixMilli(s.Time()).UTC().Format("2006-01-02T15:04:05Z")
}

// LastIndex is the index of the newest entry in the archive.
func LastIndex(r *archive.Reader) (last uint64) {
	for _, c := range r.Info() {
		last = max(last, c.Last)
	}
	return last
}

// FirstIndex is the index of the oldest entry in the archive.
func FirstIndex(r *archive.Reader) uint64 {
	first := uint64(math.MaxUint64)
	for _, c := range r.Info() {
		first = min(first, c.First)
	}
	return first
}
