// Package logstore keeps Raft's log and snapshots on disk. Everything in it has a checksum. What is
// damaged is found when it is opened or read, and is never repaired: the other replicas have it.
package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/quorate/quorate/internal/base/syncutil"
)

// Store is raft's log and its stable store, which has term and vote. It also knows the snapshots.
// It is the outermost store, so that no cache can contradict what it decides:
//
//	raft ─► Store ─► raft.LogCache ─► raft-boltdb (fsync at each write)
//
// It differs from a plain store in one case, where hashicorp/raft has a fault (hashicorp/raft#697).
// After a snapshot from the leader, raft asks for the whole log to be deleted, but still uses its old
// last index until the next append. The Store then does this:
//
//	the log agrees with the snapshot   It keeps the entries after the snapshot, because they may
//	at its index                       be acknowledged already (Raft paper, figure 13, rule 6).
//	it does not agree                  It deletes all entries. Until the next append, GetLog returns
//	                                   the snapshot's term for the snapshot's index, and term 0 for
//	                                   the indexes above it, up to the old last one.
//
// The entries that GetLog returns without having them are placeholders. See placeholder.go for the
// invariants that keep them out of the state machine and out of the logs of other replicas.
//
// See docs/decisions/0002-log-store.md.
type Store struct {
	bolt      Disk
	log       *raft.LogCache // over bolt
	Snapshots raft.SnapshotStore
	wrote     func(time.Duration)
	fatal     func(error)
	cutTold   func(from, command uint64)
	replaced  func(from uint64)
	writing   atomic.Pointer[time.Time] // start of the write under way
	failing   atomic.Pointer[failure]   // of Set, which tries again
	unwritten atomic.Pointer[error]     // why the last append failed; nil: it succeeded

	damaged atomic.Pointer[error] // for an entry that was not what had been written

	write syncutil.Mutex // one at a time: raft's main loop and its snapshot loop
	stale uint64         // if the end was cut and nothing appended since: the last index that raft still uses; guarded by write
	file  logFile        // guarded by write

	voteTerm atomic.Uint64 // of the vote that Raft is storing, see SetUint64; 0: none

	mu     sync.RWMutex // guards what follows; never held during a write
	extent extent
}

// extent says which entries the log has.
type extent struct {
	first, last uint64   // both 0: empty
	base        position // the entry before first, if known
	believed    uint64   // of an emptied log: the last index that raft still uses
	obsolete    uint64   // the term of that one, if the newest snapshot ends at its index with another term
}

func (e extent) empty() bool { return e.last == 0 }

// position names an entry of the log.
type position struct{ index, term uint64 }

// contradicts reports that the log begins at or below the snapshot's index, and either ends below it
// or has another term there.
func (s *Store) contradicts(snapshot position) (bool, error) {
	e := s.getExtent()
	if e.empty() || e.first > snapshot.index {
		return false, nil
	}
	if e.last < snapshot.index {
		return true, nil
	}
	term, err := s.termAt(snapshot.index)
	return term != snapshot.term, err
}

// OnCut has f called after entries at the end of the log were removed. from is the first of them.
// command is the last command that is left in the log, 0 if there is none. OnCut must be called
// before raft starts, and f must not call the Store.
func (s *Store) OnCut(f func(from, command uint64)) { s.cutTold = f }

// OnReplaced has f called after entries were removed because the leader has others from an index on. What OnCut
// says of its f holds here, too.
func (s *Store) OnReplaced(f func(from uint64)) { s.replaced = f }

// Writing returns since when a write to the disk has been under way, or has failed again and again.
func (s *Store) Writing() (since time.Time, ok bool) {
	if f := s.failing.Load(); f != nil {
		return f.since, true
	}
	if t := s.writing.Load(); t != nil {
		return *t, true
	}
	return time.Time{}, false
}

// Failing reports whether the write that lasts is one that has returned errors.
func (s *Store) Failing() bool { return s.failing.Load() != nil }

// Close waits for a write that is under way.
func (s *Store) Close() error {
	s.write.Lock()
	defer s.write.Unlock()
	err := s.bolt.Close()
	if s.file.mark.f == nil {
		return err
	}
	if err == nil {
		err = s.seal()
	}
	err = errors.Join(err, s.file.mark.f.Close())
	s.file.mark.f = nil
	return err
}

// seal notes size and checksum of the closed log.db. If they are the same at the next start, it
// needs no other check.
func (s *Store) seal() (err error) {
	k := mark{last: s.file.least, size: suspect}
	if s.Damaged() == nil {
		k.size, k.sum, err = sumFile(s.file.path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the directory was removed meanwhile
		}
		if err != nil {
			return err
		}
	}
	return s.file.mark.sync(k)
}

