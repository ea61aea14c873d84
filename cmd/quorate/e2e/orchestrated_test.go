//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// startOrchestrated starts three permanent replicas.
func startOrchestrated(t *testing.T) *e2ekit.Cluster {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"cluster.permanent_replicas=lb1,lb2,lb3"}})
	c.StartAll()
	return c
}

// awaitJoined waits until `quorate health --joined` succeeds on each of the replicas.
func awaitJoined(c *e2ekit.Cluster, replicas ...int) {
	c.T.Helper()
	for _, i := range replicas {
		e2ekit.WaitFor(c.T, e2ekit.Timeout, c.Replicas[i].Name+" to join", func() error {
			if code, _, stderr := c.RunCLI(i, "health", "--joined"); code != 0 {
				return errors.New(stderr)
			}
			return nil
		})
	}
}

// awaitMembers waits until the first replica reports a healthy cluster of exactly these members.
// An asterisk marks the voters.
func awaitMembers(c *e2ekit.Cluster, want string) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the members "+want, func() error {
		s, err := c.TryStatus(0)
		if err != nil {
			return err
		}
		var names []string
		for _, r := range s.Replicas {
			names = append(names, r.Name+map[bool]string{true: "*"}[r.Voter])
		}
		if got := strings.Join(names, " "); got != want || !s.Cluster.Healthy {
			return fmt.Errorf("members %s, problems: %s", got, localcluster.Problems(s.Problems))
		}
		return nil
	})
}

// Every replica loses its data directory, and the next one is killed as soon as the previous one
// reports that it has joined.
func TestRolloutOnEmptyDataDirectoriesKeepsQuorum(t *testing.T) {
	t.Parallel()
	c := startOrchestrated(t)
	c.StartWorker("w1", "/shop")
	cluster := c.Status(0).Cluster.ID
	for i, r := range c.Replicas {
		c.KillReplica(i)
		c.Must(os.RemoveAll(r.Dir))
		c.StartReplica(i)
		awaitJoined(c, i)
		if s := c.Status(i); !s.Replica.Voter || s.Cluster.Voters != 3 || s.Cluster.ID != cluster {
			t.Fatalf("%s has joined, but: %+v, %+v", r.Name, s.Replica, s.Cluster)
		}
	}
	awaitMembers(c, "lb1* lb2* lb3*")
	if status, _, err := e2ekit.Get(c.Replicas[2].Traffic, "/shop/", ""); status != 200 {
		t.Errorf("GET /shop/: %d, %v", status, err)
	}

	// Without quorum, the replica stays ready but has not joined.
	c.KillReplica(0)
	c.KillReplica(1)
	if code, _, stderr := c.RunCLI(2, "health", "--joined"); code != 1 || !strings.Contains(stderr, "no contact with a leader") {
		t.Errorf("health --joined without quorum: exit %d: %s", code, stderr)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "readiness without quorum", func() error { return c.CheckReady(2) })
}

// Two transient replicas stop at once while they are two of the three voters. Afterwards they start
// again on their old data directories.
func TestTransientReplicasLeaveAndRejoin(t *testing.T) {
	t.Parallel()
	c := startOrchestrated(t)
	c.ExpectedError = "was removed from the cluster"
	transient := []int{c.AddReplica("lb4"), c.AddReplica("lb5")}
	awaitJoined(c, transient...)
	awaitMembers(c, "lb1* lb2* lb3* lb4 lb5")

	// Removed replicas exit, so that the orchestrator restarts them.
	for _, i := range []int{1, 2} {
		r := c.Replicas[i]
		if code, _, stderr := c.RunCLI(0, "replicas", "remove", r.Name); code != 0 {
			t.Fatalf("remove %s: exit %d: %s", r.Name, code, stderr)
		}
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to exit", func() error {
			if r.Running() {
				return errors.New("still running")
			}
			return nil
		})
		if code := r.Process().State().ExitCode(); code != 1 {
			t.Errorf("%s exited with %d, want 1", r.Name, code)
		}
	}
	awaitMembers(c, "lb1* lb4* lb5*")
	c.StartReplica(1)
	c.StartReplica(2)
	awaitJoined(c, 1, 2)
	c.RunCLI(0, "replicas", "transfer", "lb5")

	var oldIDs []string
	for _, i := range transient {
		oldIDs = append(oldIDs, c.Status(i).Replica.ID)
	}
	for _, i := range transient {
		c.Must(c.Replicas[i].Process().Signal(syscall.SIGTERM))
	}
	for _, i := range transient {
		p := c.Replicas[i].Process()
		if <-p.Ended(); !p.State().Success() {
			t.Errorf("%s: %s", c.Replicas[i].Name, p.State())
		}
	}
	awaitMembers(c, "lb1* lb2* lb3*")

	for _, i := range transient {
		c.StartReplica(i)
	}
	awaitJoined(c, transient...)
	awaitMembers(c, "lb1* lb2* lb3* lb4 lb5")
	for _, i := range transient {
		if id := c.Status(i).Replica.ID; slices.Contains(oldIDs, id) {
			t.Errorf("%s rejoined with its banned ID %s", c.Replicas[i].Name, id)
		}
	}
}
