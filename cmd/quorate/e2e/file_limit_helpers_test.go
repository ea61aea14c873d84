package e2e

import (
	"syscall"
	"testing"
)

// openFileLimit returns the open-file limit that child processes inherit.
func openFileLimit(t testing.TB) int {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return int(min(limit.Cur, 1<<31-1))
}

// connectionsFor returns the number of client connections that a replica accepts with the given
// open-file limit. Each connection needs two descriptors, one for the client and one for the
// worker. The replica reserves 1000 descriptors, or a quarter of a small limit.
func connectionsFor(files int) int { return (files - min(1000, files/4)) / 2 }
