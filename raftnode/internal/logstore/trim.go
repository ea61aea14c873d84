package logstore

import (
	"errors"

	"github.com/hashicorp/raft"
)

// ordinarySize is an entry size in bytes that suffices for a few messages from workers.
const ordinarySize = 512

// Excess returns the bytes by which l is larger than an ordinary entry. A limit on the number of entries
// and a limit on their excess together limit the size of a log.
func Excess(l *raft.Log) int64 { return int64(max(0, len(l.Data)-ordinarySize)) }

// Trim deletes the oldest entries until the Excess of the others is within the limit. It keeps the
// entries from keepFrom onwards, and those that are needed if the newest snapshot becomes corrupt.
func (s *Store) Trim(limit int64, keepFrom uint64) error {
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) < 2 {
		return err
	}
	fitting, err := s.oldestWithin(limit)
	if err != nil {
		return err
	}
	return s.withWriteLock(func() (truncation, error) {
		e := s.getExtent()
		first := min(fitting, keepFrom, snapshots[1].Index, e.last)
		if first <= e.first {
			return truncation{}, nil
		}
		return truncation{}, s.truncateHead(first - 1)
	})
}

// oldestWithin returns the start of the longest suffix of the log whose Excess is within the limit, or
// 0 for the whole log.
func (s *Store) oldestWithin(limit int64) (uint64, error) {
	for index := s.getExtent().last; index > 0; index-- {
		var l raft.Log
		err := s.readEntry(index, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			break
		}
		if err != nil {
			return 0, err
		}
		limit -= Excess(&l)
		if limit < 0 {
			return index + 1, nil
		}
	}
	return 0, nil
}
