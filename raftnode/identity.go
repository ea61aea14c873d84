package raftnode

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"uuid"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// identity is the content of replica.json. It identifies the replica for the lifetime of its data
// directory.
type identity struct {
	ID        string    `json:"id"`         // UUID generated at the first start
	ClusterID string    `json:"cluster_id"` // empty until the replica belongs to a cluster
	Created   time.Time `json:"created"`
	Version   string    `json:"version"` // version of the binary that last used the directory

	Removed bool        `json:"removed,omitempty"` // the replica's removal is committed; see resetIfRemoved
	Promise *Promise    `json:"promise,omitempty"` // set only until the cluster is formed
	Known   []knownPeer `json:"known,omitempty"`   // last known names and addresses of the other members
}

// A knownPeer is a persisted record of another member. It lets a replica that starts while the
// others are down display their names and zones, and dial their addresses.
type knownPeer struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`        // host:port of the cluster port
	Zone    string `json:"zone,omitempty"` // the zone that the member names
}

// A Promise is the durable commitment of a replica with an empty log to form one specific cluster
// with one specific set of replicas. See docs/decisions/0022-promises.md.
type Promise struct {
	ClusterID string   `json:"cluster_id"`
	Replicas  []string `json:"replicas"` // sorted IDs; the first forms the cluster
}

func (p *Promise) equal(q *Promise) bool {
	if p == nil || q == nil {
		return p == q
	}
	return p.ClusterID == q.ClusterID && strings.Join(p.Replicas, " ") == strings.Join(q.Replicas, " ")
}

// A dataDir is an open data directory, locked against other processes. It caches replica.json and
// always replaces that file atomically.
type dataDir struct {
	dir   string
	lock  *os.File
	isNew bool // replica.json did not exist

	readOnly bool // the file system was read-only at startup

	writing sync.Mutex // serializes writes to replica.json

	mu      sync.Mutex // guards current; never held during a write
	current identity
}

// openDataDir creates dir if necessary, locks it and reads replica.json. If that file does not
// exist, it generates a new identity, which recordVersion later writes.
func openDataDir(dir string, now time.Time) (*dataDir, error) {
	if err := fsutil.MkdirPrivate(dir); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, readOnly, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	h := &dataDir{dir: dir, lock: lock, readOnly: readOnly}
	err = h.readIdentity(now)
	if err == nil && readOnly && h.current.ClusterID == "" { // a read-only directory without a cluster has no state to route traffic with
		err = fmt.Errorf("data directory %s: %w", dir, syscall.EROFS)
	}
	if err != nil {
		_ = h.close()
		return nil, err
	}
	return h, nil
}

func (h *dataDir) readIdentity(now time.Time) error {
	b, err := os.ReadFile(h.identityPath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		h.isNew = true
		h.current = identity{ID: uuid.New().String(), Created: now.UTC()}
		if planted.SameID.On() {
			hash := sha256.Sum256([]byte(h.dir))
			h.current.ID = uuid.UUID(hash[:16]).String()
		}
		return nil
	case err != nil:
		return err
	}
	if err := json.Unmarshal(b, &h.current); err != nil {
		return fmt.Errorf("%s: %w", h.identityPath(), err)
	}
	if _, err := uuid.Parse(h.current.ID); err != nil {
		return fmt.Errorf("%s: id %q: %w", h.identityPath(), h.current.ID, err)
	}
	return nil
}

// recordVersion writes the binary's version to replica.json, creating the file for a new identity.
// It must be called only after the log is known to belong to this identity.
func (h *dataDir) recordVersion(version string) error {
	if h.readOnly || (!h.isNew && h.identity().Version == version) {
		return nil
	}
	return h.updateIdentity(func(is *identity) error {
		is.Version = version
		return nil
	})
}

func (h *dataDir) identityPath() string { return filepath.Join(h.dir, "replica.json") }

// identity returns the content of replica.json. The caller must not modify the data that it
// references.
func (h *dataDir) identity() identity {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.current
}

// updateIdentity applies f to a copy of the identity and writes the result to disk. If f returns an
// error, nothing changes and that error is returned unwrapped.
func (h *dataDir) updateIdentity(f func(*identity) error) error {
	h.writing.Lock()
	defer h.writing.Unlock()
	next := h.identity()
	if err := f(&next); err != nil {
		return err
	}
	if err := h.writeIdentity(next); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.current = next
	return nil
}

// writeIdentity replaces replica.json atomically, so that a power failure cannot leave a partial
// promise.
func (h *dataDir) writeIdentity(is identity) error {
	b, err := json.MarshalIndent(is, "", "  ")
	if err != nil {
		return err
	}
	err = fsutil.WriteAtomically(h.identityPath(), append(b, '\n'))
	if err == nil {
		err = fsutil.SyncDir(h.dir)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", h.identityPath(), err)
	}
	return nil
}

func (h *dataDir) close() error { return fsutil.Unlock(h.lock) }

// lockDir takes an exclusive lock on dir. The lock file is never deleted, because two processes
// could then lock different files of the same name.
func lockDir(dir string) (f *os.File, readOnly bool, err error) {
	path := filepath.Join(dir, "lock")
	f, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if oserr.Is(err, syscall.EROFS) {
		if existing, openErr := os.Open(path); openErr == nil { // the lock needs no write access
			f, err = existing, nil
			readOnly = true
		}
	}
	if err != nil {
		return nil, false, fmt.Errorf("data directory: %w", err)
	}
	if err := fsutil.TryLock(f); err != nil {
		holder, _ := os.ReadFile(path)
		_ = f.Close()
		if errors.Is(err, fsutil.ErrLocked) {
			return nil, false, fmt.Errorf("%s: %w by process %s", dir, logstore.ErrInUse, strings.TrimSpace(string(holder)))
		}
		return nil, false, fmt.Errorf("lock %s: %w", path, err)
	}
	if readOnly {
		return f, true, nil
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	if err != nil {
		_ = fsutil.Unlock(f)
		return nil, false, fmt.Errorf("write %s: %w", path, err)
	}
	return f, false, nil
}
