// Package resyncfile stores the workers that a replica must ask for their contexts after its next
// start. The file is local to the replica, and earlier versions ignore it.
package resyncfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/fsutil"
)

// Name is the name of the file in the data directory.
const Name = "resync.json"

// Content is what the file stores.
type Content struct {
	Workers   []fsm.JVMRoute `json:"workers"`
	Deferred  []fsm.JVMRoute `json:"deferred,omitempty"` // asked only on a connection that they keep open
	Displaced []Displaced    `json:"displaced,omitempty"`
	Paths     []fsm.Path     `json:"paths,omitempty"` // of the contexts that the workers have, but the log lacks
}

// Displaced is a stored context whose address now belongs to a worker without that application.
type Displaced struct {
	Worker fsm.JVMRoute `json:"worker"`
	Since  int64        `json:"since"` // fsm.Node.Since, which identifies the stored registration
	Alias  string       `json:"alias"` // the first of its virtual host
	Path   fsm.Path     `json:"path"`
}

// Equal reports whether both have the same lists.
func (c Content) Equal(other Content) bool {
	return slices.Equal(c.Workers, other.Workers) && slices.Equal(c.Deferred, other.Deferred) &&
		slices.Equal(c.Displaced, other.Displaced) && slices.Equal(c.Paths, other.Paths)
}

// Read returns the content of the file in a data directory. A missing file counts as empty.
func Read(dir string) (Content, error) {
	path := filepath.Join(dir, Name)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Content{}, nil
	}
	if err != nil {
		return Content{}, err
	}
	var c Content
	if err := json.Unmarshal(data, &c); err != nil {
		return Content{}, fmt.Errorf("parse %s: %w", path, err)
	}
	return c, nil
}

// Write replaces the file atomically and durably.
func Write(dir string, c Content) error {
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := fsutil.WriteAtomically(filepath.Join(dir, Name), data); err != nil {
		return err
	}
	return fsutil.SyncDir(dir)
}

// AllWorkers returns the workers in st that have registered themselves.
func AllWorkers(st *fsm.State) (workers []fsm.JVMRoute) {
	for _, n := range st.Nodes() {
		if n.Removed == 0 && !n.Config.Fixed {
			workers = append(workers, n.Route)
		}
	}
	return workers
}
