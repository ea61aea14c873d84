//go:build e2e || check || soak

package e2e

import (
	"testing"

	"github.com/quorate/quorate/internal/base/fsutil"
)

// openFileLimit returns the open-file limit that child processes inherit.
func openFileLimit(t testing.TB) int {
	t.Helper()
	limit, err := fsutil.OpenFileLimit()
	if err != nil {
		t.Fatal(err)
	}
	return int(min(limit, 1<<31-1))
}

// connectionsFor returns the number of client connections that a replica accepts with the given
// open-file limit. Each connection needs two descriptors, one for the client and one for the
// worker. The replica reserves 1000 descriptors, or a quarter of a small limit.
func connectionsFor(files int) int { return (files - min(1000, files/4)) / 2 }
