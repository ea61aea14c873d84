package observation

import (
	"path/filepath"
	"testing"
)

// On a full disk, each retry creates a file and fails to write to it.
func TestTidyDeletesEmptyFiles(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	for n := range 10 {
		err := s.createFile(second(10 * n).UnixMilli())
		if err != nil {
			t.Fatal(err)
		}
	}
	tidy(t, s, 100)
	files, err := listFiles(filepath.Join(dir, DirName))
	if err != nil || len(files) != 1 || files[0].id != s.id {
		t.Errorf("%d files are left, want only the current one; error %v", len(files), err)
	}
}
