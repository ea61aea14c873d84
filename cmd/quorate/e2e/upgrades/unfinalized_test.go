//go:build check

package upgrades

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// refusal has parts of the message with which a replica refuses a state that is not finalized.
var refusal = []string{"is not finalized", "log schema 9", "`quorate upgrade finalize", "`quorate serve --finalize`"}

// withFinalizeFlag is a value for localcluster.Replica.Command that runs the binary under test with --finalize.
func withFinalizeFlag(cmd *exec.Cmd) { cmd.Args = append(cmd.Args, "--finalize") }

// startUnfinalizedCluster starts a cluster of the older release, and upgrades it to the previous one without finalizing.
func startUnfinalizedCluster(t *testing.T) (*e2ekit.Cluster, *loadgen.Load) {
	t.Helper()
	c, clients := startReleasedCluster(t, olderRelease)
	c.ExpectedError = refusal[0]
	for i := range c.Replicas {
		c.RestartWith(i, releaseCommand(t, previousRelease))
	}
	awaitSchema(c, fsm.MinSchema-1, 0, 1, 2)
	return c, clients
}

func awaitSchema(c *e2ekit.Cluster, want uint16, replicas ...int) {
	c.T.Helper()
	for _, i := range replicas {
		e2ekit.WaitFor(c.T, e2ekit.Timeout, "the schema of "+c.Replicas[i].Name, func() error {
			s, err := c.TryStatus(i)
			if err == nil && s.Cluster.Schema != want {
				err = fmt.Errorf("it is %d, want %d", s.Cluster.Schema, want)
			}
			return err
		})
	}
}

func checkRefusal(t *testing.T, text string) {
	t.Helper()
	text = strings.Join(strings.Fields(text), " ")
	for _, part := range refusal {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from: %s", part, text)
		}
	}
}

// startAndAwaitRefusal starts replica i with the binary under test, and waits until it has refused the state.
func startAndAwaitRefusal(t *testing.T, c *e2ekit.Cluster, i int) {
	t.Helper()
	r := c.Replicas[i]
	var cmd *exec.Cmd
	r.Command = func(started *exec.Cmd) { cmd = started }
	c.StartReplica(i)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the exit of "+r.Name, func() error {
		if r.Running() {
			return errors.New("it is running")
		}
		return nil
	})
	checkRefusal(t, r.Said(3))
	if code := cmd.ProcessState.ExitCode(); code != 2 {
		t.Errorf("exit code %d, want 2, after which systemd does not try again", code)
	}
}

// This version neither raises nor joins a cluster that is not finalized, so the older release can return.
func TestCheckUnfinalizedClusterKeepsItsSchema(t *testing.T) {
	t.Parallel()
	c, clients := startUnfinalizedCluster(t)
	previous := releaseCommand(t, previousRelease)
	for i := range c.Replicas {
		c.StopReplica(i)
		startAndAwaitRefusal(t, c, i)
		c.Replicas[i].Command = previous
		c.StartReplica(i)
		c.AwaitHealthy(0, 1, 2)
	}

	// The flag on one replica is not the consent of the others, even if that replica leads.
	c.StopReplica(2)
	c.Replicas[2].Command = withFinalizeFlag
	c.StartReplica(2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the leadership of the replica with the flag", func() error {
		c.RunCLI(0, "replicas", "transfer", c.Replicas[2].Name)
		if _, output, _ := c.RunCLI(2, "status"); !strings.Contains(output, "upgrade it first") || c.Status(0).Cluster.Leader != c.Replicas[2].Name {
			return errors.New(output)
		}
		return nil
	})
	clients.WaitRequests(400)
	if status, _, err := e2ekit.Get(c.Replicas[2].Traffic, "/shop/", ""); status != 503 || c.CheckReady(2) == nil {
		t.Errorf("the replica is ready, or responds with %d, %v", status, err)
	}
	c.RestartWith(2, previous)

	awaitSchema(c, fsm.MinSchema-1, 0, 1, 2)
	for i := range c.Replicas {
		c.RestartWith(i, releaseCommand(t, olderRelease))
	}
	awaitSchema(c, fsm.MinSchema-1, 0, 1, 2)
	checkUpgraded(t, c, clients, olderRelease)
}

