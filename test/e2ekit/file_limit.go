package e2ekit

import (
	"testing"

	"github.com/quorate/quorate/internal/fsutil"
)

// OpenFileLimit returns the open-file limit that child processes inherit.
func OpenFileLimit(t testing.TB) int {
	t.Helper()
	limit, err := fsutil.OpenFileLimit()
	if err != nil {
		t.Fatal(err)
	}
	return int(min(limit, 1<<31-1))
}

// ConnectionsFor returns the number of client connections that a replica accepts with the given
// open-file limit. Each connection needs two descriptors, one for the client and one for the
// worker. The replica reserves 1000 descriptors, or a quarter of a small limit.
func ConnectionsFor(files int) int { return (files - min(1000, files/4)) / 2 }
