package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/transport"
	"github.com/quorate/quorate/test/testenv"
)

func TestDirectoryIsTaken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1")
		_, err := Open(r.cfg)
		if err == nil || !strings.Contains(err.Error(), "in use by process ") {
			t.Errorf("opened twice: %v", err)
		}
		c.stop(r)
		again, err := Open(r.cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := again.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestLogIsGone(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.awaitReady(r)
		c.stop(r)
		if err := os.RemoveAll(r.cfg.Dir + "/raft"); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(r.cfg); !errors.Is(err, ErrLostLog) {
			t.Errorf("opened without its log: %v", err)
		}
	})
}

// A replica that has lost replica.json must not start with a new ID, because its old ID would
// remain in the log as a voter that never responds.
func TestIdentityIsGone(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.awaitReady(r)
		c.stop(r)
		file := filepath.Join(r.cfg.Dir, "replica.json")
		was, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		for range 2 { // try twice, to check that the failed start did not create replica.json
			_, err := Open(r.cfg)
			if !errors.Is(err, ErrLostIdentity) || !strings.Contains(err.Error(), "restore replica.json, or run `"+textfmt.MoveCommand(r.cfg.Dir, r.cfg.Dir+"-damaged")) {
				t.Errorf("opened without replica.json: %v", err)
			}
		}
		if err := os.WriteFile(file, was, 0o600); err != nil {
			t.Fatal(err)
		}
		again, err := Open(r.cfg)
		if err != nil || again.ID() != r.ID() {
			t.Fatalf("with replica.json put back: %v", err)
		}
		again.Close()
	})
}

// An empty log without replica.json is not an error; an aborted first start leaves one behind.
func TestEmptyLogWithoutIdentity(t *testing.T) {
	dir := t.TempDir()
	if err := openStore(t, dir).Close(); err != nil {
		t.Fatal(err)
	}
	r, err := Open(Config{Dir: dir, Name: "lb1"})
	if err != nil {
		t.Fatal(err)
	}
	id := r.ID()
	r.Close()
	if r, err = Open(Config{Dir: dir, Name: "lb1"}); err != nil || r.ID() != id {
		t.Fatalf("opened again: %v", err)
	}
	r.Close()
}

func TestDuplicateStops(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		copied := filepath.Join(c.dir, "copy")
		eventually(t, "a whole copy", func() bool { // retry, because the running replica may replace a file during the copy
			return os.RemoveAll(copied) == nil && os.CopyFS(copied, os.DirFS(trio[0].cfg.Dir)) == nil
		})
		second := c.open("copy", func(c *Config) { c.Name = "lb1" })
		c.run(second)
		if err := c.awaitExit(second); !errors.Is(err, transport.ErrDuplicateID) {
			t.Errorf("the copy ends with: %v", err)
		}
		mustPropose(t, trio[1], configCommand("w1"))
	})
}

func TestDataDirPersistsIdentity(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "data")
	h, err := datadir.Open(dir, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := h.RecordVersion("1"); err != nil {
		t.Fatal(err)
	}
	id := h.Identity().ID
	if err := h.UpdateIdentity(func(is *datadir.Identity) error { is.ClusterID = "c"; return nil }); err != nil {
		t.Fatal(err)
	}
	fails := errors.New("no")
	if err := h.UpdateIdentity(func(is *datadir.Identity) error { is.ClusterID = "d"; return fails }); err != fails || h.Identity().ClusterID != "c" {
		t.Errorf("a refused change: %v, %q", err, h.Identity().ClusterID)
	}
	if err := h.Close(); err != nil {
		t.Fatal(err)
	}
	h, err = datadir.Open(dir, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := h.RecordVersion("2"); err != nil {
		t.Fatal(err)
	}
	if is := h.Identity(); is.ID != id || is.ClusterID != "c" || is.Version != "2" {
		t.Errorf("%+v", is)
	}
	h.Close()
	files, _ := os.ReadDir(dir)
	if len(files) != 2 { // expect only replica.json and the lock file
		t.Errorf("left behind: %v", files)
	}
	if err := os.WriteFile(filepath.Join(dir, "replica.json"), []byte(`{"id":"x"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := datadir.Open(dir, time.Now()); err == nil || !strings.Contains(err.Error(), "replica.json: id") {
		t.Errorf("an id that is none: %v", err)
	}
}
