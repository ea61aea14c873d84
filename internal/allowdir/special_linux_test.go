package allowdir

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFIFOsAndDevicesAreRefusedWithoutBlocking(t *testing.T) {
	x := newTree(t, "www/a")
	if err := syscall.Mkfifo(x.path("www/fifo"), 0o644); err != nil {
		t.Fatal(err)
	}
	x.wantRefused("www", "fifo", ErrNotRegular)
	x.wantRefused("www", "fifo/a", syscall.ENOTDIR)
	x.wantRefused("www/fifo", "a", syscall.ENOTDIR)

	const nullDevice = 1<<8 | 3
	if err := syscall.Mknod(x.path("www/null"), syscall.S_IFCHR|0o644, nullDevice); err == nil { // needs root
		x.wantRefused("www", "null", nil)
	}
}

// obeyPermissions drops the capabilities of the test's thread, which exits with the test.
func obeyPermissions(t *testing.T) {
	runtime.LockOSThread()
	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		t.Skip("cannot drop capabilities:", err)
	}
}

func TestDirectoriesNeedOnlySearchPermission(t *testing.T) {
	x := newTree(t, "www/site/downloads/a", "www/closed/a")
	for dir, mode := range map[string]fs.FileMode{"www": 0o311, "www/site": 0o311, "www/site/downloads": 0o311, "www/closed": 0o600} {
		if err := os.Chmod(x.path(dir), mode); err != nil {
			t.Fatal(err)
		}
		defer os.Chmod(x.path(dir), 0o755)
	}
	obeyPermissions(t)
	x.wantServed("www/site", "downloads/a", "www/site/downloads/a")
	x.wantRefused("www/site", "downloads", ErrDirectory)
	x.wantRefused("www", "closed/a", fs.ErrPermission)
	if _, err := contents(x.Open(x.path("www/site/downloads/a"))); err != nil {
		t.Errorf("Open: %v", err)
	}
	if err := x.CheckRoot(x.path("www/closed")); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a root that cannot be searched: %v", err)
	}
}

func TestNamesNeedNotBeUTF8(t *testing.T) {
	x := newTree(t, "www/\xe4\xf6/Gr\xf6\xdfen.txt")
	x.wantServed("www", "\xe4\xf6/Gr\xf6\xdfen.txt", "www/\xe4\xf6/Gr\xf6\xdfen.txt")
	x.wantRefused("www", "\xe4\xf6/../\xe4\xf6/Gr\xf6\xdfen.txt", fs.ErrNotExist)
}

// A link that appears after followLinks has examined the path must not be followed.
func TestDirectoryFollowsNoLinks(t *testing.T) {
	x := newTree(t, "www/a", "other/a")
	x.link(os.Symlink, x.path("other"), "www/directory")
	x.link(os.Symlink, x.path("other/a"), "www/file")
	dir, err := openDirectory(x.path("www"), ".")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	for _, name := range []string{"file", "directory/a"} {
		if f, err := dir.openFile(name); err == nil {
			f.Close()
			t.Errorf("%s was opened", name)
		}
	}
	if other, err := openDirectory(x.path("www"), "directory"); err == nil {
		other.Close()
		t.Error("the linked directory was opened")
	}
}
