// Package agent implements `quorate agent`, which registers a server that has no mod_cluster client,
// and drains it before it stops. Its messages name the flags of that command.
package agent

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/syncutil"
)

// Config describes the application, and the replicas with which it is registered.
type Config struct {
	Replicas []string // URLs of the MCMP listeners, without a path
	// Credentials returns the MCMP token and the TLS configuration. It is called whenever a replica
	// is contacted again, so that renewed files take effect.
	Credentials func() (token string, _ *tls.Config, _ error)
	Dial        func(ctx context.Context, network, address string) (net.Conn, error) // connects to the replicas

	Name, Scheme      string
	Host              string // "" means the local address towards the replicas
	Port              int
	Contexts, Aliases []string // the aliases are in lower case
	Balancer, Domain  string
	Zone              string // "" leaves the zone to the networks in shared.zones

	Ready string // path or URL of the readiness check, or see ReadyByGRPC; "" means a TCP connection
	Load  string // a load factor, LoadFromCPU, or the path or URL of a page with the load factor

	CheckInterval, StatusInterval time.Duration
	Idle, StopTimeout             time.Duration

	Command    []string         // if empty, the agent only watches the port
	Stops      <-chan os.Signal // the first signal starts the drain, the second skips it, and the third kills the command
	Log        *slog.Logger
	Supervisor *hostenv.Supervisor
}

// SpeaksHTTP reports whether the application's port accepts HTTP requests.
func (c *Config) SpeaksHTTP() bool { return c.Scheme == "http" || c.Scheme == "https" }

