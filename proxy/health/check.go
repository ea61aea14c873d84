package health

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/http1"
)

// slowAfter is the probe response time above which a worker is marked as slow.
const slowAfter = 2 * time.Second

// A probeRun is a probe in progress. Concurrent callers share its result.
type probeRun struct {
	began    time.Time
	accepted atomic.Bool // the worker has accepted the connection
	// limit is the number of consecutive failures that make the worker suspect. It is the lowest
	// value that any caller sharing this probe has requested. Guarded by Worker.mu.
	limit   int
	silence *time.Timer // see watchSilence; guarded by Worker.mu
	done    chan struct{}
	err     error // nil if the worker is healthy or merely slow
}

// Check runs an active health check suited to the worker's type (CPING for AJP) and updates the
// worker's suspect state. If a probe is already running, Check shares its result. If ctx expires
// before the worker responds, an accepted connection counts as success.
func (w *Worker) Check(ctx context.Context) error {
	err := w.runOrJoinProbe(ctx, 1)
	// A probe that was merely slow also returns nil, but it does not clear an earlier failure, so
	// check the recorded state.
	if err == nil {
		_, err = w.Reachable()
	}
	return err
}

// CheckResponse is like Check, but an accepted connection is not enough: the worker must respond.
// A passive worker must accept a connection, unless it is healthy and has just had a burst of these checks.
func (w *Worker) CheckResponse(ctx context.Context) error {
	if w.IsPassive() && w.tcp.responseChecks.take(time.Now()) {
		w.tcp.isInDoubt.Store(true)
	}
	previous := w.responded.Load()
	err := w.Check(ctx)
	if err == nil && w.responded.Load() == previous {
		return errSilent
	}
	return err
}

// runOrJoinProbe starts a probe, or joins the running one, and waits for its result. The probe has
// its own timeout and records its result independently, so a caller can stop waiting earlier. In
// that case the worker counts as reachable if it has accepted the connection. The limit argument is
// the number of consecutive failures that make the worker suspect.
func (w *Worker) runOrJoinProbe(ctx context.Context, limit int) error {
	run, isNew := w.joinProbe(limit)
	if isNew {
		w.checker.goProbe(func() { w.runProbe(run) })
	}
	select {
	case <-run.done:
		return run.err
	case <-ctx.Done():
	}
	err := ctx.Err()
	if errors.Is(err, context.DeadlineExceeded) {
		if run.accepted.Load() {
			return nil
		}
		w.recordResult(err, limit)
	}
	return err
}

// joinProbe returns the running probe, or a new one that the caller must pass to runProbe.
func (w *Worker) joinProbe(limit int) (run *probeRun, isNew bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if isNew = w.probe == nil; isNew {
		w.probe = &probeRun{began: time.Now(), limit: limit, done: make(chan struct{})}
	}
	w.probe.limit = min(w.probe.limit, limit)
	return w.probe, isNew
}

// runProbe probes the worker and records the result.
func (w *Worker) runProbe(run *probeRun) {
	defer close(run.done)
	defer w.restartInterval()
	defer w.checked.Store(true) // deferred, so that Checked is true only once the result is recorded
	c, config := w.checker, w.node.Record().Config
	ctx, cancel := context.WithTimeout(c.ctx, c.probeTimeout(&config))
	defer cancel()
	w.mu.Lock()
	w.watchSilence(run, c.slowAfter)
	w.mu.Unlock()
	err := w.probeAnyProtocol(ctx, &config, &run.accepted)
	w.mu.Lock()
	run.silence.Stop()
	w.mu.Unlock()
	err = w.detectLoopOnce(ctx, &config, err)

	w.mu.Lock()
	w.probe = nil
	isLateReset := isClosedByPeer(err) && time.Since(run.began) > c.slowAfter
	limit, isSilence := run.limit, w.isSilence(err) || isLateReset
	if isSilence && w.recordSilence(run.began) <= 0 { // recordSilence has made the worker suspect
		run.err = err
	} else if isLateReset {
		w.markSuspect(errLateReset)
		run.err = err
	}
	w.mu.Unlock()
	if !isSilence {
		w.recordResponse()
		w.setSlow(err == nil && time.Since(run.began) > c.slowAfter)
		run.err = err
		w.recordResult(err, limit)
	}
}

