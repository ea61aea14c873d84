//go:build e2e

package storeddata

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/buildcache"
	"github.com/quorate/quorate/test/e2ekit"
)

// newCluster prepares a cluster that keeps the history, however old it is, and the workers, which no longer run.
func newCluster(t *testing.T, replicas int) *e2ekit.Cluster {
	return e2ekit.NewCluster(t, localcluster.Config{Replicas: replicas, Set: []string{
		"archive.max_age=0", "upstream.health.remove_after=0", "replica.ready_delay=0s",
	}})
}

// The replicas start on the stored directories with new addresses, and continue the log and the archive.
func TestDataDirectoriesOpenWhole(t *testing.T) {
	t.Parallel()
	forEachFixture(t, func(t *testing.T, f fixture) {
		c := newCluster(t, f.replicas)
		f.unpack(t, c.Dir)
		stored := mustReadBackup(t, c.Dir)
		for i, r := range c.Replicas {
			if f.schema < fsm.MinSchema {
				r.Command = withFinalizeFlag
			}
			c.StartReplica(i)
		}
		awaitMinSchema(c)
		e2ekit.AwaitCLI(t, c, "workers weight green-1 70%", 0)

		for i, r := range c.Replicas {
			s, err := fetchState(c, i)
			c.Must(err)
			if err := checkContents(s, contentsOf(f.release)); err != nil {
				t.Errorf("%s: %v", r.Name, err)
			}
			if s.ClusterID() != stored.ClusterID() || s.WeightOf("green-1") != 70 {
				t.Errorf("%s: cluster %s and weight %d, want %s and 70", r.Name, s.ClusterID(), s.WeightOf("green-1"), stored.ClusterID())
			}
			if want := max(f.schema, fsm.MinSchema); s.Schema() != want {
				t.Errorf("%s: schema version %d, want %d", r.Name, s.Schema(), want)
			}
		}
		c.CheckSameState()

		for _, r := range c.Replicas {
			e2ekit.WaitFor(t, e2ekit.Timeout, "the archive of "+r.Name, func() error {
				log := e2ekit.Run(t, "replay", "log", "--dir", r.Dir, "--op", "FORM,WEIGHT")
				if !strings.Contains(log, "FORM") || !strings.Contains(log, "green-1") {
					return fmt.Errorf("it lacks the first or the last entry:\n%s", log)
				}
				return nil
			})
			verifyArchive(t, r.Dir)
		}
	})
}

// A recovery needs no flag, and keeps the schema version, so the survivor then needs --finalize.
func TestSurvivorOfAnOlderReleaseIsRecovered(t *testing.T) {
	t.Parallel()
	f := fixture{releases[len(releases)-2], 3}
	c := newCluster(t, f.replicas)
	f.unpack(t, c.Dir)
	survivor := c.Replicas[0]
	e2ekit.Run(t, "recover", "--yes", "--config", survivor.File)
	checkIsRefused(t, survivor)

	survivor.Command = withFinalizeFlag
	c.StartReplica(0)
	e2ekit.AwaitCLI(t, c, "workers weight green-1 70%", 0)
	s, err := fetchState(c, 0)
	c.Must(err)
	c.Must(checkContents(s, contentsOf(f.release)))
}

func withFinalizeFlag(cmd *exec.Cmd) { cmd.Args = append(cmd.Args, "--finalize") }

// checkIsRefused checks that a replica exits, because it needs --finalize.
func checkIsRefused(t *testing.T, r *localcluster.Replica) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), e2ekit.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, e2ekit.Binary, "serve", "--config", r.File)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(output), "--finalize") {
		t.Errorf("%s: %v: %s", r.Name, err, output)
	}
}

