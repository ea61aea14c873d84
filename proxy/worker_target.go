package proxy

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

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

	saturation saturation

	// registered is the worker's registration time (fsm.Node.Since) as of the last host name
	// lookup. It is guarded by Proxy.mu.
	registered int64

	sent, received atomic.Int64  // bytes sent to and received from the worker
	responses      atomic.Uint64 // the number of responses included in the duration field
	duration       atomic.Int64  // total response time in nanoseconds
}

func (p *Proxy) newTarget(n *route.Node, h *hour.Worker) *target {
	return &target{node: n, health: p.health.Worker(n), hour: h}
}

// upstream returns the connection pool for the worker's current configuration. If its address or
// timeouts have changed, upstream replaces the pool and closes the old one.
func (p *Proxy) upstream(t *target) *upstream {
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
	return p.replaceUpstream(t, *config)
}

// replaceUpstream gives t a new upstream and closes the old one. t.mu must be held.
func (p *Proxy) replaceUpstream(t *target, config fsm.NodeConfig) *upstream {
	old, u := t.current.Load(), p.newUpstream(config, t)
	if old != nil && old.config == config {
		u.pool.InheritAddresses(old.pool)
	}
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
// the next sweep marks all addresses as doubtful. p.mu must be held.
func (p *Proxy) refreshHostNames(routes []fsm.JVMRoute) {
	for _, r := range routes {
		t := p.targetsByRoute[r]
		if t == nil {
			continue
		}
		record := t.node.Record()
		if record.Since == t.registered || !record.Config.Named() {
			continue
		}
		t.registered = record.Since
		t.eachPool((*pool.Pool).Registered)
		p.staleDNS.Store(true)
	}
}

// sweepTargets does the periodic work for each worker.
func (p *Proxy) sweepTargets(now time.Time) {
	doubt := p.staleDNS.Swap(false)
	for _, value := range p.targets.Range {
		t := value.(*target)
		if doubt {
			t.eachPool((*pool.Pool).Doubt)
		}
		if u := t.current.Load(); u != nil {
			u.closeExpired(now)
		}
		p.checkSaturation(t, now)
	}
}

// eachPool calls the given function for each connection pool of t.
func (t *target) eachPool(do func(*pool.Pool)) {
	for u := t.current.Load(); u != nil; u = u.upgrades {
		do(u.pool)
	}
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

// Counters holds this replica's traffic counters for a worker.
type Counters struct {
	Elected     uint64 // requests sent to the worker
	Read        uint64 // bytes received from the worker
	Transferred uint64 // bytes sent to the worker
	Connected   uint64 // requests in flight
}

// Counters returns the counters of a worker, or zeros if it is unknown.
func (p *Proxy) Counters(r fsm.JVMRoute) Counters {
	t := p.targetOf(r)
	if t == nil {
		return Counters{}
	}
	return Counters{
		Elected:     t.node.Elected(),
		Read:        uint64(t.received.Load()),
		Transferred: uint64(t.sent.Load()),
		Connected:   uint64(max(0, t.node.InFlight())),
	}
}

// Check runs a health check on a worker and records the result; see [health.Worker.Check]. It
// returns an error if the worker is not registered.
func (p *Proxy) Check(ctx context.Context, r fsm.JVMRoute) error {
	return p.checkWith(ctx, r, (*health.Worker).Check)
}

// CheckAfterStatus is Check for a worker that has just sent an MCMP STATUS or PING message.
func (p *Proxy) CheckAfterStatus(ctx context.Context, r fsm.JVMRoute) error {
	return p.checkWith(ctx, r, (*health.Worker).CheckAfterStatus)
}

func (p *Proxy) checkWith(ctx context.Context, r fsm.JVMRoute, check func(*health.Worker, context.Context) error) error {
	err := errNotRegistered
	if t := p.targetOf(r); t != nil {
		err = check(t.health, ctx)
	}
	if err != nil {
		return fmt.Errorf("check %s: %w", r, err)
	}
	return nil
}

var errNotRegistered = errors.New("not registered")

// CheckAddress probes an ajp, http or https address without recording the result.
func (p *Proxy) CheckAddress(ctx context.Context, scheme, host string, port int) error {
	return p.health.CheckAddress(ctx, scheme, host, port)
}

// NeedsTLS reports whether an address accepts TLS but not plain HTTP.
func (p *Proxy) NeedsTLS(ctx context.Context, host string, port int) bool {
	return p.health.NeedsTLS(ctx, host, port)
}

// ErrNotRegistered means that the current routing table has no worker with the given route.
var ErrNotRegistered = errors.New("not registered")

// Reachable reports whether this replica currently considers a worker reachable. If not, the error
// gives the reason. An unknown worker is unreachable.
func (p *Proxy) Reachable(r fsm.JVMRoute) (bool, error) {
	t := p.targetOf(r)
	if t == nil {
		return false, fmt.Errorf("%s is %w", r, ErrNotRegistered)
	}
	return t.health.Reachable()
}

// ReachableSince returns when the result of Reachable last changed, or the zero time if it has not
// changed since the worker registered.
func (p *Proxy) ReachableSince(r fsm.JVMRoute) time.Time {
	t := p.targetOf(r)
	if t == nil {
		return time.Time{}
	}
	return t.health.Since()
}

// Checked reports whether a worker's first health check has finished, or health checks are disabled.
// Call it before Proxy.Reachable, so that the result of Reachable includes that check.
func (p *Proxy) Checked(r fsm.JVMRoute) bool {
	t := p.targetOf(r)
	return t != nil && t.health.Checked()
}

// Unchecked lists the workers for which Checked is false, in no particular order. It does not visit workers that an
// earlier call has found checked.
func (p *Proxy) Unchecked() (list []fsm.JVMRoute) {
	for node, t := range p.unchecked.Range {
		if t := t.(*target); t.health.Checked() {
			p.unchecked.Delete(node)
		} else {
			list = append(list, fsm.JVMRoute(t.node.Route))
		}
	}
	return list
}

// SilentSince returns the time at which a worker stopped responding while still accepting
// connections, or the zero time if it is responsive.
func (p *Proxy) SilentSince(r fsm.JVMRoute) time.Time {
	t := p.targetOf(r)
	if t == nil {
		return time.Time{}
	}
	return t.health.SilentSince()
}

// Unreachable lists the workers that this replica cannot reach, in registration order.
func (p *Proxy) Unreachable() []fsm.JVMRoute {
	var list []fsm.JVMRoute
	for _, n := range p.table.Load().NodesThat((*route.Node).Suspect) {
		list = append(list, fsm.JVMRoute(n.Route))
	}
	return list
}
