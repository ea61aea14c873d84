// Package logstore stores Raft's log and snapshots on disk. All data is checksummed. Corruption is
// detected when the store is opened or read, and is never repaired locally; the replica recovers
// the data from its peers.
package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/syncutil"
)

// Store implements Raft's log store and stable store (term and vote), and provides the snapshot
// store. It is the outermost layer, so that no cached entry can contradict it:
//
//	Raft ─► Store ─► raft.LogCache ─► raft-boltdb (fsync on every write)
//
// It differs from a plain store in order to work around hashicorp/raft#697. After installing a
// snapshot from the leader, Raft requests deletion of the whole log, but keeps using its cached
// last index and term until the next append. The Store handles that request in one of two ways:
//
//   - If the log matches the snapshot at the snapshot's index, the Store keeps the entries after
//     the snapshot. The follower may already have acknowledged them, so the leader may have counted
//     them towards a commit (Raft paper, figure 13, rule 6).
//   - Otherwise the Store deletes all entries. Until the next append, GetLog returns the snapshot's
//     term for the snapshot's index, and term 0 for the later indexes up to the cached last index.
//     With ErrLogNotFound instead, Raft would reject every AppendEntries request and install the
//     same snapshot indefinitely.
//
// The entries that GetLog returns without having them are placeholders. See placeholder.go for the
// invariants that keep them out of the state machine and out of the logs of other replicas.
//
// See docs/decisions/0002-log-store.md.
type Store struct {
	bolt       Disk
	log        *raft.LogCache // cache of recent entries in front of the bolt store
	Snapshots  raft.SnapshotStore
	wrote      func(time.Duration)
	fatal      func(error)
	onCut      func(from, command uint64)
	onReplaced func(from uint64)
	writing    atomic.Pointer[time.Time]    // start time of the write in progress
	failing    atomic.Pointer[writeFailure] // set while Set is retrying
	unwritten  atomic.Pointer[failedAppend] // the last append; nil if it succeeded

	damaged atomic.Pointer[error] // set once a corrupt entry has been read

	writeMu syncutil.Mutex // serializes writes from Raft's main loop and snapshot goroutine
	// stale is the last index that Raft still has cached after the end of the log was truncated.
	// The next successful append resets it to 0. It is guarded by writeMu.
	stale uint64
	file  logFile // guarded by writeMu

	voteTerm atomic.Uint64 // deferred term of the vote being stored, or 0; see SetUint64

	mu     sync.RWMutex // guards extent; never held during a write
	extent extent
}

// An extent describes the range of entries in the log.
type extent struct {
	first, last uint64   // both 0 if the log is empty
	base        position // the entry just before the log's first entry, if known
	cachedLast  uint64   // the last index that Raft still has cached after the log was emptied
	// cachedTerm is the term that Raft has cached for cachedLast. It is set if a snapshot replaced the
	// log, because that snapshot or a later one can end at the same index with a different term.
	cachedTerm uint64
}

func (e extent) isEmpty() bool { return e.last == 0 }

// A position identifies a log entry.
type position struct{ index, term uint64 }

// contradictsSnapshot reports whether the log starts at or before the snapshot's index and either
// ends before that index or has a different term there.
func (s *Store) contradictsSnapshot(snapshot position) (bool, error) {
	e := s.getExtent()
	if e.isEmpty() || e.first > snapshot.index {
		return false, nil
	}
	if e.last < snapshot.index {
		return true, nil
	}
	term, err := s.termAt(snapshot.index)
	return term != snapshot.term, err
}

// OnCut registers f to be called after the end of the log has been truncated. f receives the first
// deleted index and the index of the last remaining command (0 if there is none). OnCut must be
// called before Raft starts, and f must not call the Store.
func (s *Store) OnCut(f func(from, command uint64)) { s.onCut = f }

// OnReplaced registers f to be called after entries were deleted because they conflict with the
// leader's log. f receives the first conflicting index. The restrictions of OnCut apply.
func (s *Store) OnReplaced(f func(from uint64)) { s.onReplaced = f }

// Writing reports whether a write is in progress, and when it started. A write that is being
// retried counts from its first attempt.
func (s *Store) Writing() (since time.Time, ok bool) {
	if f := s.failing.Load(); f != nil {
		return f.since, true
	}
	if t := s.writing.Load(); t != nil {
		return *t, true
	}
	return time.Time{}, false
}

// Failing reports whether the write in progress is being retried after an error.
func (s *Store) Failing() bool { return s.failing.Load() != nil }

