package files

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/internal/compress"
)

func TestLookupNamesTheSiblingAndAnOutdatedOne(t *testing.T) {
	s := newSite(t, "a.txt", "a.txt.br", "a.txt.gz")
	for name, second := range map[string]int64{"a.txt.br": 1, "a.txt": 2, "a.txt.gz": 2} {
		if err := os.Chtimes(filepath.Join(s.root, name), time.Time{}, time.Unix(second, 0)); err != nil {
			t.Fatal(err)
		}
	}
	file, err := s.Open(s.root, "/a.txt", false)
	if err != nil {
		t.Fatal(err)
	}
	var accepted compress.Accepted
	accepted.Add("gzip, zstd, br")
	l := Lookup{File: file, Path: "/a.txt"}
	s.preferSibling(&l, s.root, accepted)
	defer l.File.Close()
	detail, _ := l.Describe(s.root)
	for _, want := range []string{"a.txt.gz: 8 bytes, text/plain", "Content-Encoding gzip", "a.txt.br is not used"} {
		if !strings.Contains(detail, want) {
			t.Errorf("%q lacks %q", detail, want)
		}
	}
}

func TestFileThatASiblingReplacesIsClosed(t *testing.T) {
	s := newSite(t, "a.txt.gz")
	name := filepath.Join(s.root, "a.txt")
	err := errors.Join(os.WriteFile(name, make([]byte, maxSmallFile+1), 0o644), os.Chtimes(name, modified, modified))
	if err != nil {
		t.Fatal(err)
	}
	var accepted compress.Accepted
	accepted.Add("gzip")
	l := Lookup{File: s.open("a.txt"), Path: "/a.txt"}
	replaced := l.File.open.file
	s.preferSibling(&l, s.root, accepted)
	defer l.File.Close()
	if !errors.Is(replaced.Close(), os.ErrClosed) {
		t.Error("the file has stayed open")
	}
}
