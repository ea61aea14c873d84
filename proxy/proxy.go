package proxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/proxy/goroutines"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
)

// Proxy is the data plane of one replica.
type Proxy struct {
	c            Config
	log          *slog.Logger
	born         time.Time
	table        atomic.Pointer[route.Table] // read by every exchange
	index        atomic.Uint64               // of the last entry in table, for the access log; stored after table, read before it
	cluster      atomic.Pointer[string]      // see clusterName; nil while it has no name
	changed      change                      // fires after each new table, and when a node becomes reachable again
	targets      sync.Map                    // *route.Node → *target
	unchecked    sync.Map                    // the subset of targets whose first health check may not have completed; see Unchecked
	tuning       atomic.Pointer[Tuning]
	listeners    []*listener
	stats        *stats
	pool         sync.Pool // of *exchange
	ajpExchanges sync.Pool // of *ajpExchange
	health       *health.Checker
	connectors   map[string]fsm.NodeConfig // for upgrades, by worker
	tunnels      tunnels
	restrictions restrictionReports
	date         atomic.Pointer[date]
	httpsPort    string // of the first listener with TLS

	clients        atomic.Int64   // open client connections
	h2Clients      atomic.Int64   // those of HTTP/2
	serving        sync.WaitGroup // their goroutines, those of HTTP/1
	goroutines     *goroutines.Pool
	slowUploads    atomic.Int64 // request bodies that are exempt from the minimum rate
	lingering      atomic.Int64 // connections that are closed as soon as the client stops sending
	complained     atomic.Int64 // when a failure to accept was last logged, Unix s
	saturatedUntil atomic.Int64 // no pool is reported as saturated after this time since born, unless it is full

	running      atomic.Bool // Run has begun and not ended
	draining     atomic.Bool
	closing      atomic.Bool   // while draining: listeners accept what is queued, then close
	late         atomic.Int64  // how many of clients came while draining
	streamCutoff atomic.Int64  // streams whose requests started before this time since born must close
	graceOver    atomic.Bool   // while draining: idle connections are closed
	cutting      atomic.Bool   // life has ended
	idleGrace    time.Duration // how long Drain leaves idle connections open
	linger       time.Duration // how long a client may go on sending a body that is not wanted
	rest         time.Duration // how long a connection is idle before it gets a new goroutine

	lookup func(ctx context.Context, host string) ([]netip.Addr, error) // of workers' names; nil: the system's

	life context.Context // ends when everything is cut off: at the end of Run, or at Drain's deadline
	stop context.CancelFunc

	mu       sync.Mutex               // held during each change of the table
	follower route.Follower           // makes the next table
	followed map[fsm.JVMRoute]*target // the nodes of the table
	watchers sync.WaitGroup           // the loops of Run
}

// idleGrace is how long idle client connections stay open while draining. A request that is on its
// way is still answered.
const idleGrace = 5 * time.Second

// New makes a Proxy with an empty table; Reset and Apply fill it. It starts nothing. Clients that
// connect wait in the kernel's queue until Run.
func New(c Config) (*Proxy, error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	u := &c.Upstream
	if u.ConnectTimeout <= 0 {
		u.ConnectTimeout = 3 * time.Second
	}
	if u.MaxResponseHeaderBytes <= 0 {
		u.MaxResponseHeaderBytes = 64 << 10
	}
	switch u.TLS.Verify {
	case "", "full", "ca", "none":
	default:
		return nil, fmt.Errorf("upstream TLS verify %q: must be full, ca or none", u.TLS.Verify)
	}
	connectors, err := parseConnectors(u.Upgrade.Connectors)
	if err != nil {
		return nil, err
	}
	p := &Proxy{
		c:          c,
		connectors: connectors,
		log:        c.Log,
		born:       time.Now(),
		idleGrace:  idleGrace,
		linger:     linger,
		rest:       restAfter,
		followed:   map[fsm.JVMRoute]*target{},
		goroutines: goroutines.New(),
	}
	p.life, p.stop = context.WithCancel(context.Background())
	p.health, err = health.New(p.life, health.Config{
		Settings:        u.Health,
		ConnectTimeout:  p.c.Upstream.connectTimeout,
		ResponseTimeout: p.c.Upstream.responseTimeout,
		TLS:             func(host string) *tls.Config { return p.workerTLS(host, nil) },
		VirtualHostTLS:  p.virtualHostTLS,
		PreserveHost:    u.PreserveHost,
		Carries:         carries,
		Cluster:         p.clusterName,
		Recovered:       p.changed.fire,
		Log:             c.Log,
		Now:             c.Now,
	})
	if err != nil {
		return nil, err
	}
	p.pool.New = func() any { return p.newExchange() }
	p.ajpExchanges.New = func() any { return p.newAJPExchange() }
	p.Tune(c.Tuning)
	p.stats = newStats()
	p.learnCluster()
	p.table.Store(TableOf(fsm.New()))
	for _, l := range c.Listeners {
		p.listen(l)
	}
	return p, nil
}

// Tune replaces the settings that can change while the Proxy runs.
func (p *Proxy) Tune(t Tuning) { p.tuning.Store(&t) }

