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

// target is what this replica keeps of one node: its connections, whether it is reachable, and what
// was sent to it. It lives as long as the node.
type target struct {
	node    *route.Node
	health  *health.Worker
	hour    *hour.Worker // its answers
	retired atomic.Bool  // no table has the node any more
	current atomic.Pointer[upstream]
	mu      sync.Mutex   // held while current is replaced
	circled atomic.Int64 // when the log last said that a request to it goes in a circle, Unix s

	saturation saturation

	registered int64 // node.Record().Since when its name was last looked up for that; guarded by Proxy.mu

	sent, received atomic.Int64  // bytes
	answers        atomic.Uint64 // how many durations are summed
	duration       atomic.Int64  // ns
}

func (p *Proxy) newTarget(n *route.Node, h *hour.Worker) *target {
	return &target{node: n, health: p.health.Worker(n), hour: h}
}

// upstream returns the connections to where the node listens now. If its address or its times have
// changed, they are new ones.
func (p *Proxy) upstream(t *target) *upstream {
	record := t.node.Record()
	config := &record.Config
	if u := t.current.Load(); u != nil {
		if u.seen.Load() == record {
			return u
		}
		if u.config == *config {
			u.seen.Store(record) // a write for each change, none for each request
			return u
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.current.Load()
	if old != nil && old.config == *config {
		return old
	}
	u := p.newUpstream(*config, t)
	u.seen.Store(record)
	t.current.Store(u)
	if t.retired.Load() {
		u.close()
	}
	if old != nil {
		old.close()
	}
	return u
}

// lookUpNames looks up the host names of those routes that have registered: their workers may have been
// started elsewhere. What another name leads to is in doubt then, because that worker may have had
// such an address before. p.mu is held.
func (p *Proxy) lookUpNames(routes []fsm.JVMRoute) {
	doubt := false
	for _, r := range routes {
		t := p.followed[r]
		if t == nil {
			continue
		}
		record := t.node.Record()
		if record.Since == t.registered || !record.Config.Named() {
			continue
		}
		t.registered, doubt = record.Since, true
		t.eachPool((*pool.Pool).Registered)
	}
	if doubt {
		for _, t := range p.followed {
			t.eachPool((*pool.Pool).Doubt)
		}
	}
}

// eachPool calls do with the pools of t.
func (t *target) eachPool(do func(*pool.Pool)) {
	for u := t.current.Load(); u != nil; u = u.upgrades {
		do(u.pool)
	}
}

// retire closes idle connections now, and each of the others when its exchange ends.
func (t *target) retire() {
	t.retired.Store(true)
	t.health.Retire()
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.current.Load(); u != nil {
		u.close()
	}
}

// Counters are what this replica knows of its traffic to a worker.
type Counters struct {
	Elected     uint64 // requests sent to it
	Read        uint64 // bytes received from it
	Transferred uint64 // bytes sent to it
	Connected   uint64 // requests in flight
}

// Counters of a worker; zeros if it is unknown.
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

// Check probes a worker, and keeps the result: see [health.Worker.Check]. A worker that is not in the
// table is an error.
func (p *Proxy) Check(ctx context.Context, r fsm.JVMRoute) error {
	err := errNotRegistered
	if t := p.targetOf(r); t != nil {
		err = t.health.Check(ctx)
	}
	if err != nil {
		return fmt.Errorf("check %s: %w", r, err)
	}
	return nil
}

var errNotRegistered = errors.New("not registered")

// CheckAddress probes an address (ajp, http or https), and keeps nothing.
func (p *Proxy) CheckAddress(ctx context.Context, scheme, host string, port int) error {
	return p.health.CheckAddress(ctx, scheme, host, port)
}

// NeedsTLS says whether an address answers no HTTP, but speaks TLS.
func (p *Proxy) NeedsTLS(ctx context.Context, host string, port int) bool {
	return p.health.NeedsTLS(ctx, host, port)
}

// Reachable says whether this replica can reach a worker, as far as it knows. If not, the error
// says why. An unknown worker is not reachable.
func (p *Proxy) Reachable(r fsm.JVMRoute) (bool, error) {
	t := p.targetOf(r)
	if t == nil {
		return false, fmt.Errorf("%s is not registered", r)
	}
	return t.health.Reachable()
}

// ReachableSince is when Reachable last changed. Zero: never since the worker was registered.
func (p *Proxy) ReachableSince(r fsm.JVMRoute) time.Time {
	t := p.targetOf(r)
	if t == nil {
		return time.Time{}
	}
	return t.health.Since()
}

// Checked says whether this replica has found out whether it can reach a worker. Ask it before Reachable.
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

// SilentSince is when a worker last began to answer nothing, though it accepts connections. Zero: it answers.
func (p *Proxy) SilentSince(r fsm.JVMRoute) time.Time {
	t := p.targetOf(r)
	if t == nil {
		return time.Time{}
	}
	return t.health.SilentSince()
}

// Unreachable lists the workers that this replica cannot reach, in order of their registration.
func (p *Proxy) Unreachable() []fsm.JVMRoute {
	var list []fsm.JVMRoute
	for _, n := range p.table.Load().NodesThat((*route.Node).Suspect) {
		list = append(list, fsm.JVMRoute(n.Route))
	}
	return list
}
