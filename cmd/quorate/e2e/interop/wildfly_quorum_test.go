//go:build check || soak

package interop

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// A WildFly shuts down and starts again while only one of the three replicas is running.
func TestCheckWildFlyRestartsWithoutQuorum(t *testing.T) {
	t.Parallel()
	report := e2ekit.Report{T: t}
	defer report.Print()
	home := unpackWildFly(t)
	buildWar(t, home, "shop", t.TempDir(), "testdata/wildfly/Shop.java")
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	awaitServed := func(addresses ...string) {
		t.Helper()
		for _, address := range addresses {
			e2ekit.WaitFor(t, e2ekit.Timeout, address+" to serve /shop", func() error {
				if status, _, err := e2ekit.Get(address, "/shop/session", ""); status != http.StatusOK {
					return fmt.Errorf("status %d, %v", status, err)
				}
				return nil
			})
		}
	}
	w := startWildFly(t, home, "wf", "ajp", mcmp, nil)
	awaitServed(traffic...)

	c.KillReplica(1)
	c.KillReplica(2)
	if err := w.stop(); err != nil {
		t.Fatal(err)
	}
	launched := time.Now()
	startWildFly(t, home, "wf", "ajp", mcmp, w.ports)
	deployed := time.Now()
	awaitServed(traffic[0])
	report.Add("without a quorum", "served %s after its launch, %s after its deployment",
		textfmt.Seconds(time.Since(launched)), textfmt.Seconds(time.Since(deployed)))

	c.StartReplica(1)
	c.StartReplica(2)
	c.AwaitHealthy(0, 1, 2)
	// Cover two status intervals, and the time for which a replica keeps its local changes.
	for returned := time.Now(); time.Since(returned) < 25*time.Second; time.Sleep(100 * time.Millisecond) {
		for _, address := range traffic {
			if status, _, err := e2ekit.Get(address, "/shop/session", ""); status != http.StatusOK {
				t.Fatalf("%s, %s after the quorum returned: status %d, %v", address, textfmt.Seconds(time.Since(returned)), status, err)
			}
		}
	}
}
