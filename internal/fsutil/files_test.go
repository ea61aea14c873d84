package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectContent(t *testing.T, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(name); err != nil || string(got) != want {
		t.Errorf("%s contains %q (%v), want %q", name, got, err, want)
	}
}

func TestOpenFileCanBeRenamed(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	must(t, os.WriteFile(name, []byte("one\n"), 0o600))
	f, err := OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	must(t, err)
	defer f.Close()
	must(t, os.Rename(name, name+".1"))
	_, err = f.WriteString("two\n")
	must(t, err)
	must(t, f.Close())
	expectContent(t, name+".1", "one\ntwo\n")
}

func TestWriteAtomicallyLeavesOnlyTheNewFile(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "file")
	for _, content := range []string{"the first", "second"} {
		must(t, WriteAtomically(name, []byte(content)))
		expectContent(t, name, content)
	}
	if list, _ := os.ReadDir(dir); len(list) != 1 {
		t.Errorf("the directory contains %v", list)
	}
}

func TestTryLockExcludesUntilUnlock(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	must(t, os.WriteFile(name, []byte("holder"), 0o600))
	first, err := os.Open(name)
	must(t, err)
	defer first.Close()
	second, err := os.Open(name)
	must(t, err)
	defer second.Close()
	must(t, TryLock(first))
	if err := TryLock(second); !errors.Is(err, ErrLocked) {
		t.Errorf("second lock: %v, want ErrLocked", err)
	}
	expectContent(t, name, "holder")
	must(t, Unlock(first))
	must(t, TryLock(second))
}

func TestPermissions(t *testing.T) {
	parent := t.TempDir()
	testenv.Chmod(t, parent, 0o777)
	name, dir := filepath.Join(parent, "secret"), filepath.Join(parent, "a", "b")
	must(t, WritePrivate(name, []byte("x")))
	must(t, MkdirPrivate(dir))
	for _, private := range []string{name, dir} {
		if mode, err := Permissions(private); err != nil || mode&0o077 != 0 {
			t.Errorf("%s: mode %v (%v), want no access for others", private, mode, err)
		}
	}
	name = filepath.Join(dir, "file")
	must(t, WritePrivate(name, nil))
	for _, want := range []fs.FileMode{0o644, 0o666, 0o600} {
		testenv.Chmod(t, name, want)
		if mode, err := Permissions(name); err != nil || mode != want {
			t.Errorf("mode %v (%v), want %v", mode, err, want)
		}
	}
	if err := MkdirPrivate(name); err == nil {
		t.Error("MkdirPrivate accepted a file")
	}
}

func TestFree(t *testing.T) {
	dir := t.TempDir()
	if free, err := Free(dir); err != nil || free == 0 {
		t.Errorf("Free = %d, %v", free, err)
	}
	if _, err := Free(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Free of a missing directory: %v", err)
	}
}

func TestCheckWritableLeavesNothingBehind(t *testing.T) {
	dir := t.TempDir()
	if err := CheckWritable(filepath.Join(dir, "new")); err != nil {
		t.Error(err)
	}
	if err := CheckWritable(filepath.Join(dir, "missing", "new")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("in a missing directory: %v", err)
	}
	if CheckWritable(dir) == nil {
		t.Error("a directory counts as a writable file")
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the directory contains %v: %v", entries, err)
	}
}
