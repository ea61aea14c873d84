package logstore

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// openReadOnly is Open for a read-only file system. It runs the same checks, but ignores what Open would
// remove or move aside. Unwritten always returns an error for the resulting Store.
func openReadOnly(c Config, dir string) (*Store, error) {
	b, err := os.ReadFile(filepath.Join(dir, "log.mark"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open Raft log: %w", err)
	}
	known := parseMark(b)
	c.file.least = known.last

	reader := &snapshotReader{dir: filepath.Join(dir, "snapshots")}
	snapshots := &snapshotStore{SnapshotStore: reader, dir: reader.dir}
	if reader.damaged, err = snapshots.findDamaged(); err != nil {
		return nil, err
	}
	for _, bad := range reader.damaged {
		c.Log.Warn("snapshot damaged", "snapshot", bad.id, "error", bad.err)
		if bad.end.index > c.file.least.index { // the log must cover the corrupt snapshot's entries
			c.file.least = bad.end
		}
	}

	if err := checkLog(c.file.path, known, c.Check); err != nil {
		return nil, err
	}
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: c.file.path, BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: 200 * time.Millisecond}})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", c.file.path, classifyOpenError(err))
	}
	s, err := newStore(bolt, snapshots, c)
	if err != nil {
		_ = bolt.Close()
		return nil, fmt.Errorf("open %s: %w", c.file.path, err)
	}
	s.unwritten.Store(&failedAppend{err: syscall.EROFS})
	return s, nil
}

// snapshotReader reads the directory of a raft.FileSnapshotStore, whose constructor fails unless it can
// create a file. It does not verify the content of a snapshot, which has checksums of its own.
type snapshotReader struct {
	dir     string
	damaged []badSnapshot
}

// Create implements raft.SnapshotStore.
func (*snapshotReader) Create(raft.SnapshotVersion, uint64, uint64, raft.Configuration, uint64, raft.Transport) (raft.SnapshotSink, error) {
	return nil, syscall.EROFS
}

// List implements raft.SnapshotStore. The newest snapshot comes first.
func (r *snapshotReader) List() ([]*raft.SnapshotMeta, error) {
	dirs, err := os.ReadDir(r.dir)
	if err != nil {
		return nil, err
	}
	var list []*raft.SnapshotMeta
	for _, d := range dirs {
		if isIncomplete(d.Name()) || slices.ContainsFunc(r.damaged, func(b badSnapshot) bool { return b.id == d.Name() }) {
			continue
		}
		meta, err := r.readMeta(d.Name())
		if err != nil {
			return nil, err
		}
		list = append(list, meta)
	}
	slices.SortFunc(list, func(a, b *raft.SnapshotMeta) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index), cmp.Compare(b.ID, a.ID))
	})
	return list, nil
}

// Open implements raft.SnapshotStore.
func (r *snapshotReader) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, err := r.readMeta(id)
	if err != nil {
		return nil, nil, err
	}
	f, err := os.Open(filepath.Join(r.dir, id, "state.bin"))
	if err != nil {
		return nil, nil, err
	}
	return meta, f, nil
}

func (r *snapshotReader) readMeta(id string) (*raft.SnapshotMeta, error) {
	b, err := os.ReadFile(filepath.Join(r.dir, id, "meta.json"))
	if err != nil {
		return nil, err
	}
	meta := new(raft.SnapshotMeta)
	return meta, json.Unmarshal(b, meta)
}