// Close waits for any write in progress and closes the store.
func (s *Store) Close() error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	err := s.bolt.Close()
	if s.file.mark.f == nil {
		return err
	}
	if err == nil {
		err = s.sealMark()
	}
	err = errors.Join(err, s.file.mark.f.Close())
	s.file.mark.f = nil
	return err
}

// sealMark records the size and checksum of the closed log.db. If they match at the next start, the
// file needs no further check.
func (s *Store) sealMark() (err error) {
	k := mark{last: s.file.least, size: suspectSize}
	if s.Damaged() == nil {
		k.size, k.sum, err = checksumFile(s.file.path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the directory has been deleted
		}
		if err != nil {
			return err
		}
	}
	return s.file.mark.writeAndSync(k)
}

// IsMonotonic implements raft.MonotonicLogStore. Returning true makes Raft delete the old log after
// it installs a snapshot. Otherwise uncommitted entries would remain below the snapshot's index,
// and this replica would replicate them if it became the leader.
func (s *Store) IsMonotonic() bool { return true }

// Range returns the first and the last index, both 0 when the log is empty.
func (s *Store) Range() (first, last uint64) {
	e := s.getExtent()
	return e.first, e.last
}

// FirstIndex returns the first index, 0 when the log is empty.
func (s *Store) FirstIndex() (uint64, error) { return s.getExtent().first, nil }

// LastIndex returns the last index, 0 when the log is empty.
func (s *Store) LastIndex() (uint64, error) { return s.getExtent().last, nil }

// GetLog reads one entry, and returns raft.ErrLogNotFound if there is none. For the entry before the
// first one it returns a placeholder with that entry's term, so that replication can continue directly
// after a snapshot. Entry 1 is the exception: Raft sends it without looking up a preceding entry, and
// must fall back to a snapshot instead.
func (s *Store) GetLog(index uint64, l *raft.Log) error {
	e := s.getExtent()
	if !e.isEmpty() {
		switch {
		case index > 1 && index == e.base.index:
			*l = newPlaceholder(index, e.base.term)
			return nil
		case index > e.last:
			// The file can contain entries of an append whose fsync failed. They are not durable, so
			// they must not pass Raft's consistency check.
			return raft.ErrLogNotFound
		}
		return s.readEntry(index, l)
	}
	newest, err := s.newestSnapshot()
	switch {
	case err != nil:
		return err
	case newest.index == 0, index < newest.index:
		return raft.ErrLogNotFound
	case index == newest.index:
		*l = newPlaceholder(index, newest.term)
		return nil
	case index <= e.cachedLast:
		*l = newPlaceholder(index, 0)
		return nil
	}
	return raft.ErrLogNotFound
}

// StoreLog appends one entry.
func (s *Store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs durably appends consecutive entries, replacing any existing entries from the first new
// index onwards. It returns an error if the entries would leave a gap.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	for i, l := range logs {
		if l.Index != logs[0].Index+uint64(i) {
			return fmt.Errorf("append to the Raft log: entry %d follows entry %d", l.Index, logs[i-1].Index)
		}
	}
	return s.withWriteLock(func() (truncation, error) { return s.appendEntries(logs) })
}

func (s *Store) appendEntries(logs []*raft.Log) (truncation, error) {
	e, from := s.getExtent(), logs[0].Index
	var c truncation
	if e.isEmpty() || from > e.last+1 {
		newest, err := s.newestSnapshot()
		if err != nil {
			return c, err
		}
		if !e.isEmpty() && from == newest.index+1 { // finish deleting the old log, which failed when the snapshot was installed
			if c, err = s.clearLog(newest); err != nil {
				return c, err
			}
			e = s.getExtent()
		}
		if e.isEmpty() {
			e = extent{first: newest.index + 1, last: newest.index, base: newest}
		}
	}
	if from > e.last+1 || from < e.first {
		return c, fmt.Errorf("append to the Raft log: entry %d does not follow entry %d", from, e.last)
	}
	if from <= e.last {
		var err error
		if c, err = s.truncateTail(from); err != nil {
			return c, err
		}
	}
	start := time.Now()
	summed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		summed[i] = withChecksum(l)
	}
	err := s.deleteFailedAppend()
	if err == nil {
		err = s.log.StoreLogs(summed)
	}
	if s.wrote != nil {
		s.wrote(time.Since(start))
	}
	if err != nil {
		err = extractErrno(err)
		err = fmt.Errorf("append entries %d to %d to the Raft log: %w", from, logs[len(logs)-1].Index, err)
		s.unwritten.Store(&failedAppend{err: err, from: from})
		if s.stale != 0 && s.fatal != nil {
			// The tail was truncated, but Raft updates its cached last entry only after a
			// successful append. It could win an election on the strength of entries that no longer
			// exist.
			s.fatal(fmt.Errorf("%w (Raft still depends on entry %d)", err, s.stale))
		}
		return c, err
	}
	s.stale = 0
	s.unwritten.Store(nil)
	last := logs[len(logs)-1]
	s.setExtent(extent{first: e.first, last: last.Index, base: e.base})
	s.file.least = position{last.Index, last.Term}
	_ = s.file.mark.write(mark{last: s.file.least}) // best effort: an older mark is still valid
	return c, nil
}

