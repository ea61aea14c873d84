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

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/fsutil"
)

// Name is the name of the file in the data directory.
const Name = "resync.json"

type content struct {
	Workers []fsm.JVMRoute `json:"workers"`
}

// Read returns the workers that the data directory lists. A missing file lists none.
func Read(dir string) ([]fsm.JVMRoute, error) {
	path := filepath.Join(dir, Name)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var c content
	if err := json.Unmarshal(data, &c); err != nil {
		return nil, fmt.Errorf("parse %s: %w", path, err)
	}
	return c.Workers, nil
}

// Write replaces the list atomically and durably.
func Write(dir string, workers []fsm.JVMRoute) error {
	data, err := json.Marshal(content{Workers: workers})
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
