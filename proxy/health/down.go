package health

import (
	"context"
	"time"
)

// confirmDownTimeout limits how long a failed request waits to learn whether its worker is down.
const confirmDownTimeout = 2 * time.Second

// IsDown reports whether the worker is unreachable because it refuses connections or its host is gone.
func (w *Worker) IsDown() bool {
	reachable, err := w.Reachable()
	return !reachable && ReasonOf(err) == Refused
}

// ConfirmDown connects to the worker, records a failure like that of any dial, and returns IsDown.
// Concurrent callers share one connection attempt.
func (w *Worker) ConfirmDown() bool {
	w.confirmDown.Do("", func() (any, error) {
		config := &w.node.Record().Config
		ctx, cancel := context.WithTimeout(w.checker.ctx, confirmDownTimeout)
		defer cancel()
		if c, err := dialHost(ctx, Address(config.Host, config.Port)); err != nil {
			w.DialFailed(ReasonOf(err), err)
		} else {
			c.Close()
		}
		return nil, nil
	})
	return w.IsDown()
}
