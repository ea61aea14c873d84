package migratetest

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/textfile"
)

// DirFiles is a Files that treats a directory as the root of the file system.
type DirFiles string

func (f DirFiles) path(name string) string {
	return filepath.Join(string(f), name)
}

func (f DirFiles) ReadFile(name string) ([]byte, error) { return textfile.Read(f.path(name), 1<<30) }

func (f DirFiles) Glob(pattern string) ([]string, error) {
	names, err := filepath.Glob(f.path(pattern))
	for i, n := range names {
		names[i] = filepath.ToSlash(strings.TrimPrefix(n, string(f)+string(filepath.Separator)))
	}
	return names, err
}

// SingleFile is a Files that returns the same content for every path.
type SingleFile []byte

func (m SingleFile) ReadFile(string) ([]byte, error) { return m, nil }

func (m SingleFile) Glob(pattern string) ([]string, error) { return []string{pattern}, nil }

// FakeFiles is an in-memory Files that maps paths to contents. The content "-> TARGET" denotes a
// symbolic link.
type FakeFiles map[string]string

func (m FakeFiles) ReadFile(name string) ([]byte, error) {
	text, ok := m[path.Clean(name)]
	if to, link := strings.CutPrefix(text, "-> "); link {
		if !path.IsAbs(to) {
			to = path.Join(path.Dir(name), to)
		}
		return m.ReadFile(to)
	}
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return []byte(text), nil
}

func (m FakeFiles) Glob(pattern string) ([]string, error) {
	found := map[string]bool{}
	for name := range m {
		for ; name != "." && name != "/"; name = path.Dir(name) { // also match parent directories
			if ok, err := path.Match(path.Clean(pattern), name); err != nil {
				return nil, err
			} else if ok {
				found[name] = true
			}
		}
	}
	var names []string
	for name := range found {
		names = append(names, name)
	}
	slices.Sort(names)
	return names, nil
}

func (m FakeFiles) Readlink(name string) (string, error) {
	if to, link := strings.CutPrefix(m[path.Clean(name)], "-> "); link {
		return to, nil
	}
	return "", fs.ErrInvalid
}

// Convert converts the named files and fails the test on error.
func (m FakeFiles) Convert(t *testing.T, o migrate.Options, names ...string) *migrate.Result {
	t.Helper()
	r, err := migrate.Convert(m, names, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// WriteFile creates a file and its directory.
func WriteFile(t *testing.T, name string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, text, 0o600); err != nil {
		t.Fatal(err)
	}
}
