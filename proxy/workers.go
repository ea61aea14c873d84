package proxy

import (
	"context"
	"crypto/tls"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/proxy/internal/apphealth"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

// A workerSet holds this replica's local state for all workers: a target for each node of the
// routing table, and the health checks.
type workerSet struct {
	table    *atomic.Pointer[route.Table]
	settings func() *upstreamSettings
	log      *slog.Logger
	started  time.Time
	hour     *hour.Traffic

	health       *health.Checker
	applications *apphealth.Monitor

	byRoute   map[fsm.JVMRoute]*target // guarded by Proxy.mu
	targets   sync.Map                 // *route.Node → *target
	unchecked sync.Map                 // the subset of targets whose first health check may not have completed; see Unchecked
	staleDNS  atomic.Bool              // a worker has registered by host name since the last sweepTargets
	// saturatedUntil is when the most recent pool saturation expires, in nanoseconds since started.
	// After that, only pools that are currently full count as saturated.
	saturatedUntil atomic.Int64
}

// init makes s follow the routing table and the settings of p.
func (s *workerSet) init(p *Proxy) (err error) {
	s.table = &p.table
	s.settings = p.currentUpstream
	s.started = p.started
	s.hour = p.stats.hour
	s.log = p.log
	s.byRoute = map[fsm.JVMRoute]*target{}
	s.applications = &apphealth.Monitor{Table: p.Table, Log: p.log, Superseded: p.sweepConnections, Probe: func(ctx context.Context, d *route.Deployment, check *fsm.HealthCheck) error {
		return s.health.ProbeApplication(ctx, d, check, s.settings().AJP.Secret)
	}}
	s.health, err = health.New(p.shutdown.lifetime, health.Config{
		Settings:        s.settings().Health,
		ConnectTimeout:  func(c *fsm.NodeConfig) time.Duration { return s.settings().connectTimeout(c) },
		ResponseTimeout: func(c *fsm.NodeConfig) time.Duration { return s.settings().responseTimeout(c) },
		TLS:             func(host string) *tls.Config { return s.settings().TLS.forWorker(host, nil) },
		VirtualHostTLS:  func(host, name string) *tls.Config { return s.settings().TLS.forVirtualHost(host, name) },
		Verification:    s.probeVerification,
		VerifiedTLS:     s.probeTLS,
		PreserveHost:    s.settings().PreserveHost,
		Carries:         isSupportedType,
		Cluster:         p.clusterName,
		ProxyHeader:     p.proxyHeaderForCheck,
		Table:           p.Table,
		Log:             p.log,
		Now:             p.cfg.Now,
	})
	return err
}

// close waits for the stopped health checks, closes all connections, and waits for their dials.
func (s *workerSet) close() {
	s.health.Wait()
	for _, t := range s.targets.Range {
		t.(*target).retire()
	}
	for _, t := range s.targets.Range {
		t.(*target).eachPool((*pool.Pool).Wait)
	}
}

// updateTarget makes the target for r match node, or removes the target if node is nil.
func (s *workerSet) updateTarget(r fsm.JVMRoute, node *route.Node) {
	old := s.byRoute[r]
	if old != nil && old.node == node {
		return
	}
	if old != nil {
		delete(s.byRoute, r)
		s.targets.Delete(old.node)
		s.unchecked.Delete(old.node)
		old.retire()
	}
	if node == nil {
		s.hour.Leave(string(r))
	} else {
		t := s.newTarget(node, s.hour.Worker(string(r)))
		s.byRoute[r] = t
		s.targets.Store(node, t)
		s.unchecked.Store(node, t)
		t.health.Watch()
	}
}

// target returns this replica's state for n. If n has just been removed, it returns a new, retired
// target for the exchange that still uses n.
func (s *workerSet) target(n *route.Node) *target {
	if t, ok := s.targets.Load(n); ok {
		return t.(*target)
	}
	t := s.newTarget(n, new(hour.Worker))
	t.retire()
	return t
}

// targetOf returns the target for r, or nil if the worker is not registered.
func (s *workerSet) targetOf(r fsm.JVMRoute) *target {
	n := s.table.Load().Node(string(r))
	if n == nil {
		return nil
	}
	return s.target(n)
}

func (s *workerSet) newTarget(n *route.Node, h *hour.Worker) *target {
	t := &target{node: n, health: s.health.Worker(n), hour: h}
	t.slots.SetLimit(s.settings().MaxConnections)
	return t
}

// upstream returns the connection pool for the worker's current configuration. If its address or
// timeouts have changed, upstream replaces the pool and closes the old one.
func (s *workerSet) upstream(t *target) *upstream {
	record := t.node.Record()
	config := &record.Config
	if u := t.current.Load(); u != nil {
		if u.seen.Load() == record {
			return u
		}
		if u.config == *config {
			u.seen.Store(record) // remember the record, so that later requests skip comparing the configuration
			return u
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.current.Load(); u != nil && u.config == *config {
		return u
	}
	return s.replaceUpstream(t, *config)
}

// replaceUpstream gives t a new upstream and closes the old one. t.mu must be held.
func (s *workerSet) replaceUpstream(t *target, config fsm.NodeConfig) *upstream {
	old := t.current.Load()
	u := s.newUpstream(config, t, protocolOf(&config), s.settings().TLS.verifyMode())
	t.current.Store(u)
	if t.retired.Load() {
		u.close()
	}
	if old != nil {
		old.close()
	}
	return u
}

// refreshHostNames re-resolves the host names of the routes that have just registered, because
// those workers may have moved. A new worker may also have taken over another worker's address, so
// the next sweep marks all addresses as doubtful. Proxy.mu must be held.
func (s *workerSet) refreshHostNames(routes []fsm.JVMRoute) {
	for _, r := range routes {
		t := s.byRoute[r]
		if t == nil {
			continue
		}
		record := t.node.Record()
		if record.Since == t.registered || !record.Config.Named() {
			continue
		}
		t.registered = record.Since
		t.eachPool((*pool.Pool).Registered)
		s.staleDNS.Store(true)
	}
}

// sweepTargets does the periodic work for each worker.
func (s *workerSet) sweepTargets(now time.Time) {
	doubt := s.staleDNS.Swap(false)
	for _, value := range s.targets.Range {
		t := value.(*target)
		if doubt {
			t.eachPool((*pool.Pool).Doubt)
		}
		t.current.Load().each(func(u *upstream) {
			u.pool.Sweep(now)
			if u.streams == nil {
				return
			}
			u.streams.Sweep(now)
			if t.seemsFrozen() {
				u.streams.Ping(u.timeout)
			}
		})
		s.checkSaturation(t, now)
	}
}

// A target is this replica's local state for one worker: its connections, health and counters. It
// lives as long as the worker's route.Node.
type target struct {
	node       *route.Node
	health     *health.Worker
	hour       *hour.Worker // the worker's response counters for the last hour
	retired    atomic.Bool  // the node has been removed from the table
	current    atomic.Pointer[upstream]
	mu         sync.Mutex   // held while the current upstream is replaced
	loopLogged atomic.Int64 // when a proxy loop was last logged, in Unix seconds

	heldSince atomic.Pointer[time.Time] // see Proxy.sweepConnections
	isDoubted bool                      // see Proxy.DoubtWorkers

	slots      overload.Queue // one for each connection that the pool may have
	saturation saturation

	// registered is the worker's registration time (fsm.Node.Since) as of the last host name
	// lookup. It is guarded by Proxy.mu.
	registered int64

	sent, received atomic.Int64  // bytes sent to and received from the worker
	retries        atomic.Uint64 // requests that were retried after they failed on the worker
	responses      atomic.Uint64 // the number of responses included in the duration field
	duration       atomic.Int64  // total response time in nanoseconds
	durationSum    counters.DurationSum
}

// seemsFrozen reports whether the worker is unreachable because it is silent. One that still sends STATUS
// is running, and may only lack a free thread. The STATUS of an agent does not show that.
func (t *target) seemsFrozen() bool {
	if !t.node.Suspect() || t.health.SilentSince().IsZero() {
		return false
	}
	hasAgent := t.node.Record().Config.KeepsBalancer
	return hasAgent || !t.node.Failure.Latest().Is(failure.Alive)
}

// eachPool calls the given function for each connection pool of t.
func (t *target) eachPool(do func(*pool.Pool)) {
	t.current.Load().each(func(u *upstream) { do(u.pool) })
}

// retire closes the idle connections immediately, and the others when their exchanges complete.
func (t *target) retire() {
	t.retired.Store(true)
	t.health.Retire()
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.current.Load(); u != nil {
		u.close()
	}
}
