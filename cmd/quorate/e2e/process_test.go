package e2e

import (
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// CPUTime returns the CPU time that replica i has used so far, with a resolution of 10 ms.
func (c *cluster) cpu(i int) time.Duration {
	c.t.Helper()
	s, err := localcluster.ReadStat(c.Replicas[i].PID())
	c.must(err)
	return s.CPU
}

// MeasureCPU adds to sum the CPU time that the first replica uses until end is called.
func (c *cluster) addCPU(sum *time.Duration) (end func()) {
	c.t.Helper()
	used := c.cpu(0)
	return func() { *sum += c.cpu(0) - used }
}

// Memory returns the resident memory of replica i in KiB, under the keys VmRSS (total) and RssAnon
// (not file-backed).
func (c *cluster) memory(i int) map[string]int {
	c.t.Helper()
	v, err := localcluster.ReadStatus(c.Replicas[i].PID(), "VmRSS", "RssAnon")
	c.must(err)
	return map[string]int{"VmRSS": int(v[0] / 1024), "RssAnon": int(v[1] / 1024)}
}

// OpenFDs returns the number of file descriptors that replica i has open.
func (c *cluster) descriptors(i int) int {
	c.t.Helper()
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", c.Replicas[i].PID()))
	c.must(err)
	return len(list)
}
