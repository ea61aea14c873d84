//go:build check

package faults

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// A replica that has restarted without a quorum rejects a new worker immediately, not after
// mcmp.reply_budget (5 s).
func TestCheckLatencyOfRejectionWithoutQuorum(t *testing.T) {
	const limit = 4 * time.Second
	c := e2ekit.StartCluster(t)
	port := e2ekit.StartStubWorkers(t, 1)[0]
	for i := range c.Replicas {
		c.KillReplica(i)
	}
	c.StartReplica(0)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to respond", func() error {
		_, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/", "")
		return err
	})
	refused := e2ekit.SendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("new", port))
	t.Logf("figure: a lone replica rejects a new worker after %s", refused.Took.Round(time.Millisecond))
	if refused.Status != 500 || refused.Type != "MEM" || refused.Took > limit {
		t.Errorf("new CONFIG: %v after %s, want 500 MEM within %s", refused, refused.Took, limit)
	}
}
