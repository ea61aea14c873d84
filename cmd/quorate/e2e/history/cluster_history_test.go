//go:build e2e

package history

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

func startCompactingCluster(t *testing.T) *e2ekit.Cluster {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"cluster.snapshot_threshold=5", "cluster.trailing_logs=5"}})
	c.StartAll()
	return c
}

// applyStatus sets no_context_status through replica i, and returns the index of the change.
func applyStatus(c *e2ekit.Cluster, i, status int, reason string) uint64 {
	c.T.Helper()
	code, out, errs := c.RunCLI(i, "config", "apply", c.WriteShared("no_context_status: %d", status), "--reason", reason, "-o", "json")
	if code != 0 {
		c.T.Fatalf("config apply: exit code %d\n%s%s", code, out, errs)
	}
	var did api.Settings
	c.Must(json.Unmarshal([]byte(out), &did))
	return did.Index
}

// compactLogs changes the settings until no running replica has the log entry at index any more.
func compactLogs(c *e2ekit.Cluster, index uint64) {
	round := 0
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "compaction", func() error {
		round++
		applyStatus(c, c.LeaderIndex(), 420+round%2, "filler")
		for i, r := range c.Replicas {
			if r.Running() && c.Status(i).Replica.FirstIndex <= index {
				return fmt.Errorf("%s still has entry %d", r.Name, index)
			}
		}
		return nil
	})
}

func awaitOutputAt(c *e2ekit.Cluster, i int, text string, args ...string) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "quorate "+strings.Join(args, " "), func() error {
		code, out, errs := c.RunCLI(i, args...)
		if !strings.Contains(out+errs, text) {
			return fmt.Errorf("want %q, got exit code %d:\n%s%s", text, code, out, errs)
		}
		return nil
	})
}

func TestHistorySurvivesTheReplacementOfAllHosts(t *testing.T) {
	t.Parallel()
	c := startCompactingCluster(t)
	first := applyStatus(c, 0, 410, "the first change")
	newest := 0
	for old := range 3 {
		compactLogs(c, first)
		newest = c.AddReplica(fmt.Sprint("new", old+1))
		awaitOutputAt(c, newest, "cluster formed", "config", "history", "--limit", "1000")
		// If the leader compacts its log during the join, it sends another snapshot, which skips entries.
		gaps := c.LogLines(newest, "archive gap")
		if snapshots := int(c.Metric(newest, "quorate_raft_snapshots_installed_total")); len(gaps) > snapshots-1 {
			t.Errorf("fetching the history caused a gap: %v after %d snapshots", gaps, snapshots)
		}
		c.StopReplica(old)
		awaitOutputAt(c, newest, "removed. 3 voters", "replicas", "remove", c.Replicas[old].Name, "--yes")
		c.Must(os.RemoveAll(c.Replicas[old].Dir))
	}
	for i := 3; i <= newest; i++ {
		awaitOutputAt(c, i, "the first change", "events", "--since", "7d")
		e2ekit.Run(t, "replay", "verify", "--dir", c.Replicas[i].Dir)
	}
	awaitOutputAt(c, newest, "-> 410", "config", "revert", "--yes", "--to", fmt.Sprint(first), "-o", "text")
	status, _, err := e2ekit.Get(c.Replicas[newest].Traffic, "/none", "")
	if status != 410 {
		t.Errorf("status %d after the revert, %v", status, err)
	}
}

func TestCommandsSayWhereTheHistoryStarts(t *testing.T) {
	t.Parallel()
	c := startCompactingCluster(t)
	first := applyStatus(c, 0, 410, "lost")
	compactLogs(c, first+10)
	for i, r := range c.Replicas {
		c.StopReplica(i)
		c.Must(os.RemoveAll(filepath.Join(r.Dir, "archive")))
	}
	c.StartAll()
	for _, command := range []string{"events --since 7d", "config history --limit 1000", fmt.Sprint("config revert --yes --to ", first)} {
		awaitOutputAt(c, 0, "history starts at ", strings.Fields(command)...)
	}
}

func TestFollowedEventsSurviveTheLossOfTheirReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	printed := filepath.Join(t.TempDir(), "events")
	out, err := os.Create(printed)
	c.Must(err)
	defer out.Close()
	addresses := strings.Join([]string{c.Replicas[0].Admin, c.Replicas[1].Admin}, ",")
	follower := exec.Command(e2ekit.Binary, "events", "-f", "-o", "json", "--op", "SETTINGS", "--addr", addresses)
	follower.Stdout = out
	c.Must(follower.Start())
	defer follower.Wait()
	defer follower.Process.Kill()

	var want []uint64
	change := func() { want = append(want, applyStatus(c, 2, 410+len(want), "followed")) }
	awaitEvents := func() {
		e2ekit.WaitFor(t, e2ekit.Timeout, "every change exactly once", func() error {
			text, err := os.ReadFile(printed)
			var got []uint64
			for line := range strings.Lines(string(text)) {
				var e api.Event
				if json.Unmarshal([]byte(line), &e) == nil {
					got = append(got, e.Index)
				}
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				return fmt.Errorf("got %v, want %v: %v", got, want, err)
			}
			return nil
		})
	}
	change()
	awaitEvents()
	for i, end := range []func(int){c.StopReplica, c.KillReplica} { // the stream moves to lb2, and back
		change()
		end(i)
		c.LeaderIndex()
		change()
		c.StartReplica(i)
		c.AwaitHealthy(0, 1, 2)
		change()
		awaitEvents()
	}
}
