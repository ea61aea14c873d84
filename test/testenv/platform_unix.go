//go:build unix

package testenv

import (
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Chmod sets the permissions of a file.
func Chmod(t testing.TB, name string, mode fs.FileMode) {
	t.Helper()
	if err := os.Chmod(name, mode); err != nil {
		t.Fatal(err)
	}
}

// Socket is the type with which package syscall identifies a socket.
type Socket = int

// Mkfifo creates a named pipe. It skips the test on Windows.
func Mkfifo(t testing.TB, name string) {
	t.Helper()
	if err := unix.Mkfifo(name, 0o600); err != nil {
		t.Fatal(err)
	}
}

// CPUTime returns the CPU time that this process has used.
func CPUTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// LimitOpenFiles lowers the open file limit of this process until restore is called. It skips the
// test on Windows.
func LimitOpenFiles(t testing.TB, files int) (restore func()) {
	t.Helper()
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	set := func(limit syscall.Rlimit) {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
	}
	lower := before
	assign(&lower.Cur, files)
	set(lower)
	return func() { set(before) }
}

// assign sets a field of syscall.Rlimit, whose type depends on the platform.
func assign[T int64 | uint64](field *T, value int) { *field = T(value) }

// PeakMemory returns the maximum resident set size of a process that has exited, in KiB on Linux.
func PeakMemory(p *os.ProcessState) int64 { return int64(p.SysUsage().(*syscall.Rusage).Maxrss) }

// IsWine reports whether this process runs under Wine.
func IsWine() bool { return false }
