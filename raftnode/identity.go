package raftnode

import (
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

	"github.com/google/uuid"

	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/raftnode/internal/fsutil"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// identity is the content of replica.json: who this replica is, for as long as its data
// directory lives.
type identity struct {
	ID        string    `json:"id"`         // UUID, made on first start
	ClusterID string    `json:"cluster_id"` // "" until it belongs to a cluster
	Created   time.Time `json:"created"`
	Version   string    `json:"version"` // of the program that last ran here

	Promise *Promise `json:"promise,omitempty"` // given before the cluster was formed
	Known   []known  `json:"known,omitempty"`   // the other members, as last heard of
}

// known is another member. With it a replica that starts while the others are down can still say
// who they are and where it looks for them.
type known struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"` // host:port of the cluster port
}

// Promise is what a replica with an empty log gives once: that it will form this cluster with
// these replicas, and no other one. See docs/decisions/0022-promises.md.
type Promise struct {
	ClusterID string   `json:"cluster_id"`
	Replicas  []string `json:"replicas"` // ids, sorted; the first one forms the cluster
}

func (p *Promise) equal(q *Promise) bool {
	if p == nil || q == nil {
		return p == q
	}
	return p.ClusterID == q.ClusterID && strings.Join(p.Replicas, " ") == strings.Join(q.Replicas, " ")
}

// home is the data directory. One process at a time holds it. replica.json is always replaced as
// a whole.
type home struct {
	dir  string
	lock *os.File
	made bool // there was no replica.json

	readOnly bool // the file system was read-only at the start

	writing sync.Mutex // orders writers of the file

	mu sync.Mutex // guards is; never held during a write
	is identity
}

// openHome makes dir if necessary, locks it and reads replica.json. If there is none it makes a
// new identity, which claim writes.
func openHome(dir string, now time.Time) (*home, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, readOnly, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	h := &home{dir: dir, lock: lock, readOnly: readOnly}
	err = h.read(now)
	if err == nil && readOnly && h.is.ClusterID == "" { // there is no state to serve from
		err = fmt.Errorf("data directory %s: %w", dir, syscall.EROFS)
	}
	if err != nil {
		_ = h.close()
		return nil, err
	}
	return h, nil
}

func (h *home) read(now time.Time) error {
	b, err := os.ReadFile(h.path())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		h.made, h.is = true, identity{ID: uuid.NewString(), Created: now.UTC()}
		if planted.SameID.On() {
			h.is.ID = uuid.NewSHA1(uuid.Nil, []byte(h.dir)).String()
		}
		return nil
	case err != nil:
		return err
	}
	if err := json.Unmarshal(b, &h.is); err != nil {
		return fmt.Errorf("%s: %w", h.path(), err)
	}
	if _, err := uuid.Parse(h.is.ID); err != nil {
		return fmt.Errorf("%s: id %q: %w", h.path(), h.is.ID, err)
	}
	return nil
}

// claim writes that this version of the program runs here from now on, and the identity if it is
// new. It is called once the log is known to belong to this identity.
func (h *home) claim(version string) error {
	if h.readOnly || !h.made && h.get().Version == version {
		return nil
	}
	return h.change(func(is *identity) error {
		is.Version = version
		return nil
	})
}

func (h *home) path() string { return filepath.Join(h.dir, "replica.json") }

// get returns what replica.json says. The caller must not modify what it points to.
func (h *home) get() identity {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.is
}

// change lets f change a copy of the identity and writes it to the disk. After an error of f,
// which change returns as it is, everything is as it was.
func (h *home) change(f func(*identity) error) error {
	h.writing.Lock()
	defer h.writing.Unlock()
	next := h.get()
	if err := f(&next); err != nil {
		return err
	}
	if err := h.write(next); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.is = next
	return nil
}

// write replaces the file as a whole, so that a power cut cannot leave half a promise.
func (h *home) write(is identity) error {
	b, err := json.MarshalIndent(is, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(h.dir, "replica-*.tmp")
	if err != nil {
		return fmt.Errorf("write %s: %w", h.path(), err)
	}
	defer os.Remove(f.Name())
	_, err = f.Write(append(b, '\n'))
	if err == nil {
		err = f.Sync()
	}
	if e := f.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(f.Name(), h.path())
	}
	if err == nil {
		err = fsutil.SyncDir(h.dir)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", h.path(), err)
	}
	return nil
}

func (h *home) close() error { return h.lock.Close() }

// lockDir takes the directory for this process. The lock file is never removed: otherwise two
// processes could lock two files of the same name.
func lockDir(dir string) (f *os.File, readOnly bool, err error) {
	path := filepath.Join(dir, "lock")
	f, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, syscall.EROFS) {
		if existing, openErr := os.Open(path); openErr == nil { // flock needs no write access
			f, readOnly, err = existing, true, nil
		}
	}
	if err != nil {
		return nil, false, fmt.Errorf("data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		holder, _ := os.ReadFile(path)
		_ = f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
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
		_ = f.Close()
		return nil, false, fmt.Errorf("write %s: %w", path, err)
	}
	return f, false, nil
}
