package cli

import (
	"os"
	"runtime"
	"syscall"
	"testing"
)

// asNobody runs the function without root's file system privileges. Root can read every file, so if
// the test runs as root, asNobody switches the file system uid of this thread during the call.
func asNobody(t *testing.T, do func()) {
	t.Helper()
	if os.Geteuid() != 0 {
		do()
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := syscall.Setfsuid(65534); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setfsuid(0)
	do()
}
