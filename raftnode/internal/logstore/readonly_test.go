package logstore

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/oserr"
)

// contentsOf returns all files and directories below dir.
func contentsOf(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		b, _ := os.ReadFile(path) // empty for a directory
		all[path] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestOpenReadOnly(t *testing.T) {
	for _, c := range []struct {
		name     string
		snapshot position
		leftover string // name of an empty directory to create among the snapshots
		want     string // expected log content; empty if Open must return ErrDamaged
	}{
		{"matching snapshot", position{2, 1}, "", "1:1 2:1 3:1"},
		{"snapshot that replaces the log", position{2, 2}, "", "[2:2]"},
		{"incomplete snapshot", position{2, 1}, "1-9-1.tmp", "1:1 2:1 3:1"},
		{"damaged snapshot within the log", position{2, 1}, "1-3-1", "1:1 2:1 3:1"},
		{"damaged snapshot beyond the log", position{2, 1}, "1-9-1", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			s := openTestStore(t, dir)
			if err := s.StoreLogs(entries(1, 3, 1)); err != nil {
				t.Fatal(err)
			}
			createSnapshot(t, s.Snapshots, 1, 1)
			createSnapshot(t, s.Snapshots, c.snapshot.index, c.snapshot.term)
			if err := errors.Join(s.Close(), os.MkdirAll(filepath.Join(dir, "raft", "snapshots", c.leftover), 0o700)); err != nil {
				t.Fatal(err)
			}
			before := contentsOf(t, dir)

			s, err := Open(Config{Dir: dir, ReadOnly: true})
			if c.want == "" {
				if !errors.Is(err, ErrDamaged) {
					t.Fatalf("got %v, want ErrDamaged", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := formatLog(t, s); got != c.want {
				t.Errorf("the log is %q, want %q", got, c.want)
			}
			if err := s.Unwritten(); !errors.Is(err, ErrUnwritable) || !oserr.Is(err, syscall.EROFS) {
				t.Errorf("Unwritten returns %v", err)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
			if !maps.Equal(before, contentsOf(t, dir)) {
				t.Error("the directory has changed")
			}
		})
	}
}
