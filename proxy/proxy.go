package proxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/allowdir"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/internal/apphealth"
	"github.com/quorate/quorate/proxy/internal/auth"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/route"
)

// Proxy is the data plane of one replica.
type Proxy struct {
	cfg   Config
	log   *slog.Logger
	born  time.Time
	table atomic.Pointer[route.Table] // read by every exchange
	// index is the table's Raft log index, for the access log. It is stored after the table and
	// loaded before it, so it is never newer than the table.
	index        atomic.Uint64
	cluster      atomic.Pointer[string] // the cached result of clusterName
	changed      broadcaster            // fires when the table changes or a worker becomes reachable
	targets      sync.Map               // *route.Node → *target
	unchecked    sync.Map               // the subset of targets whose first health check may not have completed; see Unchecked
	staleDNS     atomic.Bool            // a worker has registered by host name since the last sweepTargets
	tuning       atomic.Pointer[Tuning]
	listeners    []*listener
	stats        *stats
	exchanges    sync.Pool // reusable *exchange values
	ajpExchanges sync.Pool // reusable *ajpExchange values
	health       *health.Checker
	applications *apphealth.Monitor
	streams      streamSet
	restrictions restrictionReports
	auth         *auth.Authenticator
	limits       clientLimits
	date         atomic.Pointer[cachedDate]
	httpsPort    string // the port of the first TLS listener

	files         *files.Store
	unusableRoots atomic.Pointer[[]UnusableRoot]
	compressor    *compress.Compressor

	clients           atomic.Int64 // open client connections
	h2Clients         atomic.Int64 // open HTTP/2 client connections
	goroutines        *goroutines.Pool
	parking           *parking.Lot
	slowUploads       atomic.Int64 // request bodies that are exempt from the minimum rate
	lingering         atomic.Int64 // connections in a lingering close
	acceptErrorLogged atomic.Int64 // when an accept error was last logged, in Unix seconds
	// saturatedUntil is when the most recent pool saturation expires, in nanoseconds since the born
	// field. After that, only pools that are currently full count as saturated.
	saturatedUntil atomic.Int64

	running         atomic.Bool // Run is in progress
	draining        atomic.Bool
	addressDrains   addressDrains
	closing         atomic.Bool   // Drain has told the listeners to empty their queues and close
	acceptedInDrain atomic.Int64  // open client connections that were accepted while draining
	streamCutoff    atomic.Int64  // streams that started before this time must close; nanoseconds since p.born
	graceOver       atomic.Bool   // Drain's grace period for idle connections is over
	aborting        atomic.Bool   // abortAll has been called
	idleGrace       time.Duration // how long Drain leaves idle connections open
	linger          time.Duration // the time limit of a lingering close
	parkAfter       time.Duration // the idle time before a connection is parked

	lookup func(ctx context.Context, host string) ([]netip.Addr, error) // resolves workers' host names; nil means the system resolver

	lifetime context.Context // cancelled by abortAll, at the end of Run or at Drain's deadline
	stop     context.CancelFunc

	mu             sync.Mutex               // serializes updates of the table and the settings
	follower       route.Updater            // builds the next table
	targetsByRoute map[fsm.JVMRoute]*target // the target of each worker in the routing table
	background     sync.WaitGroup           // the goroutines started by Run
}

// idleGrace is how long idle client connections stay open during a graceful shutdown, so that a
// request that is already in transit is still served.
const idleGrace = 5 * time.Second

// New returns a Proxy with an empty routing table, which Reset and Apply fill. It starts no
// goroutines; clients wait in the kernel's accept queue until Run is called.
func New(c Config) (*Proxy, error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Files == nil {
		c.Files = new(allowdir.Policy)
	}
	u, err := newUpstreamSettings(c.Upstream)
	if err != nil {
		return nil, err
	}
	p := &Proxy{
		cfg:            c,
		log:            c.Log,
		born:           time.Now(),
		idleGrace:      idleGrace,
		linger:         lingerTimeout,
		parkAfter:      parkAfter,
		targetsByRoute: map[fsm.JVMRoute]*target{},
		goroutines:     goroutines.New(),
		files:          files.NewStore(c.Files),
		compressor:     compress.New(c.Compression),
	}
	p.parking = parking.New(p.goroutines)
	p.streams.open = map[*exchange]struct{}{}
	p.lifetime, p.stop = context.WithCancel(context.Background())
	p.health, err = health.New(p.lifetime, health.Config{
		Settings:        u.Health,
		ConnectTimeout:  func(c *fsm.NodeConfig) time.Duration { return p.currentUpstream().connectTimeout(c) },
		ResponseTimeout: func(c *fsm.NodeConfig) time.Duration { return p.currentUpstream().responseTimeout(c) },
		TLS:             func(host string) *tls.Config { return p.workerTLS(host, nil) },
		VirtualHostTLS:  p.virtualHostTLS,
		PreserveHost:    u.PreserveHost,
		Carries:         isSupportedType,
		Cluster:         p.clusterName,
		Recovered:       p.changed.broadcast,
		Log:             c.Log,
		Now:             c.Now,
	})
	if err != nil {
		return nil, err
	}
	p.applications = p.newApplicationMonitor()
	p.auth = auth.New(c.Files, c.Log)
	p.exchanges.New = func() any { return p.newExchange() }
	p.ajpExchanges.New = func() any { return new(ajpExchange) }
	c.Tuning.upstream = u
	p.tuning.Store(&c.Tuning)
	p.stats = newStats()
	p.loadClusterName()
	p.table.Store(TableOf(fsm.New()))
	for _, l := range c.Listeners {
		p.addListener(l)
	}
	return p, nil
}