// extractErrno recovers the errno from err by its text, because raft.LogCache does not wrap errors.
// It returns err if none matches.
func extractErrno(err error) error {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO, syscall.ESTALE, syscall.ENXIO,
		syscall.ENODEV, syscall.EFBIG, syscall.ENOMEM, syscall.ETIMEDOUT, syscall.EACCES, syscall.EPERM} {
		if oserr.InText(err.Error(), errno) {
			return errno
		}
	}
	return err
}

// Unwritten returns an error that wraps ErrUnwritable if the last append failed or a vote cannot be
// stored. The next successful append clears the error, and so does a snapshot that takes its place.
// One of them is always attempted, because a leader retries replication and starts each term with a
// new entry.
func (s *Store) Unwritten() error {
	if failed := s.unwritten.Load(); failed != nil && !failed.isSuperseded.Load() {
		return fmt.Errorf("%w: %w", ErrUnwritable, failed.err)
	}
	if f := s.failing.Load(); f != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, f.err)
	}
	return nil
}

// DeleteRange deletes the entries from min to max, inclusive, which must be a prefix or a suffix of
// the log. A request for the whole log keeps the entries that follow a matching snapshot; see
// Store.
func (s *Store) DeleteRange(min, max uint64) error {
	return s.withWriteLock(func() (truncation, error) {
		e := s.getExtent()
		switch {
		case e.isEmpty(), max < e.first, min > e.last, min > max:
			return truncation{}, nil
		case min <= e.first && max >= e.last:
			return s.deleteAll()
		case min <= e.first:
			return truncation{}, s.truncateHead(max)
		case max >= e.last:
			c, err := s.truncateTail(min)
			c.replaced = c.from
			return c, err
		}
		return truncation{}, fmt.Errorf("delete entries %d to %d of a Raft log that spans %d to %d: it would leave a gap", min, max, e.first, e.last)
	})
}

// deleteAll handles a request to delete the whole log. Raft makes it in three cases: after
// installing a snapshot from the leader, after taking a snapshot that covers the last entry, and
// when the leader's entries conflict with the very first entry. In the third case the log may start
// immediately after the snapshot and thus match it. Its entries are then kept, and the following
// append overwrites them.
func (s *Store) deleteAll() (truncation, error) {
	newest, err := s.newestSnapshot()
	if err != nil {
		return truncation{}, err
	}
	agrees, err := s.matchesSnapshot(newest)
	if err != nil {
		return truncation{}, err
	}
	if !agrees {
		return s.clearLog(newest)
	}
	if first := s.getExtent().first; newest.index < first {
		return truncation{replaced: first}, nil
	}
	return truncation{}, s.truncateHead(newest.index)
}

// matchesSnapshot reports whether the log contains the snapshot's last entry or starts immediately
// after it.
func (s *Store) matchesSnapshot(snapshot position) (bool, error) {
	e := s.getExtent()
	if snapshot.index == 0 || snapshot.index > e.last {
		return false, nil
	}
	if snapshot.index < e.first {
		return snapshot == e.base, nil
	}
	term, err := s.termAt(snapshot.index)
	return term == snapshot.term, err
}

// truncateHead deletes the entries up to and including index, which the newest snapshot must cover.
func (s *Store) truncateHead(index uint64) error {
	e := s.getExtent()
	term, err := s.termAt(index)
	if err != nil {
		return err
	}
	if index == e.last {
		if err := s.resetMark(); err != nil {
			return err
		}
	}
	if err := s.deleteEntries(e.first, index); err != nil {
		return err
	}
	if index == e.last {
		s.setExtent(extent{cachedLast: e.last})
		return nil
	}
	s.setExtent(extent{first: index + 1, last: e.last, base: position{index, term}})
	return nil
}

// truncateTail deletes the entries from index onwards.
func (s *Store) truncateTail(index uint64) (truncation, error) {
	e := s.getExtent()
	command, err := s.lastCommand(e.first, index-1)
	if err != nil {
		return truncation{}, err
	}
	if err := s.resetMark(); err != nil {
		return truncation{}, err
	}
	if err := s.deleteEntries(index, e.last); err != nil {
		return truncation{}, err
	}
	s.stale = max(s.stale, e.last)
	if index == e.first {
		s.setExtent(extent{})
	} else {
		s.setExtent(extent{first: e.first, last: index - 1, base: e.base})
	}
	return truncation{from: index, command: command}, nil
}

