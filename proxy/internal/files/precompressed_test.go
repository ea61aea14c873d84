package files

import (
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/internal/compress"
)

// writeWithSibling writes a file and its gzip sibling.
func (s site) writeWithSibling(name string, content []byte) {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	w.Write(content)
	name = filepath.Join(s.root, name)
	if err := errors.Join(w.Close(), os.WriteFile(name, content, 0o644), os.WriteFile(name+".gz", compressed.Bytes(), 0o644)); err != nil {
		s.t.Fatal(err)
	}
}

func TestLookupNamesTheSiblingAndAnOutdatedOne(t *testing.T) {
	s := newSite(t, "a.txt.br")
	s.writeWithSibling("a.txt", []byte("text"))
	var accepted compress.Accepted
	accepted.Add("gzip, zstd, br")
	l := Lookup{File: s.open("a.txt"), Path: "/a.txt"}
	s.preferSibling(&l, s.root, accepted)
	defer l.File.Close()
	detail, _ := l.Describe(s.root)
	for _, want := range []string{"a.txt.gz: ", "bytes, text/plain", "Content-Encoding gzip", "a.txt.br is not used"} {
		if !strings.Contains(detail, want) {
			t.Errorf("%q lacks %q", detail, want)
		}
	}
}

func TestFileThatASiblingReplacesIsClosed(t *testing.T) {
	s := newSite(t)
	s.writeWithSibling("a.txt", make([]byte, maxSmallFile+1))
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
