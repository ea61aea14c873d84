package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/syncutil"
	"go.etcd.io/bbolt"
)

// Config configures a Store. Only Dir is required.
type Config struct {
	Dir    string       // the data directory, locked by the caller; the files are in its subdirectory raft
	Retain int          // number of snapshots to retain; default 2
	Cache  int          // number of recent entries to cache; default 16, because entries can be large
	Spare  uint64       // disk space that file compaction must leave free, in bytes
	Log    *slog.Logger // default: discard
	Raft   hclog.Logger // logger for Raft's snapshot store; default: discard

	// ReadOnly opens an existing log without writing anything. Such a Store must not be given to Raft.
	ReadOnly bool

	// Check runs the package-level Check in a subprocess. If it is nil, the check runs in this
	// process.
	Check func(path string, thorough bool) error

	// Wrote is called with the duration of each append, including its fsync.
	Wrote func(time.Duration)

	// Fatal is called if a failed append leaves Raft's in-memory state inconsistent with the log.
	// The replica must then restart.
	Fatal func(error)

	// Disk, if set, wraps the underlying store. Tests use it to inject blocked and failing writes.
	Disk func(Disk) Disk

	file logFile // set by Open
}

// A logFile holds the path of log.db and its mark.
type logFile struct {
	path  string
	mark  markFile
	least position // the log extends at least to this entry
}

