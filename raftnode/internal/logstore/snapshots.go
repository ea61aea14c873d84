package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
)

// snapshotStore adds a metadata checksum to Raft's file snapshot store. Raft's own checksum covers
// a snapshot's data, but not its index, term and configuration. The additional checksum is stored
// in meta.sum, next to meta.json.
type snapshotStore struct {
	raft.SnapshotStore
	dir string
}

// openSnapshots opens the snapshot store in the "snapshots" subdirectory of dir.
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

// A badSnapshot is a snapshot that cannot be restored. The end field is the position of its last
// entry.
type badSnapshot struct {
	id  string
	end position
	err error
}

// findDamaged verifies all snapshots and returns the corrupt ones. It returns an error only for I/O
// failures.
func (s *snapshotStore) findDamaged() ([]badSnapshot, error) {
	list, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	var bad []badSnapshot
	for _, d := range list {
		if isIncomplete(d.Name()) {
			continue
		}
		err := s.verifySnapshot(d.Name())
		if errno, system := oserr.Errno(err); system && errno != syscall.ENOENT {
			return nil, err
		}
		if err != nil {
			b := badSnapshot{id: d.Name(), err: err}
			_, _ = fmt.Sscanf(b.id, "%d-%d-", &b.end.term, &b.end.index) // Raft names snapshots TERM-INDEX-TIME
			bad = append(bad, b)
		}
	}
	return bad, nil
}

// isIncomplete reports whether a snapshot directory was still being written.
func isIncomplete(name string) bool { return filepath.Ext(name) == ".tmp" }

// removeHalfSnapshots deletes incomplete snapshots left by a crash, which Raft never cleans up.
func removeHalfSnapshots(dir string) error {
	half, err := fs.Glob(os.DirFS(dir), "snapshots/*.tmp")
	for _, name := range half {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// verifySnapshot verifies the checksums of a snapshot's metadata and data.
func (s *snapshotStore) verifySnapshot(id string) error {
	sum, err := s.metaChecksum(id)
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	was, err := os.ReadFile(s.sumFile(id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	// meta.sum is not synced, so a power failure can leave it truncated or zero-filled. Ignore it
	// in that case.
	whole := len(was) >= len(sum) && !bytes.Contains(was, []byte{0})
	if whole && string(was) != sum {
		return fmt.Errorf("snapshot %s: %w: the checksum does not match the snapshot metadata", id, ErrDamaged)
	}
	_, r, err := s.Open(id) // Open verifies the checksum of the data
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	return r.Close()
}

func (s *snapshotStore) sumFile(id string) string { return filepath.Join(s.dir, id, "meta.sum") }

// metaChecksum returns the checksum of a snapshot's meta.json, formatted as in meta.sum.
func (s *snapshotStore) metaChecksum(id string) (string, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, id, "meta.json"))
	return fmt.Sprintf("%08x\n", crc32.Checksum(b, castagnoli)), err
}

// Open implements raft.SnapshotStore. On Windows, it reopens the data with fsutil.Open, so that Raft
// can delete an old snapshot that is still being sent to a follower.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, verified, err := s.SnapshotStore.Open(id)
	if err != nil || runtime.GOOS != "windows" {
		return meta, verified, err
	}
	defer verified.Close()
	f, err := fsutil.Open(filepath.Join(s.dir, id, "state.bin"))
	if err != nil {
		return nil, nil, err
	}
	return meta, f, nil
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
		return errors.Join(err, k.removeTemp())
	}
	sum, err := k.store.metaChecksum(k.ID())
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", k.ID(), err)
	}
	// Ignore errors: the snapshot is valid without the additional checksum.
	_ = os.WriteFile(k.store.sumFile(k.ID()), []byte(sum), 0o600)
	if runtime.GOOS == "windows" { // Raft syncs the directory only on the other platforms
		return fsutil.SyncDir(k.store.dir)
	}
	return nil
}

// Cancel implements raft.SnapshotSink. It also deletes the temporary directory, which Raft's sink
// leaves behind if the disk is full (hashicorp/raft#714).
func (k *snapshotSink) Cancel() error { return errors.Join(k.SnapshotSink.Cancel(), k.removeTemp()) }

func (k *snapshotSink) removeTemp() error {
	return os.RemoveAll(filepath.Join(k.store.dir, k.ID()+".tmp"))
}
