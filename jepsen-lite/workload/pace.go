package workload

import "time"

// Due waits until the nth operation is due, given a start time and a rate in operations per second.
// It returns false if the stop channel is closed first.
func Due(stop <-chan struct{}, began time.Time, n, rate int) bool {
	t := time.NewTimer(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(rate))))
	defer t.Stop()
	select {
	case <-stop:
		return false
	case <-t.C:
		return true
	}
}
