package allowdir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"github.com/quorate/quorate/test/testenv"
)

// A tree is a temporary directory whose subdirectory www is allowed. Each file contains its own name.
type tree struct {
	t   *testing.T
	dir string
	Policy
}

func newTree(t *testing.T, files ...string) *tree {
	x := &tree{t: t, dir: t.TempDir()}
	x.write(files...)
	x.Configure(Config{Allowed: []string{x.path("www")}})
	return x
}

func (x *tree) path(name string) string { return filepath.Join(x.dir, name) }

func (x *tree) write(names ...string) {
	x.t.Helper()
	for _, name := range names {
		if err := errors.Join(os.MkdirAll(filepath.Dir(x.path(name)), 0o755), os.WriteFile(x.path(name), []byte(name), 0o644)); err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *tree) link(create func(string, string) error, target, name string) {
	x.t.Helper()
	if err := create(target, x.path(name)); err != nil {
		x.t.Skip("cannot create links:", err)
	}
}

func contents(f *os.File, _ fs.FileInfo, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	return string(b), err
}

// openTwice opens a file twice, because the second call can take the direct way. It reports a difference.
func (x *tree) openTwice(root, name string) (string, error) {
	x.t.Helper()
	got, err := contents(x.OpenInRoot(x.path(root), name))
	if again, errAgain := contents(x.OpenInRoot(x.path(root), name)); again != got || (err == nil) != (errAgain == nil) {
		x.t.Errorf("%s in %s: got %q, %v, and then %q, %v", name, root, got, err, again, errAgain)
	}
	return got, err
}

func (x *tree) wantServed(root, name, want string) {
	x.t.Helper()
	if got, err := x.openTwice(root, name); got != want {
		x.t.Errorf("%s in %s: got %q, %v; want %q", name, root, got, err, want)
	}
}

// wantRefused accepts any error if want is nil.
func (x *tree) wantRefused(root, name string, want error) {
	x.t.Helper()
	if got, err := x.openTwice(root, name); err == nil || (want != nil && !errors.Is(err, want)) {
		x.t.Errorf("%s in %s: got %q, %v; want the error %v", name, root, got, err, want)
	}
}

func TestZeroPolicyAllowsNothing(t *testing.T) {
	x := newTree(t, "www/a")
	var p Policy
	if _, _, err := p.Open(x.path("www/a")); err != ErrNotAllowed {
		t.Errorf("Open: %v", err)
	}
	if err := p.CheckRoot(x.path("www")); !errors.Is(err, ErrNotAllowed) {
		t.Errorf("CheckRoot: %v", err)
	}
}

func TestRootMustLieUnderAnAllowedDirectory(t *testing.T) {
	x := newTree(t, "www/site/a", "www2/a", "other/a")
	x.wantServed("www", "site/a", "www/site/a")
	x.wantServed("www/site", "a", "www/site/a")
	x.wantRefused("www/site", ".", ErrDirectory)
	x.wantRefused("www/missing", "a", fs.ErrNotExist)
	x.wantRefused("www/site/a", ".", nil)
	for _, root := range []string{"www2", "other", ".", "missing"} {
		x.wantRefused(root, "a", ErrNotAllowed)
	}
	if err := x.CheckRoot(x.path("www") + "/../other"); !errors.Is(err, ErrNotAllowed) {
		t.Errorf("a root with ..: %v", err)
	}
	x.link(testenv.Symlink, x.path("other"), "www/out")
	x.wantRefused("www/out", "a", ErrNotAllowed)
}

func TestLinksCannotLeaveTheRoot(t *testing.T) {
	x := newTree(t, "www/site/a", "www/private/b", "other/c")
	x.link(testenv.Symlink, "a", "www/site/inside")
	x.link(testenv.Symlink, "../private/b", "www/site/sibling")
	x.link(testenv.Symlink, "../../other", "www/site/directory")
	x.link(testenv.Symlink, x.path("other/c"), "www/site/absolute")
	x.link(testenv.Symlink, "loop", "www/site/loop")
	x.link(testenv.Symlink, "..", "www/site/up")
	x.wantServed("www/site", "inside", "www/site/a")
	for _, name := range []string{"up/site/a", "sibling", "directory/c", "absolute", "loop", "../private/b", "/a", "a/", `..\private\b`, "a\x00"} {
		x.wantRefused("www/site", name, nil)
	}
}

func TestSwappedRootLinkTakesEffectImmediately(t *testing.T) {
	x := newTree(t, "www/v1/a", "www/v2/a", "other/a")
	for _, release := range []string{"www/v1", "www/v2", "other"} {
		os.Remove(x.path("www/current"))
		x.link(testenv.Symlink, x.path(release), "www/current")
		if release == "other" {
			x.wantRefused("www/current", "a", ErrNotAllowed)
		} else {
			x.wantServed("www/current", "a", release+"/a")
		}
	}
}

func TestAbsoluteLinksWithinTheRootAreFollowed(t *testing.T) {
	x := newTree(t, "www/v1/images/a")
	x.link(testenv.Symlink, "v1", "www/current")
	x.link(testenv.Symlink, x.path("www/v1/images/a"), "www/v1/file")
	x.link(testenv.Symlink, x.path("www/current/images"), "www/v1/directory")
	x.wantServed("www/current", "file", "www/v1/images/a")
	x.wantServed("www/current", "directory/a", "www/v1/images/a")
	x.wantRefused("www/current", "directory", ErrDirectory)
}

func TestSwappedAllowedDirectoryTakesEffectImmediately(t *testing.T) {
	x := newTree(t, "v1/a", "v1/users", "v2/a", "v2/users")
	x.Configure(Config{Allowed: []string{x.path("current")}})
	x.Hide(x.path("current/users"))
	synctest.Test(t, func(t *testing.T) { // the snapshot does not age
		x.t = t
		for _, release := range [][2]string{{"v1", "v2"}, {"v2", "v1"}} {
			active, inactive := release[0], release[1]
			os.Remove(x.path("current"))
			x.link(testenv.Symlink, x.path(active), "current")
			x.wantServed("current", "a", active+"/a")
			x.wantRefused("current", "users", ErrProtected)
			x.wantRefused(inactive, "a", ErrNotAllowed)
			if got, err := contents(x.Open(x.path("current/users"))); got != active+"/users" {
				t.Errorf("Open in %s: %q, %v", active, got, err)
			}
		}
	})
}

func TestProtectedFilesAreRefusedUnderAnyName(t *testing.T) {
	x := newTree(t, "www/site/a", "www/site/key", "www/site/users", "www/state/data/raft/log", "etc/secret")
	x.link(testenv.Symlink, "key", "www/site/symlink")
	x.link(os.Link, x.path("etc/secret"), "www/site/hardlink")
	x.link(os.Link, x.path("www/state/data/raft/log"), "www/site/log")
	x.Configure(Config{Allowed: []string{x.path("www")}, DataDir: x.path("www/state/data"), Protected: []string{x.path("www/site/key"), x.path("etc/secret")}})
	x.Hide(x.path("www/site/users"))

	x.wantServed("www/site", "a", "www/site/a")
	for _, name := range []string{"key", "symlink", "hardlink", "log", "users"} {
		x.wantRefused("www/site", name, ErrProtected)
	}
	for _, root := range []string{"www", "www/state/data", "www/state/data/raft"} {
		x.wantRefused(root, "log", errOverlapsData)
	}

	// Files that are newer than the snapshot are protected too.
	x.write("www/site/rotated", "www/state/data/new")
	if err := os.Rename(x.path("www/site/rotated"), x.path("www/site/key")); err != nil {
		t.Fatal(err)
	}
	x.wantRefused("www/site", "key", ErrProtected)
	for name, want := range map[string]error{"www/site/users": nil, "www/site/key": ErrProtected, "www/site/hardlink": ErrProtected,
		"www/state/data/new": ErrProtected, "etc/secret": ErrNotAllowed, "www/site": ErrDirectory} {
		if _, err := contents(x.Open(x.path(name))); err != want {
			t.Errorf("Open(%s): %v, want %v", name, err, want)
		}
	}
}

func TestNamesThatWindowsInterprets(t *testing.T) {
	for _, name := range []string{"a.txt::$DATA", "dir::$INDEX_ALLOCATION/a", "c:a", "a.txt.", "a.txt ", "dir./a", "a.tx?", "a<"} {
		if isPlainName(name, true) || !isPlainName(name, false) {
			t.Errorf("%q must be refused on Windows only", name)
		}
	}
	if !isPlainName("dir.d/a b~1.txt", true) || isPlainName(`dir\a`, false) {
		t.Error("an ordinary name must be accepted, and a backslash refused, on all platforms")
	}
}

// foldingFS ignores case, like the default file systems of Windows and macOS.
type foldingFS struct{ files fstest.MapFS }

func (f foldingFS) Open(name string) (fs.File, error) { return f.files.Open(strings.ToLower(name)) }

func TestOtherSpellingsAreRefused(t *testing.T) {
	dir := foldingFS{fstest.MapFS{"admin/1/größe.html": {}}}
	for name, want := range map[string]bool{"admin/1/größe.html": true, "admin": true, ".": true,
		"ADMIN": false, "Admin/1/größe.html": false, "admin/1/grÖße.html": false, "admin/1/größe.HTML": false} {
		if got := isSpelledExactly(dir, name); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestOtherCaseKeepsTheBytesOfOtherEncodings(t *testing.T) {
	if got := otherCase("Gr\xf6\xdfe-1.txt"); got != "gR\xf6\xdfE-1.TXT" {
		t.Errorf("got %q", got)
	}
}
