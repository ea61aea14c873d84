package allowdir

import (
	"errors"
	"fmt"
	"os"
	"path"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// In virtual time, the snapshot never expires.
func TestKnownRootHidesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTree(t, "www/blue/css/a", "www/green/css/a", "other/a")
		x.link(os.Symlink, "blue", "www/current")
		x.wantServed("www/current", "css/a", "www/blue/css/a")
		if x.snapshot().knownRoot(x.path("www/current")) == nil {
			t.Fatal("the root is not known")
		}
		rename := func(from, to string) error { return os.Rename(x.path(from), x.path(to)) }
		// The link still leads to the same directory, but another one has taken its name.
		if err := errors.Join(rename("www/blue", "www/old"), rename("www/green", "www/blue"), os.Remove(x.path("www/current"))); err != nil {
			t.Fatal(err)
		}
		x.link(os.Symlink, "old", "www/current")
		x.wantServed("www/current", "css/a", "www/blue/css/a")

		if err := os.RemoveAll(x.path("www/old/css")); err != nil {
			t.Fatal(err)
		}
		x.link(os.Symlink, x.path("other"), "www/old/css")
		x.wantRefused("www/current", "css/a", errLeavesRoot)
	})
}

// Only a descriptor without O_NONBLOCK stays out of Go's poller.
func TestDirectlyOpenedFileIsBlocking(t *testing.T) {
	f, err := openWithoutLinks(realPath(newTree(t, "www/a").path("www/a")))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil || flags&unix.O_NONBLOCK != 0 {
		t.Errorf("the flags are %#o: %v", flags, err)
	}
}

func TestOnlyAMissingSpellingProvesThatCasesDiffer(t *testing.T) {
	// A second entry looks like a directory that ignores case.
	x := newTree(t, "www/plain/a", "www/twins/a", "www/twins/A", "www/digits/1", "www/accents/é")
	for name, want := range map[string]bool{"plain/a": true, "twins/a": false, "digits/1": true, "accents/é": false} {
		r := &checkedRoot{path: x.path("www")}
		for call := range 2 { // the second call uses what the first has proven
			if r.distinguishesCases(name) != want {
				t.Errorf("%s, call %d: want %t", name, call, want)
			}
		}
		if _, proven := r.caseSensitive.Load(path.Dir(name)); proven != (name == "plain/a") {
			t.Errorf("%s: its directory is proven: %t", name, proven)
		}
		x.wantServed("www", name, "www/"+name)
	}
}

func TestADeletedFileProvesNothingAboutCases(t *testing.T) {
	r := &checkedRoot{path: newTree(t, "www/a").path("www")}
	if r.distinguishesCases("deleted") {
		t.Error("the name counts as spelled exactly")
	}
	if _, proven := r.caseSensitive.Load("."); proven {
		t.Error("its directory is proven")
	}
}

func TestWithoutOpenat2AFileIsStillOpenedWithoutLinks(t *testing.T) {
	openat2 = func(int, string, *unix.OpenHow) (int, error) { return -1, unix.ENOSYS }
	defer func() { openat2 = unix.Openat2 }()
	x := newTree(t, "www/css/a")
	x.link(os.Symlink, "css", "www/directory")
	x.link(os.Symlink, "css/a", "www/file")
	for name, want := range map[string]error{"css/a": nil, "css/b": unix.ENOENT, "directory/a": unix.ENOTDIR, "file": unix.ELOOP} {
		f, err := openWithoutLinks(realPath(x.path("www")) + "/" + name)
		f.Close()
		if err != want {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}

func TestReplacedRootBecomesKnownAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTree(t, "www/site/a", "www/next/a")
		x.wantServed("www/site", "a", "www/site/a")
		if err := os.Rename(x.path("www/site"), x.path("www/old")); err != nil {
			t.Fatal(err)
		}
		x.wantRefused("www/site", "a", nil)
		if err := os.Rename(x.path("www/next"), x.path("www/site")); err != nil {
			t.Fatal(err)
		}
		x.wantServed("www/site", "a", "www/next/a")
		if x.snapshot().knownRoot(x.path("www/site")) == nil {
			t.Error("the new root is not known")
		}
	})
}

func TestSwappingAnAllowedLinkRevokesItsTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTree(t, "blue/a", "green/a")
		x.link(os.Symlink, "blue", "www")
		x.Configure(Config{Allowed: []string{x.path("www")}})
		x.wantServed("blue", "a", "blue/a")
		if err := os.Remove(x.path("www")); err != nil {
			t.Fatal(err)
		}
		x.link(os.Symlink, "green", "www")
		x.wantRefused("blue", "a", nil)
	})
}

func TestDirectlyOpenedFileMustBeSpelledExactly(t *testing.T) {
	x := newTree(t, "www/a")
	root, opened := realPath(x.path("www")), -1
	openat2 = func(dir int, _ string, _ *unix.OpenHow) (_ int, err error) { // like a file system that ignores case
		opened, err = openAt(dir, root+"/a", openFlags)
		return opened, err
	}
	defer func() { openat2 = unix.Openat2 }()
	if _, _, err := x.snapshot().openDirectly(&checkedRoot{path: root}, "A"); err != os.ErrNotExist {
		t.Errorf("got %v", err)
	}
	if name, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", opened)); name == root+"/a" {
		t.Error("the file is still open")
	}
}

func TestAbsolutePathCannotLeaveADirectory(t *testing.T) {
	x := newTree(t, "www/a", "other/a")
	dir, err := openDirectory(x.dir, "www")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if f, err := dir.openFile(realPath(x.path("other/a"))); err == nil {
		f.Close()
		t.Error("the file was opened")
	}
}
