package health

import (
	"context"
	"time"
)

// connectInterval is how long TryConnect remembers that a worker has accepted a connection.
const connectInterval = time.Second

// TryConnect finds out in the background whether the worker accepts a connection within its connect
// timeout, and passes the result to done, which must not block. A failure makes the worker suspect.
// Concurrent callers share one connection attempt. For a passive worker, it reports what is known.
func (w *Worker) TryConnect(done func(accepted bool)) {
	if w.IsPassive() {
		done(!w.node.Suspect())
		return
	}
	w.mu.Lock()
	recently := time.Since(w.connect.accepted) < connectInterval
	if !recently {
		w.connect.waiting = append(w.connect.waiting, done)
	}
	isFirst := len(w.connect.waiting) == 1
	w.mu.Unlock()
	switch {
	case recently:
		done(true)
	case isFirst:
		w.checker.goProbe(w.connectForWaiting)
	}
}

// connectAttempt is the state of TryConnect.
type connectAttempt struct {
	waiting  []func(accepted bool) // not empty while an attempt is running
	accepted time.Time             // when an attempt last succeeded
}

func (w *Worker) connectForWaiting() {
	config := &w.node.Record().Config
	ctx, cancel := context.WithTimeout(w.checker.ctx, w.checker.ConnectTimeout(config))
	defer cancel()
	err := w.checker.connectAndClose(ctx, config)
	if err != nil {
		w.recordResult(err, 1)
	}
	w.mu.Lock()
	waiting := w.connect.waiting
	w.connect.waiting = nil
	if err == nil {
		w.connect.accepted = time.Now()
	}
	w.mu.Unlock()
	for _, done := range waiting {
		done(err == nil)
	}
}
