// Package datadir manages the files of a data directory beside the Raft log and the archive: the lock, the replica's
// identity and the ballast.
package datadir

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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

// Identity is the content of replica.json. It identifies the replica for the lifetime of its data
// directory.
type Identity struct {
	ID        string    `json:"id"`         // UUID generated at the first start
	ClusterID string    `json:"cluster_id"` // empty until the replica belongs to a cluster
	Created   time.Time `json:"created"`
	Version   string    `json:"version"` // version of the binary that last used the directory

	Removed bool        `json:"removed,omitempty"` // the replica's removal is committed; see raftnode's resetIfRemoved
	Promise *Promise    `json:"promise,omitempty"` // set only until the cluster is formed
	Known   []KnownPeer `json:"known,omitempty"`   // last known names and addresses of the other members
}

// A KnownPeer is a persisted record of another member. It lets a replica that starts while the
// others are down display their names and zones, and dial their addresses.
type KnownPeer struct {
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

// Equal reports whether two promises are the same. Either can be nil.
func (p *Promise) Equal(q *Promise) bool {
	if p == nil || q == nil {
		return p == q
	}
	return p.ClusterID == q.ClusterID && strings.Join(p.Replicas, " ") == strings.Join(q.Replicas, " ")
}

// A Dir is an open data directory, locked against other processes. It caches replica.json and
// always replaces that file atomically.
type Dir struct {
	dir   string
	lock  *os.File
	IsNew bool // replica.json did not exist

	ReadOnly bool // the file system was read-only at startup

	writing sync.Mutex // serializes writes to replica.json

	mu      sync.Mutex // guards current; never held during a write
	current Identity
}

// Open creates dir if necessary, locks it and reads replica.json. If that file does not
// exist, it generates a new identity, which RecordVersion later writes.
func Open(dir string, now time.Time) (*Dir, error) {
	if err := fsutil.MkdirPrivate(dir); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, readOnly, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	d := &Dir{dir: dir, lock: lock, ReadOnly: readOnly}
	err = d.readIdentity(now)
	if err == nil && readOnly && d.current.ClusterID == "" { // a read-only directory without a cluster has no state to route traffic with
		err = fmt.Errorf("data directory %s: %w", dir, syscall.EROFS)
	}
	if err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}

func (d *Dir) readIdentity(now time.Time) error {
	b, err := os.ReadFile(d.identityPath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d.IsNew = true
		d.current = Identity{ID: uuid.New().String(), Created: now.UTC()}
		if planted.SameID.On() {
			hash := sha256.Sum256([]byte(d.dir))
			d.current.ID = uuid.UUID(hash[:16]).String()
		}
		return nil
	case err != nil:
		return err
	}
	if err := json.Unmarshal(b, &d.current); err != nil {
		return fmt.Errorf("%s: %w", d.identityPath(), err)
	}
	if _, err := uuid.Parse(d.current.ID); err != nil {
		return fmt.Errorf("%s: id %q: %w", d.identityPath(), d.current.ID, err)
	}
	return nil
}

// RecordVersion writes the binary's version to replica.json, creating the file for a new identity.
// It must be called only after the log is known to belong to this identity.
func (d *Dir) RecordVersion(version string) error {
	if d.ReadOnly || (!d.IsNew && d.Identity().Version == version) {
		return nil
	}
	return d.UpdateIdentity(func(is *Identity) error {
		is.Version = version
		return nil
	})
}

func (d *Dir) identityPath() string { return filepath.Join(d.dir, "replica.json") }

// Identity returns the content of replica.json. The caller must not modify the data that it
// references.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current
}

// UpdateIdentity applies f to a copy of the identity and writes the result to disk. If f returns an
// error, nothing changes and that error is returned unwrapped.
func (d *Dir) UpdateIdentity(f func(*Identity) error) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	next := d.Identity()
	if err := f(&next); err != nil {
		return err
	}
	if err := d.writeIdentity(next); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current = next
	return nil
}

// writeIdentity replaces replica.json atomically, so that a power failure cannot leave a partial
// promise.
func (d *Dir) writeIdentity(is Identity) error {
	b, err := json.MarshalIndent(is, "", "  ")
	if err != nil {
		return err
	}
	err = fsutil.WriteAtomically(d.identityPath(), append(b, '\n'))
	if err == nil {
		err = fsutil.SyncDir(d.dir)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", d.identityPath(), err)
	}
	return nil
}

// Close unlocks the directory.
func (d *Dir) Close() error { return fsutil.Unlock(d.lock) }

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

// CopyIdentityTo saves a copy of replica.json in dir.
func (d *Dir) CopyIdentityTo(dir string) error {
	b, err := os.ReadFile(d.identityPath())
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "replica.json"), b, 0o600)
	}
	return err
}

// IsValidRequest reports whether p names a cluster, comes from the replica with the lowest ID in it,
// and includes the recipient. p must list at least one replica.
func (p *Promise) IsValidRequest(from, to string) bool {
	if p.ClusterID == "" || !slices.IsSorted(p.Replicas) {
		return false
	}
	return p.Replicas[0] == from && slices.Contains(p.Replicas, to)
}