// IsMonotonic makes raft delete the old log after a snapshot from the leader. Without this, entries
// that never committed would stay below the snapshot, and be sent to others when this replica leads.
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
	if !e.empty() {
		switch {
		case index > 1 && index == e.base.index:
			*l = placeholder(index, e.base.term)
			return nil
		case index > e.last:
			// The file can contain entries of an append whose fsync failed. They are not durable, so
			// they must not pass Raft's consistency check.
			return raft.ErrLogNotFound
		}
		return s.read(index, l)
	}
	newest, err := s.newest()
	switch {
	case err != nil:
		return err
	case newest.index == 0, index < newest.index:
		return raft.ErrLogNotFound
	case index == newest.index:
		*l = placeholder(index, newest.term)
		return nil
	case index <= e.believed:
		*l = placeholder(index, 0)
		return nil
	}
	return raft.ErrLogNotFound
}

// StoreLog appends one entry.
func (s *Store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries, and returns when they are on the disk. They become the end of the log:
// existing entries from their first index on are removed. A gap is refused.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	for i, l := range logs {
		if l.Index != logs[0].Index+uint64(i) {
			return fmt.Errorf("append to the Raft log: entry %d follows entry %d", l.Index, logs[i-1].Index)
		}
	}
	return s.change(func() (cut, error) { return s.append(logs) })
}

func (s *Store) append(logs []*raft.Log) (cut, error) {
	e, from := s.getExtent(), logs[0].Index
	var c cut
	if e.empty() || from > e.last+1 {
		newest, err := s.newest()
		if err != nil {
			return c, err
		}
		if !e.empty() && from == newest.index+1 { // the disk failed when the old log was to be deleted
			if c, err = s.clear(newest); err != nil {
				return c, err
			}
			e = s.getExtent()
		}
		if e.empty() {
			e = extent{first: newest.index + 1, last: newest.index, base: newest}
		}
	}
	if from > e.last+1 || from < e.first {
		return c, fmt.Errorf("append to the Raft log: entry %d does not follow entry %d", from, e.last)
	}
	if from <= e.last {
		var err error
		if c, err = s.cutTail(from); err != nil {
			return c, err
		}
	}
	start := time.Now()
	summed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		summed[i] = withSum(l)
	}
	var err error
	if s.unwritten.Load() != nil { // bbolt may have kept entries that it could not sync
		err = s.log.DeleteRange(from, math.MaxUint64)
	}
	if err == nil {
		err = s.log.StoreLogs(summed)
	}
	if s.wrote != nil {
		s.wrote(time.Since(start))
	}
	if err != nil {
		err = cause(err)
		err = fmt.Errorf("append entries %d to %d to the Raft log: %w", from, logs[len(logs)-1].Index, err)
		s.unwritten.Store(&err)
		if s.stale != 0 && s.fatal != nil {
			// raft goes on as if it still had the removed entries, and could be elected because of them.
			s.fatal(fmt.Errorf("%w (Raft still depends on entry %d)", err, s.stale))
		}
		return c, err
	}
	s.stale = 0
	s.unwritten.Store(nil)
	last := logs[len(logs)-1]
	s.setExtent(extent{first: e.first, last: last.Index, base: e.base})
	s.file.least = position{last.Index, last.Term}
	_ = s.file.mark.write(mark{last: s.file.least}) // an older one is true as well
	return c, nil
}

// cause finds the error of the operating system. raft.LogCache returns only its text.
func cause(err error) error {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO, syscall.ESTALE, syscall.ENXIO,
		syscall.ENODEV, syscall.EFBIG, syscall.ENOMEM, syscall.ETIMEDOUT, syscall.EACCES, syscall.EPERM} {
		if strings.Contains(err.Error(), errno.Error()) {
			return errno
		}
	}
	return err
}

// Unwritten returns why the last append failed, or why a vote cannot be written, as ErrUnwritable. It returns nil
// after an append that succeeded. There is always another append: a leader keeps trying, and begins each term with
// an entry.
func (s *Store) Unwritten() error {
	if err := s.unwritten.Load(); err != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, *err)
	}
	if f := s.failing.Load(); f != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, f.err)
	}
	return nil
}

// DeleteRange removes the entries from min to max, both included, at the beginning or at the end of the
// log. After a snapshot from the leader raft asks for the whole log. It is then emptied only if it
// contradicts the snapshot (see Store).
func (s *Store) DeleteRange(min, max uint64) error {
	return s.change(func() (cut, error) {
		e := s.getExtent()
		switch {
		case e.empty(), max < e.first, min > e.last, min > max:
			return cut{}, nil
		case min <= e.first && max >= e.last:
			return s.deleteAll()
		case min <= e.first:
			return cut{}, s.cutHead(max)
		case max >= e.last:
			c, err := s.cutTail(min)
			c.replaced = c.from
			return c, err
		}
		return cut{}, fmt.Errorf("delete entries %d to %d of a Raft log that spans %d to %d: it would leave a gap", min, max, e.first, e.last)
	})
}

