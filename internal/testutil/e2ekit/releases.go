package e2ekit

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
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

// commitBuildMu serializes the builds of commits, so that parallel tests find the same commit in the
// build cache instead of each compiling it.
var commitBuildMu sync.Mutex

// BuildCommit builds quorate from the Git history, and returns the path of the binary.
func BuildCommit(t testing.TB, commit string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("git", "-C", Root, "archive", "-o", filepath.Join(dir, "source.tar"), commit).CombinedOutput(); err != nil {
		t.Fatalf("commit %s is not available; a shallow clone needs git fetch --unshallow: %v: %s", commit, err, out)
	}
	commitBuildMu.Lock()
	defer commitBuildMu.Unlock()
	for _, args := range [][]string{{"tar", "xf", "source.tar"}, {"go", "build", "-buildvcs=false", "-pgo=off", "-o", "quorate", "./cmd/quorate"}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
	return filepath.Join(dir, "quorate")
}
