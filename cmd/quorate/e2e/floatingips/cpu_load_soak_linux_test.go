//go:build soak

package floatingips

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// A busy host is not a failed host: ten minutes with every core saturated move no address.
// keepalived runs at the same time, for comparison.
func TestSoakFloatingIPsStayUnderCPULoad(t *testing.T) {
	const duration = 10 * time.Minute
	for _, manager := range addressManagers {
		t.Run(manager, func(t *testing.T) {
			t.Parallel()
			if !e2ekit.InNamespaces() {
				t.Log(e2ekit.OutputInNamespaces(t, duration+5*time.Minute))
				return
			}
			c := startSharedAddressCluster(t, manager)
			c.settle()
			before := c.acquisitions()
			if manager == byQuorate { // the load affects both clusters
				for i := range runtime.NumCPU() {
					startDaemon(c.Machines, fmt.Sprint("load", i), "sh", "-c", "while :; do :; done")
				}
			}
			stats := c.observe(func() { time.Sleep(duration) })
			moves := c.acquisitions() - before
			t.Logf("figure: %s: %d moves in %s; IPv4 %+v; IPv6 %+v", manager, moves, duration, stats[0], stats[1])
			if before == 0 || (manager == byQuorate && moves > 0) {
				t.Errorf("%d acquisitions at startup and %d under load, want some and none", before, moves)
			}
		})
	}
}
