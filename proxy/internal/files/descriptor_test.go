//go:build !windows

package files

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// replaceWithLarge replaces a file with a large one that repeats a letter.
func (s site) replaceWithLarge(name, letter string) {
	temporary := filepath.Join(s.root, "temporary")
	content := []byte(strings.Repeat(letter, maxSmallFile+1))
	if err := errors.Join(os.WriteFile(temporary, content, 0o644), os.Rename(temporary, filepath.Join(s.root, name))); err != nil {
		s.t.Fatal(err)
	}
}

func wantLetter(t *testing.T, f *File, letter string) {
	t.Helper()
	if got, err := io.ReadAll(f.Reader()); err != nil || string(got) != strings.Repeat(letter, maxSmallFile+1) {
		t.Errorf("got %d bytes of %.1q (%v), want %s", len(got), got, err, letter)
	}
}

func TestLargeFileStaysOpenUntilItsLastUserIsDone(t *testing.T) {
	s := newSite(t)
	s.replaceWithLarge("a", "1")
	s.open("a").Close()
	first := s.open("a")
	second := s.open("a")
	shared := first.open
	if second.open != shared {
		t.Fatal("a repeated file is opened again")
	}
	s.replaceWithLarge("a", "2")
	replaced := s.open("a")
	wantLetter(t, replaced, "2")
	first.Close()
	first.Close()
	wantLetter(t, second, "1")
	second.Close()

	s.Expire()
	wantLetter(t, replaced, "2")
	last := replaced.open
	replaced.Close()
	for _, d := range []*descriptor{shared, last} {
		if _, err := d.file.Stat(); !errors.Is(err, os.ErrClosed) {
			t.Errorf("a file without users is still open: %v", err)
		}
	}
}

func TestCacheKeepsFewFilesOpen(t *testing.T) {
	s := newSite(t)
	defer s.Expire()
	for i := range maxOpenFiles + 1 {
		name := strconv.Itoa(i)
		s.replaceWithLarge(name, "1")
		s.open(name).Close()
		s.open(name).Close()
		if want := i < maxOpenFiles; s.isCached(name) != want {
			t.Errorf("file %d: want cached = %t", i, want)
		}
	}
}
