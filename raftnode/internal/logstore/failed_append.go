package logstore

import (
	"math"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A failedAppend is an append that returned an error.
type failedAppend struct {
	err  error
	from uint64 // the index of its first entry
	// isSuperseded is set once a snapshot with that entry has been stored. The leader then does not
	// repeat the append.
	isSuperseded atomic.Bool
}

// deleteFailedAppend deletes any entries that bbolt has kept from a failed append. They follow the end
// of the log. If a snapshot has emptied the log since, they are all that the file contains, and can
// precede the next entry.
func (s *Store) deleteFailedAppend() error {
	if s.unwritten.Load() == nil {
		return nil
	}
	return s.log.DeleteRange(s.getExtent().last+1, math.MaxUint64)
}

// supersedeFailedAppend notes that a snapshot up to index has been stored.
func (s *Store) supersedeFailedAppend(index uint64) {
	if failed := s.unwritten.Load(); failed != nil && index >= failed.from {
		failed.isSuperseded.Store(true)
	}
}

// observedSnapshots calls onStored with the last index of each snapshot that has been stored.
type observedSnapshots struct {
	raft.SnapshotStore
	onStored func(index uint64)
}

// Create implements raft.SnapshotStore.
func (s observedSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(v, index, term, c, at, t)
	if err != nil {
		return nil, err
	}
	return &observedSink{SnapshotSink: sink, onStored: func() { s.onStored(index) }}, nil
}

type observedSink struct {
	raft.SnapshotSink
	onStored func()
}

// Close implements io.Closer.
func (k *observedSink) Close() error {
	if err := k.SnapshotSink.Close(); err != nil {
		return err
	}
	k.onStored()
	return nil
}
