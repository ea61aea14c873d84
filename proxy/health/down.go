package health

import (
	"context"
	"errors"
	"os"
	"time"
)

const (
	// confirmDownTimeout limits how long a failed request waits to learn whether its worker is down.
	confirmDownTimeout = 2 * time.Second
	// confirmDownInterval is how long a successful connection is cached for later callers, so that a
	// worker that fails under load does not get a further connection for each failed request.
	confirmDownInterval = time.Second
	// exitGrace is how long the kernel may take to close all sockets of a process that has exited.
	exitGrace = 100 * time.Millisecond
)

// IsDown reports whether the worker is unreachable because it refuses connections or its host is gone.
func (w *Worker) IsDown() bool {
	reachable, err := w.Reachable()
	return !reachable && ReasonOf(err) == Refused
}

// ConfirmDown connects to the worker, records a failure like that of any dial, and returns IsDown.
// Concurrent callers share one connection attempt.
func (w *Worker) ConfirmDown() bool {
	w.confirmDown.Do("", func() (any, error) {
		if time.Since(w.confirmedUp) < confirmDownInterval {
			return nil, nil
		}
		config := &w.node.Record().Config
		ctx, cancel := context.WithTimeout(w.checker.ctx, confirmDownTimeout)
		defer cancel()
		if err := connectToLiveProcess(ctx, Address(config.Host, config.Port)); err != nil {
			w.DialFailed(ReasonOf(err), err)
		} else {
			w.confirmedUp = time.Now()
		}
		return nil, nil
	})
	return w.IsDown()
}

// connectToLiveProcess returns the error of connecting to an address. The listener of a process that
// has crashed can be the last socket to close, so it connects again if the first connection ends immediately.
func connectToLiveProcess(ctx context.Context, address string) error {
	for range 2 {
		c, err := dialHost(ctx, address)
		if err != nil {
			return err
		}
		c.SetReadDeadline(time.Now().Add(exitGrace))
		_, err = c.Read(make([]byte, 1))
		if c.Close(); errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return nil
}