// probeVirtualHost probes the worker with the configured Host header, or else with a host that the worker
// is registered to serve. Some workers have their health endpoint only on their default virtual host, so
// if the worker rejects a host that was chosen automatically, the probe is repeated with its address.
func (w *Worker) probeVirtualHost(ctx context.Context, config *fsm.NodeConfig, accepted *atomic.Bool) error {
	c, s := w.checker, w.checker.settings()
	to := endpoint{config.Type, config.Host, config.Port, s.Host, w.verification()}
	if s.Host != "" || !s.preserveHost {
		return c.probe(ctx, to, accepted)
	}
	if host := w.node.PublicHost(); http1.ValidHost(host) {
		to.virtualHost = host
	}
	err := c.probe(ctx, to, accepted)
	if to.virtualHost != "" && hostRejected(err) {
		if to.virtualHost = ""; c.probe(ctx, to, accepted) == nil {
			return nil
		}
	}
	return err
}

// detectLoopOnce sends an extra request, once per address, to check that the worker's address does
// not belong to a replica of this cluster. The request is needed only if the probe type sends no
// HTTP request, or if the probe got a 400 response. The err argument is the probe's result, and the
// return value replaces it.
func (w *Worker) detectLoopOnce(ctx context.Context, c *fsm.NodeConfig, err error) error {
	how := w.checker.settings().Probe
	secure := c.Type == "https"
	address := Address(c.Host, c.Port)
	probeSendsRequest := how != "tcp" && how != "none"
	switch {
	case isResponseKind(err, malformed):
		secure = true
	case err != nil || probeSendsRequest || c.Type == "ajp" || c.IsTCP():
		return err
	}
	if w.loopCheckedAddress == address {
		return nil
	}
	if err = w.checker.detectReplica(ctx, address, secure); err == nil {
		w.loopCheckedAddress = address
	}
	return err
}

func (c *Checker) probeTimeout(config *fsm.NodeConfig) time.Duration {
	if timeout := c.settings().Timeout; timeout > 0 {
		return timeout
	}
	if config.Ping > 0 {
		return time.Duration(config.Ping) * time.Millisecond
	}
	return 10 * time.Second
}

// SlowDial starts a probe while a request's dial is still pending. The since argument is the time
// at which that dial started.
//
// A dial timeout alone does not prove that the host is down, and probing such a host takes a full
// timeout as well. If the probe started only after the dial had failed, requests would be routed to
// the worker for that much longer. SlowDial therefore starts the probe early and gives it the
// dial's remaining time, but at least a third of the timeout, so that a late start cannot make it
// fail. The probe only connects, because a worker that is too busy to respond is still reachable.
func (w *Worker) SlowDial(since time.Time) {
	config := &w.node.Record().Config
	limit := w.checker.ConnectTimeout(config)
	now := time.Now()
	waited := now.Sub(since)
	isSlow := waited >= limit/3 && waited < limit
	if !isSlow || w.node.Suspect() || w.checker.settings().Probe == "none" || w.IsPassive() {
		return
	}
	if last := w.slowDialProbed.Load(); now.UnixNano()-last < int64(limit) || !w.slowDialProbed.CompareAndSwap(last, now.UnixNano()) {
		return // another request has already started a probe
	}
	w.checker.goProbe(func() {
		ctx, cancel := context.WithTimeout(w.checker.ctx, max(limit-waited, limit/3))
		defer cancel()
		if err := w.checker.connectAndClose(ctx, config); err != nil {
			w.recordResult(err, 1)
		}
	})
}
