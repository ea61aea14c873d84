package health

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/http1"
)

// slowAfter is how long a worker may take to answer a probe before it counts as slow.
const slowAfter = 2 * time.Second

// probing is a probe that runs. All that want one meanwhile share its result.
type probing struct {
	began    time.Time
	accepted atomic.Bool // the worker has accepted the connection
	limit    int         // the lowest one of those who want the result, see judge; Worker.mu guards it
	done     chan struct{}
	err      error // nil also if the worker is only slow
}

// Check probes the worker by the probe of its type (CPING for ajp), and keeps the result: suspect or
// not. If a probe runs already, Check shares its result. If ctx ends before the worker has answered, it
// is enough that it accepts connections.
func (w *Worker) Check(ctx context.Context) error {
	err := w.check(ctx, 1)
	if err == nil { // perhaps only late, and gone before
		_, err = w.Reachable()
	}
	return err
}

// check probes the worker, or waits for the probe that runs. The probe has its own time limit, and notes
// its result: whoever waits for it may stop earlier. Then the worker is there if it has accepted the
// connection. limit is that of judge.
func (w *Worker) check(ctx context.Context, limit int) error {
	w.mu.Lock()
	run := w.probe
	if run == nil {
		run = &probing{began: time.Now(), limit: limit, done: make(chan struct{})}
		w.probe = run
		w.c.run(func() { w.conclude(run) })
	}
	run.limit = min(run.limit, limit)
	w.mu.Unlock()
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
		w.judge(err, limit)
	}
	return err
}

// conclude probes the worker, and notes the result.
func (w *Worker) conclude(run *probing) {
	defer close(run.done)
	defer w.checked.Store(true) // after the result is noted
	c, config := w.c, w.node.Record().Config
	ctx, cancel := context.WithTimeout(c.life, c.probeTime(&config))
	defer cancel()
	early := time.AfterFunc(c.slowAfter, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.probe == run && run.accepted.Load() {
			w.slow(true)
			w.silent.CompareAndSwap(0, run.began.UnixNano())
		}
	})
	err := w.probeVirtualHost(ctx, &config, &run.accepted)
	err = w.askOnce(ctx, &config, err)
	early.Stop()
	w.mu.Lock()
	w.probe = nil
	limit := run.limit
	w.mu.Unlock()

	var late *lateError
	if errors.As(err, &late) {
		w.slow(true)
		w.silent.CompareAndSwap(0, run.began.UnixNano())
		silent := time.Since(time.Unix(0, w.silent.Load()))
		if silent < c.ResponseTimeout(&config) {
			return
		}
	} else {
		w.silent.Store(0)
		w.slow(err == nil && time.Since(run.began) > c.slowAfter)
	}
	run.err = err
	w.judge(err, limit)
}

// probeVirtualHost probes the worker with the configured Host header, or else with a host that the worker
// is registered to serve. Some workers have their health endpoint only on their default virtual host, so
// if the worker rejects a host that was chosen automatically, the probe is repeated with its address.
func (w *Worker) probeVirtualHost(ctx context.Context, config *fsm.NodeConfig, accepted *atomic.Bool) error {
	c := w.c
	to := endpoint{config.Type, config.Host, config.Port, c.Host}
	if c.Host != "" || !c.PreserveHost {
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

// askOnce asks each new address whether it is a replica, if the probe does not ask that, or was not
// understood. err is the result of the probe.
func (w *Worker) askOnce(ctx context.Context, c *fsm.NodeConfig, err error) error {
	how, secure, address := w.c.Probe, c.Type == "https", Address(c.Host, c.Port)
	switch {
	case isAnswer(err, malformed):
		secure = true
	case err != nil || how != "tcp" && how != "none" || c.Type == "ajp":
		return err
	}
	if w.asked == address {
		return nil
	}
	if err = w.c.askReplica(ctx, address, secure); err == nil {
		w.asked = address
	}
	return err
}

func (c *Checker) probeTime(config *fsm.NodeConfig) time.Duration {
	if c.Timeout > 0 {
		return c.Timeout
	}
	if config.Ping > 0 {
		return time.Duration(config.Ping) * time.Millisecond
	}
	return 10 * time.Second
}

// SlowDial probes the worker while a request still waits for a connection to it. A dial that times out is
// no proof that the host has vanished, and a probe of such a host takes its whole time to fail. If the
// probe began only after the dial, requests would be sent there until it ends. So it begins earlier, with
// the time that the dial has left. It only connects, because a worker that is too busy to answer is not
// gone. since is when the dial began.
func (w *Worker) SlowDial(since time.Time) {
	config := &w.node.Record().Config
	limit := w.c.ConnectTimeout(config)
	now := time.Now()
	waited := now.Sub(since)
	if waited < limit/3 || waited >= limit || w.node.Suspect() || w.c.Probe == "none" {
		return
	}
	if last := w.slowDialProbed.Load(); now.UnixNano()-last < int64(limit) || !w.slowDialProbed.CompareAndSwap(last, now.UnixNano()) {
		return // another request has started one
	}
	w.c.run(func() {
		ctx, cancel := context.WithTimeout(w.c.life, limit-waited)
		defer cancel()
		var d net.Dialer
		c, err := d.DialContext(ctx, "tcp", Address(config.Host, config.Port))
		if err != nil {
			w.judge(err, 1)
			return
		}
		c.Close()
	})
}
