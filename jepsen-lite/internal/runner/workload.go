package runner

import (
	"sync"
	"time"

	"github.com/quorate/quorate/jepsen-lite/workload"
)

// Workload runs and paces the goroutines that generate operations. Stopping it does not cancel the
// operations in flight, so each of them gets a real outcome in the history.
type Workload struct {
	stop     chan struct{}
	stopOnce sync.Once
	group    sync.WaitGroup
}

// NewWorkload returns a Workload without goroutines.
func NewWorkload() *Workload { return &Workload{stop: make(chan struct{})} }

// Go runs f in a new goroutine. f must return once AwaitDue or Pause has returned false.
func (w *Workload) Go(f func()) { w.group.Go(f) }

// Stop stops the workload and waits for its goroutines. It is idempotent.
func (w *Workload) Stop() {
	w.stopOnce.Do(func() { close(w.stop) })
	w.group.Wait()
}

// AwaitDue waits until the nth operation is due, given a start time and a rate in operations per
// second. It returns false if the workload stops first.
func (w *Workload) AwaitDue(began time.Time, n, rate int) bool {
	return workload.Due(w.stop, began, n, rate)
}

// Pause sleeps for d. It returns false if the workload stops first.
func (w *Workload) Pause(d time.Duration) bool { return w.AwaitDue(time.Now().Add(d), 0, 1) }