// A restart in place is refused before the old process stops anything, and succeeds after the finalization.
func TestCheckRestartInPlaceNeedsTheFinalization(t *testing.T) {
	t.Parallel()
	c, clients := startUnfinalizedCluster(t)
	program := filepath.Join(t.TempDir(), "quorate")
	install := func(binary string) {
		c.Must(os.RemoveAll(program))
		c.Must(os.Symlink(binary, program))
	}
	install(e2ekit.BuildCommit(t, previousRelease))
	for i := range c.Replicas {
		c.RestartWith(i, func(cmd *exec.Cmd) { cmd.Path, cmd.Args[0] = program, program })
	}
	install(e2ekit.Binary)

	term := c.Status(0).Cluster.Term
	for i, r := range c.Replicas {
		starts := len(c.LogLines(i, "ready"))
		checkRefusal(t, fmt.Sprint(r.RestartInPlace()))
		if status, _, err := e2ekit.Get(r.Traffic, "/shop/", ""); status != 200 || !r.Running() {
			t.Errorf("%s responds with %d, %v", r.Name, status, err)
		}
		if starts == 0 || len(c.LogLines(i, "ready")) != starts {
			t.Errorf("%s has opened its components again", r.Name)
		}
	}
	if now := c.Status(0).Cluster.Term; now != term {
		t.Errorf("the term has changed from %d to %d", term, now)
	}
	awaitSchema(c, fsm.MinSchema-1, 0, 1, 2)

	e2ekit.AwaitCLI(t, c, "upgrade finalize --dry-run", 0, "use quorate 0.9.0")
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, "from log schema 9 to 10")
	for _, r := range c.Replicas {
		c.Must(r.RestartInPlace())
	}
	awaitSchema(c, fsm.MinSchema, 0, 1, 2)
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, finalizeOutput)
	checkUpgraded(t, c, clients, previousRelease)
}

func TestCheckEmptyReplicaLeavesAnUnfinalizedCluster(t *testing.T) {
	t.Parallel()
	c, clients := startUnfinalizedCluster(t)
	added, err := c.Add("lb4")
	c.Must(err)
	startAndAwaitRefusal(t, c, c.IndexOf(added.Name))
	awaitSchema(c, fsm.MinSchema-1, 0, 1, 2)
	t.Logf("figure: %s", clients.Stop())
}

// An empty replica passes through the old entries of a finalized cluster. A replica that has missed the
// finalization needs the flag once.
func TestCheckReplicasCatchUpWithAFinalizedCluster(t *testing.T) {
	t.Parallel()
	c, clients := startUnfinalizedCluster(t)
	late := c.Replicas[2]
	c.StopReplica(2)
	before := filepath.Join(t.TempDir(), "data")
	c.Must(os.CopyFS(before, os.DirFS(late.Dir)))
	c.StartReplica(2)
	c.AwaitHealthy(0, 1, 2)
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, "from log schema 9 to 10")

	// The finalization needs all replicas, so one misses it only if it stops at that moment, or gets an earlier disk.
	c.StopReplica(2)
	c.Must(errors.Join(os.RemoveAll(late.Dir), os.Rename(before, late.Dir)))
	startAndAwaitRefusal(t, c, 2)
	late.Command = withFinalizeFlag
	c.StartReplica(2)
	c.AwaitHealthy(0, 1, 2)
	c.UpgradeReplica(2)

	added := c.AddReplica("lb4")
	c.AwaitHealthy(added)
	awaitSchema(c, fsm.MinSchema, 0, 1, 2, added)
	checkUpgraded(t, c, clients, previousRelease)
}

// A dead member holds up the raise by --finalize until it is removed, as the refusal says. Afterwards, the older
// release refuses the data without damaging it.
func TestCheckFinalizeFlagWithADeadMember(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{})
	c.ExpectedError = "schema version"
	older := releaseCommand(t, olderRelease)
	for _, r := range c.Replicas {
		r.Command = older
	}
	c.StartAll()
	c.StartWorker("w1", "/shop")
	for i := range slices.Backward(c.Replicas) {
		c.StopReplica(i)
	}
	for i := range 2 {
		c.Replicas[i].Command = withFinalizeFlag
		c.StartReplica(i)
	}
	removal := "replicas remove " + c.Replicas[2].Name
	e2ekit.AwaitCLI(t, c, "workers weight w1 50%", 1, "nothing was changed", "`quorate "+removal)
	e2ekit.AwaitCLI(t, c, removal+" --yes", 0)
	e2ekit.AwaitCLI(t, c, "workers weight w1 50%", 0)
	awaitSchema(c, fsm.MinSchema, 0, 1)

	c.StopReplica(1)
	c.Replicas[1].Command = older
	c.StartReplica(1)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the release to refuse the data", func() error {
		if said := c.Replicas[1].Said(3); c.Replicas[1].Running() || !strings.Contains(said, "newer version") {
			return errors.New(said)
		}
		return nil
	})
	c.Replicas[1].Command = nil
	c.StartReplica(1)
	e2ekit.WaitFor(t, e2ekit.Timeout, "a response of the worker", func() error {
		if status, _, err := e2ekit.Get(c.Replicas[1].Traffic, "/shop/", ""); status != 200 {
			return fmt.Errorf("status %d, %v", status, err)
		}
		return nil
	})
}
