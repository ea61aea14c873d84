//go:build e2e

package faults

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Too few replicas are running, both before and after the cluster has formed. The commands explain
// what is missing.
func TestCommandsExplainMissingQuorum(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{})
	c.StartReplica(0)
	c.StartReplica(1)
	absent := c.Replicas[2]
	says := func(code int, want string, args ...string) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, strings.Join(args, " ")+" to say "+want, func() error {
			got, out, errors := c.RunCLI(0, args...)
			if got != code || !strings.Contains(out+errors, want) {
				return fmt.Errorf("exit %d: %s%s", got, out, errors)
			}
			return nil
		})
	}
	silent := absent.Gossip + " (cluster.join) is unreachable: connection refused"
	says(3, "No quorum: this replica has not joined a cluster yet, 2 of 3 replicas found.\n- "+silent+"\n", "status")
	says(3, "fail  cluster: not formed, 2 of 3 replicas found; "+silent, "doctor")

	c.StartReplica(2)
	c.AwaitHealthy(0, 1, 2)
	if f := c.Status(0).Cluster.Forming; f != nil {
		t.Errorf("the cluster is formed, and waits for: %+v", f)
	}
	c.StartWorker("w1", "/shop")
	for _, r := range c.Replicas[1:] {
		r.Process().Signal(os.Kill)
		<-r.Process().Ended()
	}
	file := c.Dir + "/shared.yaml"
	if err := os.WriteFile(file, []byte("shared: {no_context_status: 410}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"hold", "w1"}, {"drain", "w1"}, {"release", "w1"}, {"workers", "remove", "w1"},
		{"replicas", "remove", absent.Name}, {"config", "apply", file}} {
		says(1, ": the cluster has no leader, so changes are not possible. Run `quorate status --addr "+c.Replicas[0].Admin+"` for details\n", args...)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "a metric of the problems", func() error {
		if n := c.Metric(0, "quorate_problems", `code="replica_unreachable"`); n != 2 {
			return fmt.Errorf("%v replicas are unreachable", n)
		}
		return nil
	})
}
