package proxy

import (
	"runtime"
	"runtime/debug"
	"time"
)

// A burstDetector finds the end of a burst of connections that were parked or closed. The buffers and
// stacks that they used are then garbage, which a process that does not allocate would keep for
// minutes. Steady traffic reuses that memory, and is not a burst.
type burstDetector struct {
	peak      int64     // the highest turnover per second since memory was last released
	notBefore time.Time // the earliest time for the next release
}

const (
	minBurst = 100 // the lowest turnover per second that justifies a release
	// releasePause is the pause after a release, as a multiple of its duration.
	releasePause = 20
)

// ended reports whether a burst has just ended. Call it once a second with parking.Lot.Turnover.
func (d *burstDetector) ended(turnover int64, now time.Time) bool {
	d.peak = max(d.peak, turnover)
	if d.peak < minBurst || turnover > d.peak/8 || now.Before(d.notBefore) {
		return false
	}
	d.peak = 0
	return true
}

// releaseMemory returns all unused memory to the operating system.
func (d *burstDetector) releaseMemory() {
	began := time.Now()
	runtime.GC() // the contents of a sync.Pool survive one collection
	debug.FreeOSMemory()
	d.notBefore = time.Now().Add(releasePause * time.Since(began))
}
