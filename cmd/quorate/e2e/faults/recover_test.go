//go:build e2e && unix

package faults

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// Two of three replicas are lost with their disks. The survivor recovers with the complete state,
// and the others join it as new replicas.
func TestRecoverFromOneSurvivor(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	was := c.Status(2).Cluster.ID
	c.KillReplica(0)
	c.StopReplica(2)
	code, _, complaint := runOffline(c, "recover", "--config", c.Replicas[2].File, "--yes")
	if code != 1 || !strings.Contains(complaint, "\nquorate: recover: lb2 is reachable ("+c.Replicas[1].Cluster+")\n  Restart this replica, ") {
		t.Errorf("recover while lb2 lives: exit %d: %s", code, complaint)
	}
	c.KillReplica(1)
	const service = 65534 // the service's UID; the recovery runs as root
	if os.Geteuid() == 0 {
		if err := os.Chown(c.Replicas[2].Dir, service, service); err != nil {
			t.Fatal(err)
		}
	}
	code, out, complaint := runOffline(c, "recover", "--config", c.Replicas[2].File, "--yes")
	if code != 0 || !strings.HasPrefix(out, "Cluster ") || !strings.Contains(out, " formed from lb3. Start this replica now.") || !strings.Contains(complaint, "\nlb3 has all changes up to index ") ||
		!strings.Contains(strings.Join(strings.Fields(complaint), " "), "; lb1, lb2 do not respond. Any later changes will be lost.") {
		t.Fatalf("recover: exit %d: %s%s", code, out, complaint)
	}
	for _, name := range []string{"replica.json", "resync.json", "raft/log.db", "raft/snapshots"} {
		info, err := os.Stat(filepath.Join(c.Replicas[2].Dir, name))
		if err != nil || (os.Geteuid() == 0 && info.Sys().(*syscall.Stat_t).Uid != service) {
			t.Errorf("%s is not the service's any more: %+v, %v", name, info, err)
		}
	}
	c.StartReplica(2)
	c.WaitStatusOutput(2, 3, "Degraded: 1/1 voter, failure tolerance 0. Leader lb3 for ", "- 1 of 3 voters")
	if status, worker, err := e2ekit.Get(c.Replicas[2].Traffic, "/shop/", ""); status != 200 || worker != "w1" {
		t.Errorf("the survivor answers %d from %q, %v", status, worker, err)
	}
	e2ekit.MustSendMCMP(t, c.Replicas[2].MCMP, "CONFIG", "/", e2ekit.ConfigBody("raw", e2ekit.StartStubWorkers(t, 1)[0]))
	e2ekit.MustSendMCMP(t, c.Replicas[2].MCMP, "ENABLE-APP", "/", e2ekit.AppBody("raw", "/new"))
	e2ekit.MustSendMCMP(t, c.Replicas[2].MCMP, "STATUS", "/", e2ekit.StatusBody("raw", 100))

	// Restarted with its old data, lb1 still belongs to the previous cluster. lb1 and the recovered
	// replica both report the mismatch.
	c.StartReplica(0)
	for _, i := range []int{0, 2} {
		e2ekit.WaitFor(t, e2ekit.Timeout, "a word on the two clusters", func() error {
			_, out, _ := c.RunCLI(i, "status")
			if want := "- " + c.Replicas[2-i].Name + " belongs to another cluster, "; !strings.Contains(out, want) {
				return fmt.Errorf("no %q in %s", want, out)
			}
			return nil
		})
	}
	if err := c.CheckReady(0); err == nil || !strings.Contains(err.Error(), "replaced by a recovered cluster") {
		t.Errorf("the readiness of lb1 with its old data: %v", err)
	}
	if err := c.CheckReady(2); err != nil {
		t.Errorf("the readiness of the recovered replica: %v", err)
	}
	c.KillReplica(0)

	for i := range 2 {
		if err := os.RemoveAll(c.Replicas[i].Dir); err != nil {
			t.Fatal(err)
		}
		c.StartReplica(i)
	}
	c.AwaitHealthy(0, 1, 2)
	if is := c.Status(0).Cluster.ID; is == was {
		t.Errorf("the cluster still is %s", is)
	}
	c.WaitStatusOutput(0, 0, "Healthy: 3/3 voters, failure tolerance 1. Leader lb3 for ")
	e2ekit.WaitFor(t, e2ekit.Timeout, "lb1 to route by what only lb3 was told", func() error {
		if status, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/new/", ""); status != 200 {
			return fmt.Errorf("%d, %v", status, err)
		}
		return nil
	})
	c.CheckSameState()
	// The recovery leaves a gap in the history.
	out = e2ekit.Run(t, "replay", "bisect", "--dir", c.Replicas[2].Dir, "--when", `worker("raw").exists`)
	if !strings.HasPrefix(out, "first true at ") || !strings.Contains(out, " raw ") || !strings.HasSuffix(out, " are missing: the search started after the gap\n") {
		t.Errorf("replay bisect: %s", out)
	}
}

// runOffline runs a command that operates on the files of a stopped replica.
func runOffline(c *e2ekit.Cluster, args ...string) (code int, stdout, stderr string) {
	var out, complaints strings.Builder
	cmd := exec.Command(c.Program, args...)
	cmd.Stdout, cmd.Stderr = &out, &complaints
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		c.T.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), complaints.String()
}