// deleteAll is called in three cases: after a snapshot from the leader, after an own snapshot that
// reaches to the last entry, and when the leader's entries differ from the first one on. In the last
// case the log may begin right after the snapshot and so agree with it. Its entries are then kept, and
// the append that follows replaces them.
func (s *Store) deleteAll() (cut, error) {
	newest, err := s.newest()
	if err != nil {
		return cut{}, err
	}
	agrees, err := s.agrees(newest)
	if err != nil {
		return cut{}, err
	}
	if !agrees {
		return s.clear(newest)
	}
	if first := s.getExtent().first; newest.index < first {
		return cut{replaced: first}, nil
	}
	return cut{}, s.cutHead(newest.index)
}

// agrees reports that the log has the snapshot's last entry, or begins right after it.
func (s *Store) agrees(snapshot position) (bool, error) {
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

// cutHead removes the entries up to index, which the newest snapshot covers.
func (s *Store) cutHead(index uint64) error {
	e := s.getExtent()
	term, err := s.termAt(index)
	if err != nil {
		return err
	}
	if index == e.last {
		if err := s.admitLess(); err != nil {
			return err
		}
	}
	if err := s.remove(e.first, index); err != nil {
		return err
	}
	if index == e.last {
		s.setExtent(extent{believed: e.last})
		return nil
	}
	s.setExtent(extent{first: index + 1, last: e.last, base: position{index, term}})
	return nil
}

// cutTail removes the entries from index on.
func (s *Store) cutTail(index uint64) (cut, error) {
	e := s.getExtent()
	command, err := s.lastCommand(e.first, index-1)
	if err != nil {
		return cut{}, err
	}
	if err := s.admitLess(); err != nil {
		return cut{}, err
	}
	if err := s.remove(index, e.last); err != nil {
		return cut{}, err
	}
	s.stale = max(s.stale, e.last)
	if index == e.first {
		s.setExtent(extent{})
	} else {
		s.setExtent(extent{first: e.first, last: index - 1, base: e.base})
	}
	return cut{from: index, command: command}, nil
}

// clear removes all entries. The next one is that after the newest snapshot.
func (s *Store) clear(newest position) (cut, error) {
	e := s.getExtent()
	obsolete := uint64(0)
	if e.last == newest.index { // a damaged entry is no reason to keep the log
		obsolete, _ = s.termAt(e.last)
	}
	if err := s.admitLess(); err != nil {
		return cut{}, err
	}
	if err := s.remove(e.first, e.last); err != nil {
		return cut{}, err
	}
	if newest.index == 0 {
		s.stale = max(s.stale, e.last)
	}
	s.setExtent(extent{believed: e.last, obsolete: obsolete})
	if newest.index == 0 {
		return cut{from: e.first, replaced: e.first}, nil
	}
	return cut{from: e.first}, nil
}

// remove deletes entries of the file. After an error they may be gone all the same, because bbolt has
// written what it could not sync. Then they count as deleted, and the next append syncs that. Otherwise
// raft would look for them each time that the leader sends entries, and take none.
func (s *Store) remove(from, to uint64) error {
	err := s.log.DeleteRange(from, to)
	if err != nil && !errors.Is(s.bolt.GetLog(from, new(raft.Log)), raft.ErrLogNotFound) {
		return fmt.Errorf("delete entries %d to %d of the Raft log: %w", from, to, err)
	}
	return nil
}

// admitLess takes back what the mark says, before entries at the end of the log are removed.
func (s *Store) admitLess() error {
	s.file.least = position{}
	return s.file.mark.sync(mark{})
}

// cut names the first entry that was removed at the end of the log, and the last command before it. replaced is the
// first entry that is another one in the leader's log, 0 if that is not known.
type cut struct{ from, command, replaced uint64 }

// change runs f as the only writer. Writing tells how long it takes.
func (s *Store) change(f func() (cut, error)) error {
	s.write.Lock()
	now := time.Now()
	s.writing.Store(&now)
	c, err := f()
	s.writing.Store(nil)
	s.write.Unlock()
	if c.from != 0 && s.cutTold != nil {
		s.cutTold(c.from, c.command)
	}
	if c.replaced != 0 && s.replaced != nil {
		s.replaced(c.replaced)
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

// newest returns the last entry of the newest snapshot, zero without one.
func (s *Store) newest() (position, error) {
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
	if err := s.read(index, &l); err != nil {
		return 0, fmt.Errorf("read Raft log entry %d: %w", index, err)
	}
	return l.Term, nil
}

// lastCommand returns the index of the last command from first to last, 0 without one.
func (s *Store) lastCommand(first, last uint64) (uint64, error) {
	for i := last; i >= first; i-- {
		var l raft.Log
		if err := s.read(i, &l); err != nil {
			return 0, fmt.Errorf("read Raft log entry %d: %w", i, err)
		}
		if l.Type == raft.LogCommand {
			return i, nil
		}
	}
	return 0, nil
}

// read reads the entry at index. It returns an error if the entry is not what was written.
func (s *Store) read(index uint64, l *raft.Log) error {
	err := s.log.GetLog(index, l)
	switch {
	case err == nil:
		err = takeSum(l, index)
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

// Damaged returns the damage that read has found, nil if there is none so far.
func (s *Store) Damaged() error {
	if err := s.damaged.Load(); err != nil {
		return *err
	}
	return nil
}
