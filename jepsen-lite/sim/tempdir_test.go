package sim

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// Only the directories that killed processes left behind are removed.
func TestLeftoverDirectoriesAreRemoved(t *testing.T) {
	testenv.SkipOnWindows(t, "directory locks")
	parent := t.TempDir()
	left := filepath.Join(parent, tempDirPrefix+"1")
	if err := os.MkdirAll(filepath.Join(left, "7", "lb1"), 0o700); err != nil {
		t.Fatal(err)
	}
	first, remove, err := tempDirIn(parent)
	if err != nil {
		t.Fatal(err)
	}
	second, removeSecond, err := tempDirIn(parent)
	if err != nil {
		t.Fatal(err)
	}
	there := func(dir string) bool { _, err := os.Stat(dir); return err == nil }
	if there(left) || !there(first) || !there(second) {
		t.Errorf("left behind: %t, in use: %t and %t; want false, true, true", there(left), there(first), there(second))
	}
	remove()
	removeSecond()
	if there(first) || there(second) {
		t.Error("a directory is still there after its end")
	}
}
