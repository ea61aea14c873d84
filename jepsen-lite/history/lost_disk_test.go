package history

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLoseKeepsOnlyTheArchive(t *testing.T) {
	dir := t.TempDir()
	lb1 := filepath.Join(dir, "lb1")
	for range 2 { // the replacement disk is also lost
		if err := os.MkdirAll(filepath.Join(lb1, "archive", "1"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := Lose(lb1); err != nil {
			t.Fatal(err)
		}
	}
	if err := Lose(lb1); err != nil { // losing a missing directory is not an error
		t.Error(err)
	}
	if _, err := os.Stat(lb1); !os.IsNotExist(err) {
		t.Errorf("%s is still there: %v", lb1, err)
	}
	kept, err := Lost(dir)
	if err != nil || len(kept) != 2 {
		t.Fatalf("the archives %q are left, want 2: %v", kept, err)
	}
	for _, place := range kept {
		if _, err := os.Stat(filepath.Join(place, "archive", "1")); err != nil {
			t.Error(err)
		}
	}
}
