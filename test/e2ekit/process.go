package e2ekit

import (
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/procstat"
)

// CPUTime returns the CPU time that replica i has used so far, with a resolution of 10 ms.
func (c *Cluster) CPUTime(i int) time.Duration {
	c.T.Helper()
	s, err := procstat.ReadStat(c.Replicas[i].PID())
	c.Must(err)
	return s.CPU
}

// MeasureCPU starts measuring the first replica's CPU time. The returned function ends the
// measurement and adds the result to *sum.
func (c *Cluster) MeasureCPU(sum *time.Duration) (end func()) {
	c.T.Helper()
	used := c.CPUTime(0)
	return func() { *sum += c.CPUTime(0) - used }
}

// Memory returns the resident memory of replica i in KiB, under the keys VmRSS (total) and RssAnon
// (not file-backed).
func (c *Cluster) Memory(i int) map[string]int {
	c.T.Helper()
	status, err := procstat.ReadStatus(c.Replicas[i].PID())
	c.Must(err)
	return map[string]int{"VmRSS": int(status.VmRSS / 1024), "RssAnon": int(status.RssAnon / 1024)}
}

// OpenFDs returns the number of file descriptors that replica i has open.
func (c *Cluster) OpenFDs(i int) int {
	c.T.Helper()
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", c.Replicas[i].PID()))
	c.Must(err)
	return len(list)
}

// SignalReplica sends a signal to the first replica.
func (c *Cluster) SignalReplica(s syscall.Signal) {
	c.T.Helper()
	if err := c.Replicas[0].Process().Signal(s); err != nil {
		c.T.Fatal(err)
	}
}
