package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/oserr"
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
// A port forwarder accepts connections for a worker that has died, and then closes them, so that counts too.
func (w *Worker) IsDown() bool {
	reachable, err := w.Reachable()
	return !reachable && (ReasonOf(err) == Refused || isClosedByPeer(err))
}

func isClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || oserr.Is(err, syscall.ECONNRESET) || oserr.Is(err, syscall.EPIPE)
}

// ConfirmDown connects to the worker and probes it, records a sign that it is down, and returns IsDown.
// Concurrent callers share one attempt.
func (w *Worker) ConfirmDown() bool {
	w.confirmations.Do("down", func() (any, error) {
		if time.Since(w.confirmedUp) < confirmDownInterval {
			return nil, nil
		}
		config := &w.node.Record().Config
		ctx, cancel := context.WithTimeout(w.checker.ctx, confirmDownTimeout)
		defer cancel()
		err := connectToLiveProcess(ctx, Address(config.Host, config.Port))
		if err != nil && !isClosedByPeer(err) {
			w.DialFailed(ReasonOf(err), err)
			return nil, nil
		}
		if err == nil {
			err = w.probeAnyProtocol(ctx, config, new(atomic.Bool))
		}
		if isClosedByPeer(err) {
			w.Suspect(err)
		} else { // a slow or failing response comes from a running process
			w.confirmedUp = time.Now()
		}
		return nil, nil
	})
	return w.IsDown()
}

// ClosesNewConnections reports whether the worker is unreachable because its connections are closed, and a
// connection on which nothing is sent is still closed now. A server that only dislikes the probe keeps such a
// connection open. Concurrent callers share one attempt.
func (w *Worker) ClosesNewConnections() bool {
	if _, err := w.Reachable(); !isClosedByPeer(err) {
		return false
	}
	_, err, _ := w.confirmations.Do("closes", func() (any, error) {
		config := &w.node.Record().Config
		ctx, cancel := context.WithTimeout(w.checker.ctx, confirmDownTimeout)
		defer cancel()
		return nil, connectToLiveProcess(ctx, Address(config.Host, config.Port))
	})
	return isClosedByPeer(err)
}

// connectToLiveProcess returns the error of connecting to an address. The listener of a process that
// has crashed can be the last socket to close, so it connects again if the first connection ends immediately.
// It is also an error if the second one does.
func connectToLiveProcess(ctx context.Context, address string) error {
	var closed error
	for range 2 {
		c, err := dnscache.System.Dial(ctx, "tcp", address)
		if err != nil {
			return err
		}
		c.SetReadDeadline(time.Now().Add(exitGrace))
		_, err = c.Read(make([]byte, 1))
		c.Close()
		if !isClosedByPeer(err) {
			return nil
		}
		closed = err
	}
	return fmt.Errorf("%s closes new connections: %w", address, closed)
}
