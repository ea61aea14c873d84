package proxy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/internal/auth"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/internal/windowbudget"
	"github.com/quorate/quorate/proxy/route"
)

// Proxy is the data plane of one replica.
type Proxy struct {
	cfg     Config
	log     *slog.Logger
	started time.Time // the origin of the times that are stored as durations
	tuning  atomic.Pointer[Tuning]
	cluster atomic.Pointer[string] // the cached result of clusterName
	seconds atomic.Uint32          // advances about once a second, and is much cheaper to read than the clock

	mu       sync.Mutex                  // serializes updates of the table and the settings
	table    atomic.Pointer[route.Table] // read by every exchange
	follower route.Updater               // builds the next table
	// index is the table's Raft log index, for the access log. It is stored after the table and
	// loaded before it, so it is never newer than the table.
	index   atomic.Uint64
	waiting waitingRequests

	clients  clientSet
	workers  workerSet
	streams  streamSet
	shutdown shutdownState

	inherited atomic.Pointer[Clients] // those of old processes; never nil

	streamingMethods grpcwire.MethodSet // the methods that have responded with several messages

	limits     clientLimits
	auth       *auth.Authenticator
	files      fileServer
	compressor *compress.Compressor
	cache      *cache.Cache
	store      *memstore.Store // of compressed bodies, small files and cached responses

	stats        *stats
	requests     requestSet
	observers    []observer
	restrictions restrictionReports

	searches      searchMemory
	movedSessions sessionSet
	ruleIDs       ruleIDCache

	exchanges  sync.Pool // reusable *exchange values
	goroutines *goroutines.Pool
	parking    *parking.Lot

	undeployed  demandCounters
	displaced   demandCounters
	unpublished requestCounts

	requestsBeforeRules atomic.Pointer[map[appid.ID]uint64] // see HasHadUsers

	refusedHosts hostDemand
	exhaustion   exhaustion
}

// New returns a Proxy with an empty routing table, which Reset and Apply fill. It starts no
// goroutines; clients wait in the kernel's accept queue until Run is called.
func New(c Config) (*Proxy, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Files == nil {
		c.Files = new(allowdir.Policy)
	}
	if c.Concurrency == nil {
		c.Concurrency = overload.NewApplications(c.Log)
	}
	u, err := newUpstreamSettings(c.Upstream)
	if err != nil {
		return nil, err
	}
	store := memstore.New(cmp.Or(c.CacheMemory, DefaultCacheMemory))
	p := &Proxy{
		cfg:     c,
		log:     c.Log,
		started: time.Now(),
		clients: clientSet{linger: lingerTimeout, parkAfter: parkAfter, slowResponseTime: slowResponseTime,
			handshakes: newHandshakePacer(), windows: windowbudget.New(c.WindowBudget, c.StrictWindows)},
		shutdown:   shutdownState{idleGrace: idleGrace},
		files:      fileServer{Store: files.NewStore(c.Files, store)},
		compressor: compress.New(c.Compression, store),
		cache:      cache.New(store),
		store:      store,
		stats:      newStats(),
		goroutines: goroutines.New(),
	}
	p.Inherit(Clients{})
	p.parking = parking.New(p.goroutines)
	p.streams = streamSet{open: map[*exchange]struct{}{}, tunnels: tunnel.Group{Goroutines: p.goroutines, Parking: p.parking, Log: p.log}}
	p.shutdown.lifetime, p.shutdown.stop = context.WithCancel(context.Background())
	p.shutdown.checks, p.shutdown.stopChecks = context.WithCancel(context.Background())
	p.shutdown.resumed, p.shutdown.resume = context.WithCancel(context.Background())
	if !c.Paused {
		p.Resume()
	}
	c.Tuning.upstream = u
	p.tuning.Store(&c.Tuning)
	if err := p.workers.init(p); err != nil {
		return nil, err
	}
	p.requests.running = make([]runningList, p.stats.shards)
	p.observers = p.newObservers()
	p.displaced = demandCounters{byPath: map[fsm.Path]map[string]*demandCounter{}}
	p.undeployed = demandCounters{byPath: map[fsm.Path]map[string]*demandCounter{}}
	p.auth = auth.New(c.Files, c.Log)
	p.exchanges.New = func() any { return p.newExchange() }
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
	p.excludeUntrustedProxies(&t)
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
	var background sync.WaitGroup
	failed := make(chan error, 2*len(p.clients.listeners))
	for _, l := range p.clients.listeners {
		if err := l.prepareAccept(); err != nil {
			failed <- err
		}
		background.Go(func() {
			<-p.shutdown.resumed.Done()
			if err := l.serve(); err != nil && !p.shutdown.draining.Load() && ctx.Err() == nil {
				failed <- fmt.Errorf("serve %s: %w", l.Addr(), err)
			}
		})
	}
	p.shutdown.running.Store(true)
	p.workers.health.Start()
	background.Go(func() { p.runMaintenance(ctx) })
	background.Go(func() {
		p.workers.applications.Run(p.shutdown.checks)
		<-p.shutdown.checks.Done()
		p.workers.health.Stop()
	})
	if len(p.clients.listeners) > 0 { // a witness needs neither password files nor roots
		background.Go(func() { p.auth.Run(ctx) })
		background.Go(func() { p.watchRoots(ctx) })
		background.Go(func() { p.compressor.Run(ctx) })
	}

	var err error
	select {
	case <-ctx.Done():
	case err = <-failed:
	}
	p.shutdown.running.Store(false)
	p.shutdown.stopChecks()
	cancel()
	p.abortAll()
	p.Resume() // the closed listeners accept nothing
	background.Wait()
	p.abortAll() // abort again, to close connections accepted since the first call
	pollUntil(context.Background(), func() bool { return p.stats.inFlight() == 0 && p.clients.open.Load() == 0 })
	p.goroutines.End()
	p.workers.close()
	return err
}

// runMaintenance does the periodic work once a second until ctx is done. It signals the watchdog,
// closes expired worker connections and dead tunnels, closes listeners that their owner has closed,
// releases memory after a burst, and advances the retry budgets and the traffic history.
func (p *Proxy) runMaintenance(ctx context.Context) {
	var bursts burstDetector
	pruned := time.Now()
	for syncutil.Sleep(ctx, time.Second) == nil {
		p.seconds.Add(1)
		p.signalAlive()
		if bursts.ended(p.parking.Turnover(), time.Now()) {
			bursts.releaseMemory()
		}
		for _, l := range p.clients.listeners {
			if l.queue != nil && l.queue.Abandoned() {
				l.Close()
			}
		}
		p.goroutines.Shrink()
		p.streams.tunnels.Check(p.tuning.Load().Timeouts.Write)
		for _, b := range p.stats.balancers.snapshot() {
			b.budget.Tick()
		}
		now := time.Now()
		p.stats.hour.Tick(now, now.Sub(p.started))
		p.workers.sweepTargets(now)
		p.sweepConnections()
		p.displaced.sweep(now, p.Table().State())
		p.undeployed.sweep(now, p.Table().State())
		p.refusedHosts.sweep(now)
		if now.Sub(pruned) >= pruneInterval {
			pruned = now
			p.pruneCounters(now)
		}
	}
}