// clearLog deletes all entries. The next append must follow the newest snapshot.
func (s *Store) clearLog(newest position) (truncation, error) {
	e := s.getExtent()
	obsolete, _ := s.termAt(e.last) // a read error is ignored, because the log is about to be deleted
	if err := s.resetMark(); err != nil {
		return truncation{}, err
	}
	if err := s.deleteEntries(e.first, e.last); err != nil {
		return truncation{}, err
	}
	if newest.index == 0 {
		s.stale = max(s.stale, e.last)
	}
	s.setExtent(extent{cachedLast: e.last, cachedTerm: obsolete})
	if newest.index == 0 {
		return truncation{from: e.first, replaced: e.first}, nil
	}
	return truncation{from: e.first}, nil
}

// deleteEntries deletes a range of entries from the file. If only the fsync fails, bbolt has
// deleted the entries despite the error. They are then treated as deleted, and the next append
// makes that durable. Otherwise Raft would look them up for every AppendEntries request, and reject
// each one.
func (s *Store) deleteEntries(from, to uint64) error {
	err := s.log.DeleteRange(from, to)
	if err != nil && !errors.Is(s.bolt.GetLog(from, new(raft.Log)), raft.ErrLogNotFound) {
		return fmt.Errorf("delete entries %d to %d of the Raft log: %w", from, to, err)
	}
	return nil
}

// resetMark durably clears the mark. It must be called before the end of the log is truncated.
func (s *Store) resetMark() error {
	s.file.least = position{}
	return s.file.mark.writeAndSync(mark{})
}

// A truncation describes entries deleted from the end of the log. Its fields are the first deleted
// index, the index of the last remaining command, and the first index known to conflict with the
// leader's log (0 if none).
type truncation struct{ from, command, replaced uint64 }

// withWriteLock runs f as the only writer, makes its start time visible to Writing, and then
// reports any truncation to the callbacks.
func (s *Store) withWriteLock(f func() (truncation, error)) error {
	s.writeMu.Lock()
	now := time.Now()
	s.writing.Store(&now)
	c, err := f()
	s.writing.Store(nil)
	s.writeMu.Unlock()
	if c.from != 0 && s.onCut != nil {
		s.onCut(c.from, c.command)
	}
	if c.replaced != 0 && s.onReplaced != nil {
		s.onReplaced(c.replaced)
	}
	return err
}

func (s *Store) getExtent() extent {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.extent
}

func (s *Store) setExtent(e extent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.extent = e
}

// newestSnapshot returns the last entry covered by the newest snapshot, or the zero position if
// there is no snapshot.
func (s *Store) newestSnapshot() (position, error) {
	list, err := s.Snapshots.List()
	if err != nil {
		return position{}, fmt.Errorf("list snapshots: %w", err)
	}
	if len(list) == 0 {
		return position{}, nil
	}
	return position{list[0].Index, list[0].Term}, nil
}

func (s *Store) termAt(index uint64) (uint64, error) {
	var l raft.Log
	if err := s.readEntry(index, &l); err != nil {
		return 0, fmt.Errorf("read Raft log entry %d: %w", index, err)
	}
	return l.Term, nil
}

// lastCommand returns the index of the last command in [first, last], or 0 if there is none.
func (s *Store) lastCommand(first, last uint64) (uint64, error) {
	for i := last; i >= first; i-- {
		var l raft.Log
		if err := s.readEntry(i, &l); err != nil {
			return 0, fmt.Errorf("read Raft log entry %d: %w", i, err)
		}
		if l.Type == raft.LogCommand {
			return i, nil
		}
	}
	return 0, nil
}

// readEntry reads the entry at index and verifies its checksum. If the entry is corrupt,
// Store.Damaged reports the error from then on.
func (s *Store) readEntry(index uint64, l *raft.Log) error {
	err := s.log.GetLog(index, l)
	switch {
	case err == nil:
		err = verifyAndStripChecksum(l, index)
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, bbolterrors.ErrDatabaseNotOpen):
		return err
	default:
		err = fmt.Errorf("entry %d: %w: %w", index, ErrDamaged, err)
	}
	if err != nil {
		s.damaged.Store(&err)
	}
	return err
}

// Damaged returns the most recent corruption detected while reading, or nil.
func (s *Store) Damaged() error {
	if err := s.damaged.Load(); err != nil {
		return *err
	}
	return nil
}
