package logstore

import (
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
	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/fsutil"
)

// Config says where a replica keeps its log, and who is told about it. Only Dir is required.
type Config struct {
	Dir    string       // the data directory, locked by the caller; log and snapshots are in its folder raft
	Retain int          // snapshots kept; default 2
	Cache  int          // newest entries kept in memory; default 512
	Spare  uint64       // bytes that stay free on the disk when the log is compacted
	Log    *slog.Logger // default: discard
	Raft   hclog.Logger // what raft's snapshot store writes; default: discard

	// ReadOnly opens an existing log without writing anything. Such a Store must not be given to Raft.
	ReadOnly bool

	// Check is the function Check, run in another process. Default: it runs in this one.
	Check func(path string, thorough bool) error

	// Wrote is told how long each append took, with its fsync.
	Wrote func(time.Duration)

	// Fatal is called for a failed append after which raft's memory and the log differ. The
	// replica must then restart.
	Fatal func(error)

	// Disk may put something between the log and its file. Tests use it to make a disk hang or
	// fail.
	Disk func(Disk) Disk

	file logFile // set by Open
}

// logFile is log.db, and what the file log.mark says of it.
type logFile struct {
	path  string
	mark  markFile
	least position // the log has at least this entry
}

// Disk is what a Store needs of raft-boltdb.
type Disk interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// Open opens the log and the snapshots below c.Dir, or makes them. It looks for damage before bbolt
// opens the log for writing, and returns ErrDamaged if it finds some. If only a snapshot is damaged,
// that one is moved aside. A log that contradicts the newest snapshot is emptied: there was a crash
// after the snapshot came and before the log was deleted.
func Open(c Config) (*Store, error) {
	if c.Retain == 0 {
		c.Retain = 2
	}
	if c.Cache == 0 {
		c.Cache = 512
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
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

// setAside moves damaged snapshots away. Raft and the boot state then begin with an older one, if the
// log reaches back to it. First the mark is told that the log must reach at least as far forward as the
// damaged snapshot did.
func setAside(s *snapshotStore, to string, m markFile, known mark, log *slog.Logger) (mark, error) {
	bad, err := s.damaged()
	if err != nil || len(bad) == 0 {
		return known, err
	}
	for _, b := range bad {
		if b.end.index > known.last.index {
			known.last = b.end
		}
	}
	if err := m.sync(known); err != nil {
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
	if err := c.file.mark.sync(mark{last: known.last}); err != nil { // the file changes from here on
		return nil, err
	}
	bolt, err := openBolt(path)
	if err != nil {
		return nil, err
	}
	if size, free := usage(path, bolt); mostlyFree(size, free) {
		if err := bolt.Close(); err != nil {
			return nil, fmt.Errorf("close %s: %w", path, err)
		}
		began := time.Now()
		if err := compact(path, size-free, c.Spare); err != nil {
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

// checkLog looks for damage that could make bbolt end the process. If the file is the same as when it
// was closed in order, no other check is needed.
func checkLog(path string, known mark, check func(path string, thorough bool) error) error {
	size, sum, err := uint64(0), uint32(0), error(nil)
	if known.size > suspect {
		size, sum, err = sumFile(path)
	} else if info, e := os.Stat(path); e != nil {
		err = e
	} else {
		size = uint64(info.Size())
	}
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && size == 0:
		return nil // bbolt will make it
	case err != nil:
		return fmt.Errorf("open Raft log: %w", err)
	case known.size > suspect && known.size == size && known.sum == sum:
		return nil
	}
	if err := check(path, known.size != 0); err != nil {
		// A page that the disk does not return ends the process that looks, like damage.
		if _, _, unread := sumFile(path); unread != nil {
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
			Timeout:        200 * time.Millisecond, // for the lock of the file; that of the directory was taken before
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
		NoSync:                  planted.UnsyncedAck.On(),
		MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, opening(err))
	}
	return bolt, nil
}

func newStore(bolt Disk, snapshots raft.SnapshotStore, c Config) (*Store, error) {
	log, err := raft.NewLogCache(c.Cache, bolt)
	if err != nil {
		return nil, err
	}
	s := &Store{bolt: bolt, log: log, Snapshots: snapshots, wrote: c.Wrote, fatal: c.Fatal, write: syncutil.NewMutex(), file: c.file}
	if s.extent.first, err = bolt.FirstIndex(); err != nil {
		return nil, err
	}
	if s.extent.last, err = bolt.LastIndex(); err != nil {
		return nil, err
	}
	newest, err := s.newest()
	if err != nil {
		return nil, err
	}
	if err := s.reaches(s.file.least, newest); err != nil {
		return nil, err
	}
	if !s.extent.empty() && newest.index+1 == s.extent.first {
		s.extent.base = newest
	}
	bad, err := s.contradicts(newest)
	switch {
	case err != nil || !bad:
	case c.ReadOnly:
		s.extent = extent{}
	default:
		_, err = s.clear(newest)
		s.extent.believed = 0 // raft has not started, so it will use what it reads
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// reaches returns ErrDamaged if neither the log nor the newest snapshot has an entry that was there.
func (s *Store) reaches(p, newest position) error {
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