type agent struct {
	Config
	*registration
	ready        atomic.Bool
	slow         atomic.Bool // ready, but the readiness page times out
	readyChanged chan struct{}
	load         atomic.Int32
	dialApp      dialFunc        // connects to the application
	pages, calls *http.Transport // for HTTP/1.1 requests and gRPC calls to the application
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Run starts the command, and keeps the registration up to date until the command exits, ctx is
// canceled or a stop signal arrives. It returns the command's exit status, or an error if the command
// cannot be started.
func Run(ctx context.Context, c Config) (status int, err error) {
	var child *process
	if len(c.Command) > 0 {
		if child, err = startProcess(&c); err != nil {
			return 0, err
		}
	}
	if c.Dial == nil {
		c.Dial = c.dialReplica
	}
	return newAgent(c, dnscache.System.Dial).run(ctx, child), nil
}

func newAgent(c Config, dialApp dialFunc) *agent {
	a := &agent{Config: c, readyChanged: make(chan struct{}, 1), dialApp: dialApp}
	// The application's certificate is issued for its public name, and the checks send no secrets.
	a.pages = &http.Transport{DialContext: dialApp, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	a.calls = a.pages.Clone()
	a.calls.Protocols = new(http.Protocols)
	a.calls.Protocols.SetHTTP2(true)
	a.calls.Protocols.SetUnencryptedHTTP2(true)
	return a
}

// run implements Run once the command has started. child is nil if there is no command.
func (a *agent) run(ctx context.Context, child *process) (status int) {
	c := &a.Config
	var exited <-chan struct{}
	if child != nil {
		exited = child.exited
	}
	alive, finish := context.WithCancel(context.WithoutCancel(ctx))
	var tasks sync.WaitGroup
	a.registration = newRegistration(alive, c, &tasks)
	defer a.closeLinks()
	defer tasks.Wait()
	defer finish()
	a.startLoadMeter(alive, child, &tasks)
	tasks.Go(func() { a.watchReadiness(alive) })

	// A stop request does not cancel the messages in flight, or a replica could commit an earlier
	// message after a later one. They end with the drain.
	stopping, stop := context.WithCancel(ctx)
	defer stop()
	draining, endDrain := context.WithCancel(alive)
	defer endDrain()
	drainDeadline := make(chan time.Time, 1)
	context.AfterFunc(stopping, func() {
		drainDeadline <- time.Now().Add(c.StopTimeout)
		_ = syncutil.Sleep(draining, c.StopTimeout) // the drain ends either way
		endDrain()
	})
	tasks.Go(func() { a.followSignals(alive, stop, endDrain, child.kill) })

	if runtime.GOOS == "windows" { // a service cannot be stopped before it is running
		c.Supervisor.Tell("READY=1")
	}
	a.serve(draining, stopping.Done(), exited)
	if stopping.Err() == nil {
		c.Log.Warn("the application has exited", "status", child.status)
		a.sendLast(alive, "STATUS", "/", url.Values{"Load": {"-1"}})
		child.terminate() // the processes that it has left behind
	} else {
		c.Supervisor.Stopping(c.StopTimeout + time.Minute)
		tasks.Go(func() {
			select {
			case <-exited:
				endDrain()
			case <-draining.Done():
			}
		})
		deadline := <-drainDeadline
		a.drain(draining, deadline)
		// The removal comes first if there is time, because a drain that was skipped has stopped no request.
		remove := func() bool { return a.sendLast(alive, "REMOVE-APP", "/*", url.Values{}) }
		removed := time.Until(deadline) > lastTimeout && remove()
		if child.terminate(); removed || remove() {
			c.Log.Info("unregistered")
		}
	}
	return child.wait()
}

// duplicateWindow is the time after a stop signal in which another one belongs to the same request. A
// wrapper such as npm or timeout passes on a signal that its whole process group also receives.
const duplicateWindow = time.Second

// followSignals takes the next of the steps for each stop request, until ctx is done.
func (a *agent) followSignals(ctx context.Context, steps ...func()) {
	var last time.Time
	for len(steps) > 0 {
		select {
		case <-a.Stops:
		case <-ctx.Done():
			return
		}
		if time.Since(last) >= duplicateWindow {
			last = time.Now()
			steps[0]()
			steps = steps[1:]
		}
	}
}

// After a failure, the agent retries quickly a few times, because the cause is usually an election
// or the worker's previous registration.
const quickRetries, retryDelay = 5, time.Second

// serve reports the application's state, from its first successful check until one of the channels is closed.
func (a *agent) serve(ctx context.Context, stopping, exited <-chan struct{}) {
	due := time.NewTimer(a.StatusInterval)
	defer due.Stop()
	started, failures := false, 0
	for {
		select {
		case <-stopping:
			return
		case <-exited:
			return
		case <-a.readyChanged:
		case <-a.linked:
		case <-due.C:
		}
		method := stopApp
		if a.ready.Load() {
			method = enableApp
		} else if !started {
			continue
		}
		next := a.StatusInterval
		if r := a.sync(ctx, method, a.loadFactor()); !r.failed {
			failures = 0
		} else if failures++; failures <= quickRetries {
			next = min(next, retryDelay)
		}
		due.Reset(next)
		if !started {
			started = true
			a.Supervisor.Tell("READY=1")
		}
	}
}

const (
	pollInterval = 100 * time.Millisecond

	// The agent waits this long for requests that no replica can count.
	waitWithoutReplicas, waitWithoutQuorum = 5 * time.Second, 30 * time.Second
)

// drain waits until the sessions are idle and then until no request is in flight. It ends with ctx.
func (a *agent) drain(ctx context.Context, deadline time.Time) {
	if !a.registered {
		return
	}
	a.Log.Info("draining; a second signal stops the application immediately", "idle", a.Idle, "stop_timeout", a.StopTimeout)
	// The requests in flight need some of the time, even if the sessions never become idle.
	a.awaitIdle(ctx, deadline.Add(-min(a.StopTimeout/5, 30*time.Second)))

	// A count of 0 is repeated, because a replica can apply STOP-APP shortly after another has responded.
	confirmed, requests := time.Now(), 0
	for zeros := 0; zeros < 2 && a.registered; {
		r := a.sync(ctx, stopApp, a.loadFactor())
		switch {
		case r.confirmed && r.requests == 0:
			confirmed = time.Now()
			requests = 0
			zeros++
		case r.confirmed:
			confirmed = time.Now()
			requests = r.requests
			zeros = 0
		case time.Since(confirmed) > waitWithoutQuorum, time.Since(confirmed) > waitWithoutReplicas && len(a.links) == 0:
			a.Log.Warn("stopping, although no replica has confirmed the drain")
			return
		}
		if syncutil.Sleep(ctx, pollInterval) != nil {
			if requests > 0 && !time.Now().Before(deadline) {
				a.warnOfUnfinished(requests)
			}
			return
		}
	}
}

func (a *agent) warnOfUnfinished(count int) {
	if a.Scheme == fsm.TypeTCP {
		a.Log.Warn("stopping with open connections; to wait longer, raise --stop-timeout", "connections", count)
		return
	}
	a.Log.Warn("stopping with requests in flight; to wait longer, raise --stop-timeout", "requests", count)
}

// awaitIdle withholds new sessions until the application has had no request for --idle. While no
// replica responds, it counts from the last report.
func (a *agent) awaitIdle(ctx context.Context, deadline time.Time) {
	active := time.Now()
	for first := true; a.ready.Load() && a.registered; first = false {
		r := a.sync(ctx, disableApp, a.loadFactor())
		if r.idleKnown {
			active = time.Now().Add(-r.idle)
		} else if r.failed { // without a quorum, the replicas still serve the sessions
			active = time.Now()
		}
		left := a.Idle - time.Since(active)
		switch {
		case a.Idle == 0 || (left <= 0 && !first): // at first, some replica may still be starting sessions
			return
		case !time.Now().Before(deadline):
			a.Log.Warn("sessions are still active; to wait longer, raise --stop-timeout", "idle_for", time.Since(active).Round(time.Second))
			return
		case syncutil.Sleep(ctx, max(pollInterval, min(left, a.StatusInterval, time.Until(deadline)))) != nil:
			return
		}
	}
}