// Without --finalize, a replica refuses the directory of a release before the previous one, and changes no data.
func TestOlderDirectoriesAreRefusedUnchanged(t *testing.T) {
	t.Parallel()
	forEachFixture(t, func(t *testing.T, f fixture) {
		c := newCluster(t, f.replicas)
		f.unpack(t, c.Dir)
		for _, r := range c.Replicas {
			if f.schema >= fsm.MinSchema {
				break // TestDataDirectoriesOpenWhole starts these without the flag
			}
			before := readFiles(t, r.Dir)
			checkIsRefused(t, r)
			if after := readFiles(t, r.Dir); after != before {
				t.Errorf("%s: the files were\n%s\nand are\n%s", r.Name, before, after)
			}
		}
	})
}

// readFiles returns the checksums of the data in a directory. Opening the Raft log rewrites the bookkeeping of
// its files, so only the stored keys and values count there.
func readFiles(t *testing.T, dir string) string {
	t.Helper()
	all, err := buildcache.Fingerprint(os.DirFS(dir))
	if err != nil {
		t.Fatal(err)
	}
	files := slices.DeleteFunc(strings.Split(all, "\n"), func(line string) bool {
		return strings.HasPrefix(line, `"lock"`) || strings.HasPrefix(line, `"raft/log.`)
	})
	log, err := bbolt.Open(filepath.Join(dir, "raft", "log.db"), 0, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	sum := sha256.New()
	addRecord := func(key, value []byte) error {
		_, err := fmt.Fprintf(sum, "%x %x,", key, value)
		return err
	}
	err = log.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error { return b.ForEach(addRecord) })
	})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%sthe Raft log %x", strings.Join(files, "\n"), sum.Sum(nil))
}

// `replay why` finds a worker in the state of every release, and says if it has raised a copy for that.
func TestHistoriesExplainARequest(t *testing.T) {
	t.Parallel()
	forEachFixture(t, func(t *testing.T, f fixture) {
		root := t.TempDir()
		f.unpack(t, root)
		output := e2ekit.Run(t, "replay", "why", "--dir", filepath.Join(root, "lb1"), "http://wiki.example/wiki/")
		if !strings.Contains(output, "wiki-1") || strings.Contains(output, "routed as log schema") != (f.schema < fsm.MinSchema) {
			t.Error(output)
		}
	})
}

