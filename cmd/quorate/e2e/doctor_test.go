//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// `quorate doctor` confirms that the replicas reach each other over TCP and UDP.
func TestDoctorChecksPeerConnectivity(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	code, out, errors := c.RunCLI(0, "doctor")
	if code != 0 {
		t.Fatalf("exit %d\n%s%s", code, out, errors)
	}
	for _, r := range c.Replicas[1:] {
		for _, want := range []string{"ok    tcp " + r.Cluster + ": " + r.Name + " responds\n", "ok    udp " + r.Gossip + ": reachable over UDP and TCP\n"} {
			if !strings.Contains(out, want) {
				t.Errorf("no %q in\n%s", want, out)
			}
		}
	}
	// `quorate doctor` warns about a cluster.join address at which no replica responds.
	gone := c.Replicas[2]
	c.KillReplica(2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "a word on the seed", func() error {
		_, out, _ := c.RunCLI(0, "doctor")
		if want := "warn  cluster.join " + gone.Gossip + ": no replica responds at this address: connection refused."; !strings.Contains(out, want) {
			return fmt.Errorf("no %q in\n%s", want, out)
		}
		return nil
	})
}
