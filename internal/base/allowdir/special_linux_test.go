package allowdir

import (
	"syscall"
	"testing"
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
