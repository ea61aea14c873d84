//go:build check && linux

package platforms

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Replicas with different operating systems and byte orders reach the same state, and fail each
// session over to the same worker.
func TestMixedPlatformsAgree(t *testing.T) {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{slowElections}})
	c.Replicas[1].Command = windows(t).wrap
	c.Replicas[2].Command = findEmulated(t, "qemu-s390x-static", "QUORATE_S390X_BINARY").wrap
	checkAgreement(t, c)
}

// The same holds for a 32-bit replica among 64-bit ones. An amd64 kernel needs no emulator for it.
func TestMixedWordSizesAgree(t *testing.T) {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{slowElections}})
	c.Replicas[1].Command = findEmulated(t, "env", "QUORATE_386_BINARY").wrap
	checkAgreement(t, c)
}

// checkAgreement starts the cluster, registers workers through all replicas, and compares the
// replicas' state hashes and failover choices.
func checkAgreement(t *testing.T, c *e2ekit.Cluster) {
	c.StartAll()
	var routes []string
	for k, port := range e2ekit.StartStubWorkers(t, 6) {
		route, via := fmt.Sprintf("w%d", k), k%len(c.Replicas)
		register(c, via, "CONFIG", e2ekit.ConfigBody(route, port))
		register(c, via, "ENABLE-APP", e2ekit.AppBody(route, "/shop"))
		register(c, via, "STATUS", e2ekit.StatusBody(route, 20+15*k))
		routes = append(routes, route)
	}
	c.AwaitWorkersUp(routes...)
	register(c, 2, "STOP-APP", e2ekit.AppBody("w0", "/shop"))
	awaitEqualState(c)

	const sessions = 300
	chosen := map[string]int{}
	for k := range sessions {
		cookie := fmt.Sprintf("JSESSIONID=%016X.w0", uint64(k)*0x9E3779B97F4A7C15)
		var first string
		for i, r := range c.Replicas {
			status, worker, err := e2ekit.Get(r.Traffic, "/shop/", cookie)
			if i == 0 {
				first = worker
			}
			if err != nil || status != 200 || worker != first {
				t.Fatalf("%s at %s: status %d from %q (%v), want 200 from %q", cookie, r.Name, status, worker, err, first)
			}
		}
		chosen[first]++
	}
	if len(chosen) != len(routes)-1 {
		t.Errorf("the sessions moved to %v, want all %d remaining workers", chosen, len(routes)-1)
	}
	t.Logf("figure: %d sessions failed over identically on all platforms, to %d workers", sessions, len(chosen))
}
