package e2ekit

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/buildcache"
)

// A Release is a released version, which tests build from the Git history.
type Release struct{ Version, Commit string }

// Releases lists the releases that the checkout is tested beside, oldest first.
var Releases = []Release{
	{"0.4.0", "5d20e660"},
	{"0.5.0", "8dcfc431"},
	{"0.6.0", "4aabe41d"},
	{"0.7.0", "335a40dc"},
}

// BuildCommit builds quorate from the Git history, once on each host, and returns the path of the
// binary.
func BuildCommit(t testing.TB, commit string) string {
	t.Helper()
	binary, err := buildcache.Commit(t.Context(), commit)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}
