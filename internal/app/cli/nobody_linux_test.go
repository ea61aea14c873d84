package cli

import (
	"os"
	"runtime"
	"syscall"
	"testing"
)

// asNobody does what may read only files for everybody. Root may read all, so for the file system this
// thread is somebody else meanwhile.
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
