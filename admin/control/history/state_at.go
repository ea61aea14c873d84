// Package history queries the past of a cluster: which entries were applied, the state at a point
// in time, the differences between two states, when a condition became true, and how a request
// would have been routed.
//
// Every result depends only on the archive, the observations or the given states, so the commands that read
// archive files and the admin API return the same results. The package never writes to the archive.
package history

import (
	"math"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// StateAt returns the state at m and the last entry applied to it.
func StateAt(a *archive.Reader, m Moment) (*fsm.State, archive.Record, error) {
	index, err := m.LastIn(a)
	if err != nil {
		return nil, archive.Record{}, err
	}
	return a.StateAt(index)
}

// TimeOf formats the time of a state, which is the leader's timestamp on its last entry.
func TimeOf(s *fsm.State) string {
	if s.Time() == 0 {
		return "before the first entry"
	}
	return time.UnixMilli(s.Time()).UTC().Format("2006-01-02T15:04:05Z")
}

// LastIndex returns the index of the newest entry in the archive.
func LastIndex(r *archive.Reader) (last uint64) {
	for _, c := range r.Info() {
		last = max(last, c.Last)
	}
	return last
}

// FirstIndex returns the index of the oldest entry in the archive.
func FirstIndex(r *archive.Reader) uint64 {
	first := uint64(math.MaxUint64)
	for _, c := range r.Info() {
		first = min(first, c.First)
	}
	return first
}