// Tune replaces the traffic settings that can change while the Proxy runs.
func (p *Proxy) Tune(t Tuning) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t.upstream = p.currentUpstream()
	p.tuning.Store(&t)
}

// Run serves the listeners and runs health checks until ctx is done, and then aborts whatever Drain
// has left open. All its goroutines have exited when it returns. Run can be called only once.
func (p *Proxy) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := p.parking.Start(); err != nil {
		p.log.Warn("idle connections will be polled, which costs CPU time and memory", "error", err)
	}
	defer p.parking.Stop()
	failed := make(chan error, 2*len(p.listeners))
	for _, l := range p.listeners {
		if err := l.prepareAccept(); err != nil {
			failed <- err
		}
		p.background.Go(func() {
			if err := l.serve(); err != nil && !p.draining.Load() && ctx.Err() == nil {
				failed <- fmt.Errorf("serve %s: %w", l.Addr(), err)
			}
		})
	}
	p.running.Store(true)
	p.health.Start()
	p.background.Go(func() { p.runMaintenance(ctx) })
	p.background.Go(func() { p.applications.Run(ctx) })
	if len(p.listeners) > 0 { // a witness needs neither password files nor roots
		p.background.Go(func() { p.auth.Run(ctx) })
		p.background.Go(func() { p.watchRoots(ctx) })
	}

	var err error
	select {
	case <-ctx.Done():
	case err = <-failed:
	}
	p.running.Store(false)
	p.health.Stop()
	cancel()
	p.abortAll()
	p.background.Wait()
	p.abortAll() // abort again, to close connections accepted since the first call
	p.pollUntil(context.Background(), func() bool { return p.stats.inFlight() == 0 && p.clients.Load() == 0 })
	p.goroutines.End()
	p.health.Wait()
	p.targets.Range(func(_, t any) bool {
		t.(*target).retire()
		return true
	})
	p.targets.Range(func(_, t any) bool {
		if u := t.(*target).current.Load(); u != nil {
			u.wait()
		}
		return true
	})
	return err
}

// Drain shuts the proxy down gracefully. From the moment it is called, responses announce that
// their connection will close. It proceeds in this order:
//
//   - If new clients have nowhere else to go, it keeps accepting until the existing connections
//     have closed (see serveUntilHandover).
//   - It empties the accept queues and closes the listeners.
//   - It sends GOAWAY to HTTP/2 clients, and closes tunnels and event streams, which would never
//     complete, so that their clients reconnect.
//   - It closes idle connections after a grace period of 5 s.
//   - It waits for the requests in flight.
//
// If ctx is done before the last request completes, Drain aborts the remaining requests and returns
// an error.
func (p *Proxy) Drain(ctx context.Context) error {
	p.draining.Store(true)
	idleGrace := p.idleGrace
	if p.serveUntilHandover(ctx) {
		idleGrace /= 5 // shorten the grace period, because new clients may be waiting for the next process
	}
	p.closing.Store(true)
	for _, l := range p.listeners {
		l.startDrain()
	}
	for _, l := range p.listeners {
		select {
		case <-l.done:
		case <-ctx.Done():
		}
	}
	for _, l := range p.listeners {
		l.sendGoAway()
	}
	p.closeStreams(math.MaxInt64)
	grace, cancel := context.WithTimeout(ctx, idleGrace)
	p.pollUntil(grace, func() bool { return p.clients.Load() == 0 })
	cancel()
	p.graceOver.Store(true)
	for _, l := range p.listeners {
		l.interrupt(claimIfIdle)
	}
	err := p.pollUntil(ctx, func() bool { return p.stats.inFlight() == 0 })
	if err != nil {
		left := p.stats.inFlight()
		p.abortAll()
		return fmt.Errorf("drain with %d requests in flight: %w", left, err)
	}
	// An HTTP/2 client keeps sending frames while it reads its last response. Closing the
	// connection now would reset it, and the data in transit would be lost.
	last, cancel := context.WithTimeout(ctx, p.linger)
	defer cancel()
	_ = p.pollUntil(last, func() bool { return p.h2Clients.Load() == 0 })
	return nil
}

// pollUntil calls the condition function repeatedly until it returns true or ctx is done.
func (p *Proxy) pollUntil(ctx context.Context, so func() bool) error {
	for !so() {
		if err := syncutil.Sleep(ctx, 2*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// abortAll immediately closes all listeners, connections, exchanges and tunnels.
func (p *Proxy) abortAll() {
	p.aborting.Store(true)
	p.stop()
	for _, l := range p.listeners {
		l.Close()
		l.interrupt(claimAny)
	}
	p.abortTunnels()
}

func (p *Proxy) isAborting() bool { return p.aborting.Load() }

// runMaintenance does the periodic work once a second until ctx is done. It signals the watchdog,
// closes expired worker connections and dead tunnels, closes listeners that their owner has closed,
// releases memory after a burst, and advances the retry budgets and the traffic history.
func (p *Proxy) runMaintenance(ctx context.Context) {
	var bursts burstDetector
	for syncutil.Sleep(ctx, time.Second) == nil {
		p.signalAlive()
		if bursts.ended(p.parking.Turnover(), time.Now()) {
			bursts.releaseMemory()
		}
		for _, l := range p.listeners {
			if l.queue != nil && l.queue.Abandoned() {
				l.Close()
			}
		}
		p.goroutines.Shrink()
		p.streams.checkTunnels(p.tuning.Load().Timeouts.Write)
		for _, b := range p.stats.balancers.snapshot() {
			b.budget.Tick()
		}
		now := time.Now()
		p.stats.hour.Tick(now, now.Sub(p.born))
		p.sweepTargets(now)
	}
}
