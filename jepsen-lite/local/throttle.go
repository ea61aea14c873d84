package local

import (
	"sync/atomic"
	"time"
)

// A throttle slows the clients and the deployers down while the host is overloaded. The replicas would otherwise
// miss their deadlines because of the workload itself. It watches the tester's own timers, which no fault delays.
type throttle struct{ extraIntervals atomic.Int64 }

const (
	maxSlowdown = 6
	// The host is overloaded if timers fire this late on average, and has headroom again below half of that.
	maxTimerDelay = 4 * time.Millisecond
)

// stretch returns the time between two operations, given that time on a host with headroom.
func (t *throttle) stretch(interval time.Duration) time.Duration {
	return interval * time.Duration(1+t.extraIntervals.Load())
}

// adjust takes one step, given the recent mean delay of timers.
func (t *throttle) adjust(delay time.Duration) {
	extra := t.extraIntervals.Load()
	switch {
	case delay >= maxTimerDelay:
		t.extraIntervals.Store(min(extra+1, maxSlowdown-1))
	case delay < maxTimerDelay/2:
		t.extraIntervals.Store(max(extra-1, 0))
	}
}

// runThrottle adjusts the throttle every second, until the workload stops.
func (l *localRunner) runThrottle() {
	const samples, pause = 50, 20 * time.Millisecond
	for {
		began := time.Now()
		for range samples {
			if !l.workload.Pause(pause) {
				return
			}
		}
		l.throttle.adjust(time.Since(began)/samples - pause)
	}
}
