package observation

import (
	"archive/tar"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The IDs of files that start at the epoch, and one second later.
const olderID, newerID = "1795554000000-0000abcd", "1795554001000-0000abcd"

// putFile writes a file among the observations of a data directory, and returns its path.
func putFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, DirName, name)
	mustSucceed(t, os.MkdirAll(filepath.Dir(path), 0o700))
	mustSucceed(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func wantFiles(t *testing.T, s *Store, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(s.dir)
	mustSucceed(t, err)
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	wantEqual(t, "files", names, want)
}

func TestTidyKeepsTheLongestCopyAndForeignFiles(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	putFile(t, dir, olderID+"-2.obs.zst", "")
	putFile(t, dir, olderID+".obs", "a\nb\n")
	putFile(t, dir, newerID+".obs/notes", "")
	putFile(t, dir, "notes", "")
	for range 2 {
		tidy(t, s, 4000)
		wantFiles(t, s, olderID+"-4.obs.zst", newerID+".obs", "notes")
	}
}

func TestFileSurvivesIfItsReplacementCannotBeWritten(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	putFile(t, dir, olderID+".obs", "a\n")
	tidy(t, s, 4000)
	putFile(t, dir, newerID+".obs", "a\n")
	putFile(t, dir, "file.new/obstacle", "")
	wantPathError(t, s.Tidy(second(4000)), "open")
	hasGrown, err := s.Merge([]Supplement{{olderID, 2, []byte("b\n")}})
	wantPathError(t, err, "open")
	wantEqual(t, "grown", hasGrown, false)
	wantFiles(t, s, olderID+"-2.obs.zst", newerID+".obs", "file.new")
}

func TestDeletedFileIsNeitherDamagedNorExportedNorCompressed(t *testing.T) {
	dir := t.TempDir()
	path := putFile(t, dir, olderID+".obs", "a\n")
	r := NewReader(dir)
	mustSucceed(t, os.Remove(path))
	checkAt(t, r, map[int]string{0: "unknown"})
	wantEqual(t, "warnings", r.Warnings(), nil)
	mustSucceed(t, r.Export(tar.NewWriter(&limitedWriter{}), time.Time{}, nil))
	wantPathError(t, r.files[0].seal(), "open")
}

func wantPathError(t *testing.T, err error, op string) {
	t.Helper()
	if failed, ok := errors.AsType[*fs.PathError](err); !ok || failed.Op != op {
		t.Errorf("got %v, want a failed %s", err, op)
	}
}
