package raftnode

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testenv"
)

// Data directories of the first release (commit 0c5daa0) open without loss.
// testdata/released.tar.gz contains two, each written by that binary as a standalone replica with
// cluster.snapshot_threshold 8 and cluster.trailing_logs 4. Three workers were registered with
// curl, each with the context /shop and a load factor. After the snapshot, app-3's context was
// stopped and app-1's load factor was set to 50. One replica was then shut down gracefully, and the
// other was killed.
func TestReleasedDirectories(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := t.TempDir()
	unpack(t, filepath.Join("testdata", "released.tar.gz"), dir)
	for _, name := range []string{"stopped", "killed"} {
		t.Run(name, func(t *testing.T) {
			c := newSocketCluster(t, nil)
			r := c.open("lb1", func(c *Config) {
				c.Dir, c.Listen, c.Secrets, c.Join = filepath.Join(dir, name), "", nil, nil
			})
			boot := r.State()
			if boot.Index != 15 || boot.State.Hash() != boot.State.HashFromNothing() {
				t.Errorf("it opens at index %d", boot.Index)
			}
			for worker, load := range map[string]int{"app-1": 50, "app-2": 92, "app-3": 93} {
				if got := loadOf(r, worker); got != load {
					t.Errorf("%s has load %d, not %d", worker, got, load)
				}
			}
			c.run(r)
			c.awaitReady(r)
			added := configCommand("app-4")
			added.Config.Host = "127.0.0.4" // its port depends on the order of the tests, and can be that of a stored worker
			mustPropose(t, r, added)
			eventually(t, "its history reaches from the first entry to the new ones", func() bool {
				all, err := wholeHistory(r, r.State().Index)
				return err == nil && all[boot.Index] == boot.State.Hash()
			})
		})
	}
}

// unpack extracts a tar.gz file into dir.
func unpack(t *testing.T, file, dir string) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, h.Name)
		if h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			var b []byte
			if b, err = io.ReadAll(r); err == nil {
				err = os.WriteFile(path, b, 0o600)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