// Run serves the listeners and probes the workers until ctx ends. Then it closes all that Drain has
// left. When it returns, nothing that it started is running. It can be called once.
func (p *Proxy) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed := make(chan error, 2*len(p.listeners))
	for _, l := range p.listeners {
		if err := l.begin(); err != nil {
			failed <- err
		}
		p.watchers.Go(func() {
			if err := l.serve(); err != nil && !p.draining.Load() && ctx.Err() == nil {
				failed <- fmt.Errorf("serve %s: %w", l.Addr(), err)
			}
		})
	}
	p.running.Store(true)
	p.health.Start()
	p.watchers.Go(func() { p.sweep(ctx) })

	var err error
	select {
	case <-ctx.Done():
	case err = <-failed:
	}
	p.running.Store(false)
	p.health.Stop()
	cancel()
	p.cut()
	p.watchers.Wait()
	p.cut() // again, for connections that were accepted meanwhile
	p.serving.Wait()
	p.goroutines.End()
	p.await(context.Background(), func() bool { return p.stats.inFlight() == 0 && p.clients.Load() == 0 })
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

// Drain lets the requests in flight end. The queues of the listeners are accepted until they are
// empty, then the listeners close. Each answer says that its connection closes. Idle connections
// are closed after 5 s. Tunnels and event streams never complete, so their clients are told to reconnect.
// If ctx ends before the last request, the remaining requests are aborted, and the error reports that.
func (p *Proxy) Drain(ctx context.Context) error {
	p.draining.Store(true)
	idleGrace := p.idleGrace
	if p.serveUntilHandover(ctx) {
		idleGrace /= 5 // clients may be waiting for the next process
	}
	p.closing.Store(true)
	for _, l := range p.listeners {
		l.drain()
	}
	for _, l := range p.listeners {
		select {
		case <-l.done:
		case <-ctx.Done():
		}
	}
	for _, l := range p.listeners {
		l.sendAway()
	}
	p.closeStreams(math.MaxInt64)
	grace, cancel := context.WithTimeout(ctx, idleGrace)
	p.await(grace, func() bool { return p.clients.Load() == 0 })
	cancel()
	p.graceOver.Store(true)
	for _, l := range p.listeners {
		l.interrupt(idleNow)
	}
	err := p.await(ctx, func() bool { return p.stats.inFlight() == 0 })
	if err != nil {
		left := p.stats.inFlight()
		p.cut()
		return fmt.Errorf("drain with %d requests in flight: %w", left, err)
	}
	// A client of HTTP/2 sends frames while it reads its last answer. If the connection was closed now, they would
	// reset it, and what is on its way would be lost.
	last, cancel := context.WithTimeout(ctx, p.linger)
	defer cancel()
	_ = p.await(last, func() bool { return p.h2Clients.Load() == 0 })
	return nil
}

// await waits until so returns true, or ctx ends.
func (p *Proxy) await(ctx context.Context, so func() bool) error {
	for !so() {
		if err := syncutil.Sleep(ctx, 2*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// cut ends everything at once: listeners, connections, exchanges, tunnels.
func (p *Proxy) cut() {
	p.cutting.Store(true)
	p.stop()
	for _, l := range p.listeners {
		l.Close()
		l.interrupt(anyClient)
	}
	p.tunnels.end()
}

func (p *Proxy) isCut() bool { return p.cutting.Load() }

// sweep does once a second what is due: it closes connections to workers that were idle for too
// long, stops accepting where the listener was closed by its owner, and starts a new second of the retry budgets.
func (p *Proxy) sweep(ctx context.Context) {
	var s shrink
	for syncutil.Sleep(ctx, time.Second) == nil {
		p.signalAlive()
		s.look(p)
		for _, l := range p.listeners {
			if l.queue != nil && l.queue.Abandoned() {
				l.Close()
			}
		}
		p.goroutines.Shrink()
		p.tunnels.sweep(p.tuning.Load().Timeouts.Write)
		for _, b := range p.stats.balancers.all() {
			b.budget.Tick()
		}
		now := time.Now()
		p.stats.hour.Tick(now, now.Sub(p.born))
		p.targets.Range(func(_, t any) bool {
			if u := t.(*target).current.Load(); u != nil {
				u.sweep(now)
			}
			p.checkSaturation(t.(*target), now)
			return true
		})
	}
}

// shrink runs garbage collections when many connections are idle. Their stacks have grown with the
// last request. Only a collection shrinks a stack, by half. A process that allocates nothing has
// one every two minutes by itself.
type shrink struct {
	answered uint64
	seconds  int
	left     int // number of collections that can still shrink stacks
}

const (
	shrinkClients = 500 // with fewer clients it is not worth it
	shrinkSeconds = 30
	shrinkRounds  = 3    // from 16 KiB to 2 KiB
	shrinkIdle    = 3000 // fewer requests than that in shrinkSeconds: the process is idle
)

// look is called once a second.
func (s *shrink) look(p *Proxy) {
	if s.seconds++; s.seconds < shrinkSeconds {
		return
	}
	s.seconds = 0
	n := p.Stats().Requests
	busy := n-s.answered > shrinkIdle
	if n != s.answered {
		s.answered, s.left = n, shrinkRounds
	}
	if s.left == 0 || p.clients.Load() < shrinkClients {
		return
	}
	s.left--
	if busy {
		runtime.GC()
	} else {
		debug.FreeOSMemory() // also returns what the last burst of requests needed
	}
}
