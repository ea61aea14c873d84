//go:build check || soak

package interop

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// A WildFly shuts down and starts again while only one of the three replicas is running. That replica is
// the leader, so it can append the DISABLE-APP of the shutdown and commit it once the quorum returns.
func TestCheckWildFlyRestartsWithoutQuorum(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	report := e2ekit.Report{T: t}
	defer report.Print()
	home := appserver.UnpackWildFly(t)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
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
	w := appserver.StartWildFly(t, home, "wf", "ajp", mcmp, nil)
	awaitServed(traffic...)

	survivor := c.LeaderIndex()
	others := []int{(survivor + 1) % 3, (survivor + 2) % 3}
	for _, i := range others {
		c.KillReplica(i)
	}
	if err := w.Stop(); err != nil {
		t.Fatal(err)
	}
	launched := time.Now()
	appserver.StartWildFly(t, home, "wf", "ajp", mcmp, w.Ports)
	deployed := time.Now()
	awaitServed(traffic[survivor])
	report.Add("without a quorum", "served %s after its launch, %s after its deployment",
		textfmt.Seconds(time.Since(launched)), textfmt.Seconds(time.Since(deployed)))

	for _, i := range others {
		c.StartReplica(i)
	}
	returned := time.Now()
	c.AwaitHealthy(0, 1, 2)
	awaitServed(traffic...)
	report.Add("with a quorum", "served by all replicas %s after their start; %d DISABLE-APP committed",
		textfmt.Seconds(time.Since(returned)), len(c.LogLines(survivor, "context disabled")))
	// Cover two status intervals, and the time for which a replica keeps its local changes.
	for served := time.Now(); time.Since(served) < 25*time.Second; time.Sleep(100 * time.Millisecond) {
		for _, address := range traffic {
			if status, _, err := e2ekit.Get(address, "/shop/session", ""); status != http.StatusOK {
				t.Fatalf("%s, %s after the quorum returned: status %d, %v", address, textfmt.Seconds(time.Since(returned)), status, err)
			}
		}
	}
}
