package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/fsutil"
)

// bbolt never shrinks its file, so log.db keeps its peak size after a burst of entries or a
// reduction of the trailing logs. Open therefore compacts the file if most of it is unused.

// fileUsage returns the size of log.db and the unused part of it, in bytes.
func fileUsage(path string, bolt *raftboltdb.BoltStore) (size, free int64) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, 0
	}
	return info.Size(), int64(bolt.Stats().FreePageN) * int64(os.Getpagesize())
}

// mostlyFree reports whether a file is large and empty enough to be worth compacting.
func mostlyFree(size, free int64) bool { return size >= 64<<20 && free > size/2 }

// compactFile copies the live data of a closed log.db to a new file, which then atomically replaces
// it. After a crash, the next start deletes the partial copy. The spare argument is the disk space,
// in bytes, that must remain free; compactFile fails if the copy would need it.
func compactFile(path string, used int64, spare uint64) (err error) {
	next := path + ".new"
	if err := removeHalfCompacted(path); err != nil {
		return err
	}
	room, err := fsutil.Free(filepath.Dir(path))
	if err != nil {
		return err
	}
	if need := uint64(used+used/4) + spare; room < need {
		return fmt.Errorf("not enough disk space: %d bytes are free, but %d are needed", room, need)
	}
	defer func() {
		if err != nil {
			_ = os.Remove(next)
		}
	}()
	from, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := bbolt.Open(next, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType})
	if err != nil {
		return err
	}
	err = bbolt.Compact(to, from, 1<<20)
	if err == nil {
		err = to.Sync()
	}
	if err = errors.Join(err, to.Close(), from.Close()); err != nil { // Windows cannot replace a mapped file
		return err
	}
	if err := fsutil.Replace(next, path); err != nil {
		return err
	}
	return fsutil.SyncDir(filepath.Dir(path))
}

func removeHalfCompacted(path string) error {
	if err := os.Remove(path + ".new"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
