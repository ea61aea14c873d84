package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// The methods in this file correspond to lifecycle events in the worker's container. In all of
// them, the host argument is a Host.Name, or "" for the first Host, and the path argument is the
// context path. Load balancers that are not in state OK are skipped without an error, because the
// reset sequence updates them later.

// Deploy adds a context if necessary, marks it as started and sends ENABLE-APP, or DISABLE-APP if
// RegisterDisabled is set. It returns the joined errors of the load balancers.
func (c *Client) Deploy(ctx context.Context, host, path string) error {
	if err := c.acquire(ctx); err != nil {
		return err
	}
	defer c.release()
	h, err := c.findHost(host)
	if err != nil {
		return err
	}
	path = rootPath(path)
	if known := h.findContext(path); known != nil {
		known.Stopped = false
	} else {
		h.Contexts = append(h.Contexts, Context{Path: path})
	}
	announce := cmdEnable
	if c.registerDisabled {
		announce = cmdDisable
	}
	return joinErrors(c.broadcast(ctx, appMessage(announce, c.route, h.allNames(), withoutVersion(path))))
}

// StopContext takes a context out of service without undeploying it. It sends DISABLE-APP and
// STOP-APP, and repeats STOP-APP after each RequestFinished until the load balancers report no
// requests in flight or StopTimeout expires. It returns the last in-flight count that they
// reported. It sends nothing for one of several parallel versions.
func (c *Client) StopContext(ctx context.Context, host, path string) (left int, err error) {
	path = rootPath(path)
	// Mark the context first, so that a concurrent reset sequence does not enable it again.
	before, err := c.markStopped(ctx, host, path)
	if err != nil || before.hasSeveralVersions(path) {
		return 0, err
	}
	return c.drainContext(ctx, before.allNames(), withoutVersion(path))
}

// Undeploy stops the context like StopContext, unless it is already stopped, and then sends
// REMOVE-APP, unless several parallel versions remain. The context is removed locally whatever
// the load balancers reply.
func (c *Client) Undeploy(ctx context.Context, host, path string) error {
	path = rootPath(path)
	before, err := c.markStopped(ctx, host, path)
	if err != nil {
		return err
	}
	var stopErr error
	names := before.allNames()
	if !before.findContext(path).Stopped && !before.hasSeveralVersions(path) {
		_, stopErr = c.drainContext(ctx, names, withoutVersion(path))
	}
	if err := c.acquire(ctx); err != nil {
		return errors.Join(stopErr, err)
	}
	defer c.release()
	if h, err := c.findHost(names[0]); err == nil {
		h.Contexts = slices.DeleteFunc(h.Contexts, func(x Context) bool { return x.Path == path })
		if h.hasSeveralVersions(path) {
			return stopErr
		}
	}
	return errors.Join(stopErr, joinErrors(c.broadcast(ctx, appMessage(cmdRemove, c.route, names, withoutVersion(path)))))
}

// Shutdown shuts the worker down gracefully. It undeploys each context in turn, sends REMOVE-APP
// for the whole node and closes the connections. Run then returns, and other methods fail with
// ErrStopped. If ctx is done first, the node is not removed and the Client remains usable.
func (c *Client) Shutdown(ctx context.Context) error {
	if err := c.acquire(ctx); err != nil {
		return err
	}
	hosts := slices.Clone(c.hosts)
	for i := range hosts {
		hosts[i].Contexts = slices.Clone(hosts[i].Contexts)
	}
	c.release()
	var errs []error
	for _, h := range hosts {
		for _, x := range h.Contexts {
			if !h.hasSeveralVersions(x.Path) {
				errs = append(errs, c.Undeploy(ctx, h.Name, x.Path))
			}
		}
	}
	if err := c.acquire(ctx); err != nil {
		return errors.Join(append(errs, err)...)
	}
	defer c.release()
	errs = append(errs, joinErrors(c.broadcast(ctx, wholeMessage(cmdRemove, c.route))))
	for _, p := range c.proxies {
		p.closeConn()
	}
	c.shutDown = true
	close(c.stopped)
	return errors.Join(errs...)
}

// RequestFinished wakes a StopContext that is waiting for the requests of path. Call it after each
// request to the context. If no stop is in progress, it costs only a map lookup.
func (c *Client) RequestFinished(path string) {
	c.finishedMu.Lock()
	defer c.finishedMu.Unlock()
	path = rootPath(path)
	if ended, ok := c.finished[path]; ok {
		close(ended)
		delete(c.finished, path)
	}
}

// drainContext disables and stops one context and waits for its requests to finish.
func (c *Client) drainContext(ctx context.Context, names []string, path string) (left int, err error) {
	start := time.Now()
	var over <-chan time.Time
	if c.stopTimeout > 0 {
		timer := time.NewTimer(c.stopTimeout)
		defer timer.Stop()
		over = timer.C
	}
	// Continue after an error: a load balancer that rejects DISABLE-APP leaves state OK, but the
	// others must still get STOP-APP.
	_, disableErr := c.sendToAll(ctx, appMessage(cmdDisable, c.route, names, path))
	for {
		// Subscribe before sending, so that a request that finishes in between is not missed.
		ended := c.nextFinished(path)
		answers, err := c.sendToAll(ctx, appMessage(cmdStop, c.route, names, path))
		left = 0
		for _, a := range answers {
			n, _ := strconv.Atoi(replyField(a.Body, "Requests")) // a malformed count is treated as 0
			left += n
		}
		if left <= 0 || (c.stopTimeout > 0 && time.Since(start) >= c.stopTimeout) {
			return max(left, 0), errors.Join(disableErr, err)
		}
		select {
		case <-ended:
		case <-over: // send STOP-APP one last time
		case <-ctx.Done():
			return left, errors.Join(disableErr, ctx.Err())
		}
	}
}

func (c *Client) nextFinished(path string) <-chan struct{} {
	c.finishedMu.Lock()
	defer c.finishedMu.Unlock()
	ended, ok := c.finished[path]
	if !ok {
		ended = make(chan struct{})
		c.finished[path] = ended
	}
	return ended
}

// markStopped marks a context as stopped. It returns a copy of the host from before the change.
func (c *Client) markStopped(ctx context.Context, host, path string) (before Host, err error) {
	if err := c.acquire(ctx); err != nil {
		return Host{}, err
	}
	defer c.release()
	h, err := c.findHost(host)
	if err != nil {
		return Host{}, err
	}
	x := h.findContext(path)
	if x == nil {
		return Host{}, fmt.Errorf("worker %s, host %s: no context %s", c.route, h.Name, path)
	}
	before = *h
	before.Contexts = slices.Clone(h.Contexts)
	x.Stopped = true
	return before, nil
}

// sendToAll acquires the lock and sends one message to every load balancer.
func (c *Client) sendToAll(ctx context.Context, r request) ([]Answer, error) {
	if err := c.acquire(ctx); err != nil {
		return nil, err
	}
	defer c.release()
	answers := c.broadcast(ctx, r)
	return answers, joinErrors(answers)
}

// findHost returns the host with the given name, or the first host if name is empty. The caller
// must hold the lock.
func (c *Client) findHost(name string) (*Host, error) {
	for i := range c.hosts {
		if name == "" || c.hosts[i].Name == name {
			return &c.hosts[i], nil
		}
	}
	return nil, fmt.Errorf("worker %s: no host %q", c.route, name)
}

func (h *Host) findContext(path string) *Context {
	for i := range h.Contexts {
		if h.Contexts[i].Path == path {
			return &h.Contexts[i]
		}
	}
	return nil
}
