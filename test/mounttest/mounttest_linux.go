// Package mounttest gives tests a file system that they can make read-only, in a private mount namespace.
package mounttest

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

const childVariable = "QUORATE_MOUNT_TEST"

// Run re-executes the calling top-level test in new user and mount namespaces, where it passes the
// root of an empty tmpfs to the callback. It skips the test if the system does not permit these
// namespaces.
//
// The test must not call t.Parallel. Run does that once the process has started, because until then the
// process holds the file locks of all running tests, and those in virtual time would not wait for it.
func Run(t *testing.T, test func(dir string)) {
	if os.Getenv(childVariable) == t.Name() {
		dir := t.TempDir()
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
			t.Skipf("cannot mount a tmpfs: %v", err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
		test(dir)
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childVariable+"="+t.Name())
	child.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWUSER,
		Unshareflags: syscall.CLONE_NEWNS, // also makes all mounts private
		UidMappings:  []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings:  []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	var out strings.Builder
	child.Stdout, child.Stderr = &out, &out
	if err := child.Start(); err != nil {
		t.Skipf("cannot create namespaces: %v", err)
	}
	t.Parallel()
	switch err := child.Wait(); {
	case err != nil:
		t.Fatalf("%v\n%s", err, &out)
	case strings.Contains(out.String(), "--- SKIP"):
		t.Skipf("%s", &out)
	}
}

// SetReadOnly remounts the tmpfs at dir. No file in it may be open for writing.
func SetReadOnly(t *testing.T, dir string, readOnly bool) {
	t.Helper()
	flags := uintptr(syscall.MS_REMOUNT)
	if readOnly {
		flags |= syscall.MS_RDONLY
	}
	if err := syscall.Mount("", dir, "", flags, ""); err != nil {
		t.Fatalf("remount %s: %v", dir, err)
	}
}
