package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshotStore is raft's with one more checksum. Raft's covers a snapshot's content, but not its
// description: index, term and members. The checksum of that is in the file meta.sum beside it.
type snapshotStore struct {
	raft.SnapshotStore
	dir string
}

// openSnapshots opens the folder snapshots below dir.
func openSnapshots(dir string, retain int, logger hclog.Logger) (*snapshotStore, error) {
	s := &snapshotStore{dir: filepath.Join(dir, "snapshots")}
	if err := removeHalfSnapshots(dir); err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	var err error
	if s.SnapshotStore, err = raft.NewFileSnapshotStoreWithLogger(dir, retain, logger); err != nil {
		return nil, fmt.Errorf("open snapshots in %s: %w", dir, err)
	}
	return s, nil
}

// badSnapshot is one that cannot be restored. end is its last entry.
type badSnapshot struct {
	id  string
	end position
	err error
}

// damaged reads all snapshots, and returns those that are not what was written. An error is one of the disk.
func (s *snapshotStore) damaged() ([]badSnapshot, error) {
	list, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	var bad []badSnapshot
	for _, d := range list {
		if isIncomplete(d.Name()) {
			continue
		}
		err := s.check(d.Name())
		if errno, system := errors.AsType[syscall.Errno](err); system && errno != syscall.ENOENT {
			return nil, err
		}
		if err != nil {
			b := badSnapshot{id: d.Name(), err: err}
			_, _ = fmt.Sscanf(b.id, "%d-%d-", &b.end.term, &b.end.index) // raft names it so
			bad = append(bad, b)
		}
	}
	return bad, nil
}

// isIncomplete reports whether a snapshot directory was still being written.
func isIncomplete(name string) bool { return filepath.Ext(name) == ".tmp" }

// removeHalfSnapshots removes snapshots that were not complete when the process ended. Raft never does.
func removeHalfSnapshots(dir string) error {
	half, err := fs.Glob(os.DirFS(dir), "snapshots/*.tmp")
	for _, name := range half {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// check reads a snapshot as a whole.
func (s *snapshotStore) check(id string) error {
	sum, err := s.describe(id)
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	was, err := os.ReadFile(s.sumFile(id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	// A power cut may leave a part of the checksum, or zeros: nobody waits until it is on the disk.
	whole := len(was) >= len(sum) && !bytes.Contains(was, []byte{0})
	if whole && string(was) != sum {
		return fmt.Errorf("snapshot %s: %w: the checksum does not match the snapshot metadata", id, ErrDamaged)
	}
	_, r, err := s.Open(id) // raft compares the content's checksum here
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	return r.Close()
}

func (s *snapshotStore) sumFile(id string) string { return filepath.Join(s.dir, id, "meta.sum") }

// describe returns the checksum of a snapshot's description.
func (s *snapshotStore) describe(id string) (string, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, id, "meta.json"))
	return fmt.Sprintf("%08x\n", crc32.Checksum(b, castagnoli)), err
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(v, index, term, c, at, t)
	if err != nil {
		return nil, err
	}
	return &snapshotSink{sink, s}, nil
}

type snapshotSink struct {
	raft.SnapshotSink
	store *snapshotStore
}

// Close implements io.Closer.
func (k *snapshotSink) Close() error {
	if err := k.SnapshotSink.Close(); err != nil {
		return errors.Join(err, k.discard())
	}
	sum, err := k.store.describe(k.ID())
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", k.ID(), err)
	}
	// Without the checksum the snapshot is as good as one of raft's own.
	_ = os.WriteFile(k.store.sumFile(k.ID()), []byte(sum), 0o600)
	return nil
}

// Cancel implements raft.SnapshotSink. Raft's own leaves the files behind if the disk is full
// (hashicorp/raft#714).
func (k *snapshotSink) Cancel() error { return errors.Join(k.SnapshotSink.Cancel(), k.discard()) }

func (k *snapshotSink) discard() error {
	return os.RemoveAll(filepath.Join(k.store.dir, k.ID()+".tmp"))
}
