package workload

import "time"

// Due waits until the nth operation is due, at rate operations per second since began. It returns
// false if stop is closed first.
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
