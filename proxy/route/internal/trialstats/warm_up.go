package trialstats

import (
	"sync"
	"sync/atomic"
	"time"
)

// Many applications initialize themselves during their first request, and others wait for it. At first, that
// looks like a version that hangs. The judgement therefore waits, and selection limits how many users do.
const (
	// warmUpTime is the time after a new worker's first request in which no request counts as hung.
	warmUpTime = 30 * time.Second
	// minColdWait is the time without a first response after which a worker is cold.
	minColdWait = time.Second
)

// warmUps follows the first requests of the new version's workers. Times are since the epoch of the watch.
type warmUps struct {
	workers sync.Map     // *warmUp, by the caller's pointer for a worker
	until   atomic.Int64 // the end of the latest warm-up
}

type warmUp struct {
	began        time.Duration
	hasResponded atomic.Bool
}

func (w *warmUps) of(worker any) *warmUp {
	value, _ := w.workers.Load(worker)
	x, _ := value.(*warmUp)
	return x
}

// NoteRequest records that a worker of the new version receives a request. Any pointer can identify the worker.
func (c *Counters) NoteRequest(worker any) {
	if w := &c.watch.warmUps; w.of(worker) == nil {
		now := time.Since(c.watch.epoch)
		w.workers.LoadOrStore(worker, &warmUp{began: now})
		w.until.Store(int64(now + warmUpTime))
	}
}

// NoteResponse records that a worker has sent response headers.
func (c *Counters) NoteResponse(worker any) {
	if x := c.watch.warmUps.of(worker); x != nil && !x.hasResponded.Load() {
		x.hasResponded.Store(true)
	}
}

// IsCold reports whether a worker of the new version keeps its first requests waiting.
func (c *Counters) IsCold(worker any) bool {
	x := c.watch.warmUps.of(worker)
	return x != nil && !x.hasResponded.Load() && time.Since(c.watch.epoch)-x.began >= minColdWait
}