// Disk is the part of raft-boltdb that a Store uses.
type Disk interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// Open opens or creates the log and the snapshots below c.Dir. It checks for corruption before
// bbolt opens the log for writing, and returns ErrDamaged if it finds any. A corrupt snapshot is
// moved aside. A log that contradicts the newest snapshot is emptied, because that results from a
// crash between installing the snapshot and deleting the log.
func Open(c Config) (*Store, error) {
	c.Retain = cmp.Or(c.Retain, 2)
	c.Cache = cmp.Or(c.Cache, 16)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Raft == nil {
		c.Raft = hclog.NewNullLogger()
	}
	if c.Disk == nil {
		c.Disk = func(d Disk) Disk { return d }
	}
	if c.Check == nil {
		c.Check = Check
	}
	dir := filepath.Join(c.Dir, "raft")
	c.file.path = filepath.Join(dir, "log.db")
	if c.ReadOnly {
		return openReadOnly(c, dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open Raft log: %w", err)
	}
	snapshots, err := openSnapshots(dir, c.Retain, c.Raft)
	if err != nil {
		return nil, err
	}
	mark, known, err := openMark(filepath.Join(dir, "log.mark"))
	if err != nil {
		return nil, fmt.Errorf("open Raft log: %w", err)
	}
	c.file.mark = mark
	known, err = setAside(snapshots, filepath.Join(dir, "damaged"), mark, known, c.Log)
	if err != nil {
		_ = mark.f.Close()
		return nil, err
	}
	c.file.least = known.last
	s, err := openLog(c, known, snapshots)
	if err != nil {
		_ = mark.f.Close()
		return nil, err
	}
	return s, nil
}

// setAside moves corrupt snapshots to the given directory. Raft and the boot state then start from
// an older snapshot, provided that the log reaches back to it. The mark is first advanced to the
// end of the corrupt snapshots, so that Open fails unless the log can replace their content.
func setAside(s *snapshotStore, to string, m markFile, known mark, log *slog.Logger) (mark, error) {
	bad, err := s.findDamaged()
	if err != nil || len(bad) == 0 {
		return known, err
	}
	for _, b := range bad {
		if b.end.index > known.last.index {
			known.last = b.end
		}
	}
	if err := m.writeAndSync(known); err != nil {
		return known, err
	}
	for _, b := range bad {
		if err := fsutil.MoveAside(filepath.Join(s.dir, b.id), filepath.Join(to, b.id)); err != nil {
			return known, fmt.Errorf("move damaged snapshot aside: %w", err)
		}
		log.Warn("snapshot damaged", "snapshot", b.id, "moved_to", to, "error", b.err)
	}
	return known, nil
}

func openLog(c Config, known mark, snapshots raft.SnapshotStore) (*Store, error) {
	path := c.file.path
	if err := removeHalfCompacted(path); err != nil {
		return nil, err
	}
	if err := checkLog(path, known, c.Check); err != nil {
		return nil, err
	}
	if err := c.file.mark.writeAndSync(mark{last: known.last}); err != nil { // invalidate the file checksum before the file changes
		return nil, err
	}
	bolt, err := openBolt(path)
	if err != nil {
		return nil, err
	}
	if size, free := fileUsage(path, bolt); mostlyFree(size, free) {
		if err := bolt.Close(); err != nil {
			return nil, fmt.Errorf("close %s: %w", path, err)
		}
		began := time.Now()
		if err := compactFile(path, size-free, c.Spare); err != nil {
			c.Log.Warn("Raft log compaction failed", "size", size, "free", free, "error", err)
		} else {
			c.Log.Info("Raft log compacted", "size", size, "free", free, "took", time.Since(began).Round(time.Millisecond))
		}
		if bolt, err = openBolt(path); err != nil {
			return nil, err
		}
	}
	s, err := newStore(c.Disk(bolt), snapshots, c)
	if err != nil {
		_ = bolt.Close()
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return s, nil
}

// checkLog checks for corruption that could crash bbolt. It skips the check if the file's size and
// checksum match those recorded at the last clean close.
func checkLog(path string, known mark, check func(path string, thorough bool) error) error {
	var size uint64
	var sum uint32
	var err error
	if known.size > suspectSize {
		size, sum, err = checksumFile(path)
	} else if info, e := os.Stat(path); e != nil {
		err = e
	} else {
		size = uint64(info.Size())
	}
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && size == 0:
		return nil // the file is missing or empty, and bbolt will initialize it
	case err != nil:
		return fmt.Errorf("open Raft log: %w", err)
	case known.size > suspectSize && known.size == size && known.sum == sum:
		return nil
	}
	if err := check(path, known.size != 0); err != nil {
		// An I/O error also crashes the checking process, so distinguish it from corruption.
		if _, _, unread := checksumFile(path); unread != nil {
			return fmt.Errorf("open Raft log: %w", unread)
		}
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func openBolt(path string) (*raftboltdb.BoltStore, error) {
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:        200 * time.Millisecond, // wait only briefly for bbolt's file lock, because the directory is already locked
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
		NoSync:                  planted.UnsyncedAck.On(),
		MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, classifyOpenError(err))
	}
	return bolt, nil
}

func newStore(bolt Disk, snapshots raft.SnapshotStore, c Config) (*Store, error) {
	log, err := raft.NewLogCache(c.Cache, bolt)
	if err != nil {
		return nil, err
	}
	s := &Store{bolt: bolt, log: log, wrote: c.Wrote, fatal: c.Fatal, writeMu: syncutil.NewMutex(), file: c.file}
	s.Snapshots = observedSnapshots{SnapshotStore: snapshots, onStored: s.supersedeFailedAppend}
	if s.extent.first, err = bolt.FirstIndex(); err != nil {
		return nil, err
	}
	if s.extent.last, err = bolt.LastIndex(); err != nil {
		return nil, err
	}
	newest, err := s.newestSnapshot()
	if err != nil {
		return nil, err
	}
	if err := s.checkReaches(s.file.least, newest); err != nil {
		return nil, err
	}
	if !s.extent.isEmpty() && newest.index+1 == s.extent.first {
		s.extent.base = newest
	}
	bad, err := s.contradictsSnapshot(newest)
	switch {
	case err != nil || !bad:
	case c.ReadOnly:
		s.extent = extent{}
	default:
		_, err = s.clearLog(newest)
		s.extent.cachedLast = 0 // Raft has not started, so it has no cached last index
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// checkReaches returns ErrDamaged if the entry at position p, taken from log.mark, has been lost.
// That is the case if the log and the newest snapshot both end before p, or if the log has a
// different term at that index.
func (s *Store) checkReaches(p, newest position) error {
	e := s.getExtent()
	switch last := max(e.last, newest.index); {
	case p.index > last:
		return fmt.Errorf("%w: it ends at entry %d but previously contained entry %d", ErrDamaged, last, p.index)
	case p.index == 0 || p.index < e.first || p.index > e.last:
		return nil
	}
	term, err := s.termAt(p.index)
	if err == nil && term != p.term {
		err = fmt.Errorf("%w: entry %d has term %d but previously had term %d", ErrDamaged, p.index, term, p.term)
	}
	return err
}
