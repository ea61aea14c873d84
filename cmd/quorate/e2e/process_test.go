package e2e

import (
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// cpu is what replica i's process has used of processors so far, in steps of 10 ms.
func (c *cluster) cpu(i int) time.Duration {
	c.t.Helper()
	s, err := localcluster.ReadStat(c.Replicas[i].PID())
	c.must(err)
	return s.CPU
}

// addCPU adds to sum what the first replica uses of processors until end.
func (c *cluster) addCPU(sum *time.Duration) (end func()) {
	c.t.Helper()
	used := c.cpu(0)
	return func() { *sum += c.cpu(0) - used }
}

// memory is how much of replica i's process is resident, in KiB: all of it (VmRSS), and what
// is not read from files (RssAnon).
func (c *cluster) memory(i int) map[string]int {
	c.t.Helper()
	v, err := localcluster.ReadStatus(c.Replicas[i].PID(), "VmRSS", "RssAnon")
	c.must(err)
	return map[string]int{"VmRSS": int(v[0] / 1024), "RssAnon": int(v[1] / 1024)}
}

// descriptors are those that replica i's process has open.
func (c *cluster) descriptors(i int) int {
	c.t.Helper()
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", c.Replicas[i].PID()))
	c.must(err)
	return len(list)
}
