//go:build e2e

// Package storeddata tests that what each release stored opens whole: data directories with their
// archives and observations, and backups. The files in testdata were written by the releases' own
// binaries, so the tests need no Git history. Run them with `make test-e2e`.
//
// CONTRIBUTING.md describes how to record a release.
package storeddata

import (
	"archive/zip"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }

type release struct {
	version, commit string
	schema          uint16 // its newest schema version
}

var releases = []release{
	{"0.1.0", "0c5daa0", 1},
	{"0.2.0", "f7d874a", 3},
	{"0.3.0", "aae61c32", 4},
	{"0.4.0", "5d20e660", 5},
	{"0.5.0", "8dcfc431", 6},
	{"0.6.0", "4aabe41d", 7},
	{"0.7.0", "335a40dc", 8},
	{"0.8.0", "967acdf1", 9},
	{"0.9.0", "eed4144d", 10},
}

func (r release) hasObservations() bool { return r.schema >= 6 }

// A fixture is a ZIP file with what one cluster of a release has stored:
//
//	lb1/, lb2/, ...       the data directories
//	lb1.jsonl, ...        the history of each directory, as the release's `replay log` lists it
//	backup                a backup of the final state
type fixture struct {
	release
	replicas int
}

const backupName = "backup"

func (f fixture) name() string {
	if f.replicas == 1 {
		return f.version + "-single"
	}
	return f.version + "-trio"
}

func (f fixture) file() string { return filepath.Join("testdata", f.name()+".zip") }

// forEachFixture runs a test in parallel for the single replica and the trio of each release.
func forEachFixture(t *testing.T, test func(*testing.T, fixture)) {
	for _, r := range releases {
		for _, f := range []fixture{{r, 1}, {r, 3}} {
			t.Run(f.name(), func(t *testing.T) {
				t.Parallel()
				test(t, f)
			})
		}
	}
}

// unpack extracts the fixture into dir.
func (f fixture) unpack(t *testing.T, dir string) {
	t.Helper()
	files, err := zip.OpenReader(f.file())
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
}

// listHistory returns the arguments of the command that lists the history of a data directory.
func (f fixture) listHistory(dir string) []string {
	args := []string{"replay", "log", "--dir", dir, "-o", "json"}
	if f.hasObservations() {
		args = append(args, "--observations")
	}
	return args
}

// readState reads a backup, or the state file of a snapshot.
func readState(file string) (raftnode.Applied, error) {
	f, err := os.Open(file)
	if err != nil {
		return raftnode.Applied{}, err
	}
	defer f.Close()
	return raftnode.ReadApplied(f)
}

// fetchState returns the state of replica i, by way of a backup.
func fetchState(c *e2ekit.Cluster, i int) (*fsm.State, error) {
	file := filepath.Join(c.T.TempDir(), backupName)
	if err := tryCLI(c, i, "backup", file); err != nil {
		return nil, err
	}
	backup, err := readState(file)
	return backup.State, err
}

// tryCLI runs a command against replica i, and returns an error unless it exits with 0.
func tryCLI(c *e2ekit.Cluster, i int, args ...string) error {
	if code, stdout, stderr := c.RunCLI(i, args...); code != 0 {
		return fmt.Errorf("quorate %q: exit code %d\n%s%s", args, code, stdout, stderr)
	}
	return nil
}

// snapshotFiles returns the state files of the snapshots in a data directory.
func snapshotFiles(dir string) []string {
	files, _ := filepath.Glob(filepath.Join(dir, "raft", "snapshots", "*[0-9]", "state.bin"))
	return files
}
