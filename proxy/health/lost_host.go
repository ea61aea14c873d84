package health

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/worker/failure"
)

// maxRecheckTime is how long Recheck waits for a worker. After a link has returned, the kernel can take
// a second to repeat an ARP request.
const maxRecheckTime = 1250 * time.Millisecond

// NeedsRecheck reports whether the worker is suspect only because this replica cannot connect to it,
// which may be the fault of the replica's own link.
func (w *Worker) NeedsRecheck() bool {
	return w.node.Failure.Latest().Is(failure.NoConnection) && !w.isLost.Load()
}

// Recheck probes a worker whose host has not responded, and records the result. Call it after another
// worker has accepted a connection: a failure then shows that the fault is not that of this replica's
// link. Concurrent callers share one probe.
func (w *Worker) Recheck() {
	w.confirmations.Do("recheck", func() (any, error) {
		if w.isLost.Load() {
			return nil, nil
		}
		config := &w.node.Record().Config
		ctx, cancel := context.WithTimeout(w.checker.ctx, min(maxRecheckTime, w.checker.ConnectTimeout(config)))
		defer cancel()
		accepted := new(atomic.Bool)
		err := w.probeAnyProtocol(ctx, config, accepted)
		if isUnroutable(err) && ctx.Err() == nil { // the ARP requests may all have been sent before the link returned
			err = w.probeAnyProtocol(ctx, config, accepted)
		}
		if accepted.Load() && ctx.Err() != nil { // the host responds, and the worker is slow
			if w.NeedsRecheck() {
				w.markReachable()
			}
			return nil, nil
		}
		w.recordResult(err, 1)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.isLost.Store(w.node.Suspect())
		return nil, nil
	})
}