// Without a running replica, the history has the entries and the observations that the release has listed.
func TestHistoriesOpenWhole(t *testing.T) {
	t.Parallel()
	forEachFixture(t, func(t *testing.T, f fixture) {
		root := t.TempDir()
		f.unpack(t, root)
		for i := range f.replicas {
			dir := filepath.Join(root, fmt.Sprint("lb", i+1))
			entries := verifyArchive(t, dir)
			listed, err := os.ReadFile(dir + ".jsonl")
			if err != nil {
				t.Fatal(err)
			}
			got, want := parseEvents(t, e2ekit.Run(t, f.listHistory(dir)...)), parseEvents(t, string(listed))
			if len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("lb%d: the events are\n%s\nbut the release has listed\n%s", i+1, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			observations := 0
			if f.hasObservations() {
				observations = checkObservations(t, dir, i == f.replicas-1)
			}
			t.Logf("figure: lb%d: %d entries verified, %d events, %d observations", i+1, entries, len(got), observations)
		}
	})
}

func TestBackupsRestoreIntoANewCluster(t *testing.T) {
	t.Parallel()
	forEachFixture(t, func(t *testing.T, f fixture) {
		dir := t.TempDir()
		f.unpack(t, dir)
		if s := mustReadBackup(t, dir); s.Schema() != f.schema {
			t.Errorf("the backup has schema version %d, want %d", s.Schema(), f.schema)
		}
		c := newCluster(t, 1)
		c.StartAll()
		awaitMinSchema(c)
		c.Must(tryCLI(c, 0, "restore", filepath.Join(dir, backupName), "--yes"))

		s, err := fetchState(c, 0)
		c.Must(err)
		c.Must(checkContents(s, slices.DeleteFunc(contentsOf(f.release), func(c content) bool { return c.isNotRestored })))
	})
}

// A data directory tests both the snapshot and the log only if each has a part of the contents.
func TestFixturesHaveASnapshotAndLaterEntries(t *testing.T) {
	forEachFixture(t, func(t *testing.T, f fixture) {
		dir := t.TempDir()
		f.unpack(t, dir)
		files := snapshotFiles(filepath.Join(dir, fmt.Sprint("lb", f.replicas))) // the replica that was killed
		if len(files) == 0 {
			t.Fatal("there is no snapshot")
		}
		for _, file := range files {
			snapshot, err := readState(file)
			if err != nil {
				t.Fatal(err)
			}
			if checkContents(snapshot.State, contentsOf(f.release)) == nil {
				t.Errorf("the snapshot at index %d has all contents", snapshot.Index)
			}
		}
	})
}

func mustReadBackup(t *testing.T, dir string) *fsm.State {
	t.Helper()
	backup, err := readState(filepath.Join(dir, backupName))
	if err != nil {
		t.Fatal(err)
	}
	return backup.State
}

// awaitMinSchema waits until every replica has a leader, and at least fsm.MinSchema.
func awaitMinSchema(c *e2ekit.Cluster) {
	c.T.Helper()
	for i, r := range c.Replicas {
		e2ekit.WaitFor(c.T, e2ekit.Timeout, "the schema version of "+r.Name, func() error {
			s, err := c.TryStatus(i)
			if err == nil && (s.Cluster.Leader == "" || s.Cluster.Schema < fsm.MinSchema) {
				err = fmt.Errorf("leader %q, schema version %d", s.Cluster.Leader, s.Cluster.Schema)
			}
			return err
		})
	}
}

// verifyArchive checks that `replay verify` reproduces the hash of every entry, and returns their number.
func verifyArchive(t *testing.T, dir string) int {
	t.Helper()
	output := e2ekit.Run(t, "replay", "verify", "--dir", dir, "-o", "json")
	var verdict struct {
		Sound    bool
		Replicas []struct{ Entries, Agree int }
	}
	if err := json.Unmarshal([]byte(output), &verdict); err != nil || len(verdict.Replicas) != 1 {
		t.Fatalf("%v: %s", err, output)
	}
	archive := verdict.Replicas[0]
	if !verdict.Sound || archive.Entries == 0 || archive.Agree != archive.Entries {
		t.Errorf("the verdict is %s", output)
	}
	return archive.Entries
}

// parseEvents returns a line for each event in the output of `replay log -o json`. It omits the details,
// whose wording can change.
func parseEvents(t *testing.T, output string) (lines []string) {
	t.Helper()
	for line := range strings.Lines(output) {
		var e api.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		lines = append(lines, fmt.Sprintln(e.Index, e.Time.UnixMilli(), e.Replica, e.Op, e.Route, e.Context, e.Hash))
	}
	return lines
}

// checkObservations checks that no observation in a data directory is damaged, and returns their number.
// A replica that was killed has not stored its request counts.
func checkObservations(t *testing.T, dir string, wasKilled bool) int {
	t.Helper()
	reader := observation.NewReader(dir)
	events := slices.Collect(reader.Events(time.Time{}, time.Time{}))
	if !slices.ContainsFunc(events, func(e api.Event) bool { return e.Op == "LOST" && e.Route == "pay-1" }) {
		t.Errorf("the observations lack the loss of pay-1: %+v", events)
	}
	var requests uint64
	for minute := range reader.Minutes(time.Time{}, reader.Last()) {
		for _, traffic := range minute.Traffic {
			requests += traffic.Requests
		}
	}
	if !wasKilled && requests < requestsPerReplica {
		t.Errorf("the observations count %d requests, want at least %d", requests, requestsPerReplica)
	}
	if warnings := reader.Warnings(); len(warnings) > 0 {
		t.Errorf("damaged observations: %q", warnings)
	}
	return len(events)
}
