package proxy

import (
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/proxy/route"
)

// carries says which workers requests can be sent to.
func carries(typ string) bool { return typ == "http" || typ == "https" || typ == "ajp" }

// TableOf makes the table that a Proxy would route with in a state, for questions about
// states that are past.
func TableOf(s *fsm.State) *route.Table { return route.Compile(s, route.Options{Carries: carries}) }

// change wakes all goroutines that wait for something to change.
type change struct {
	mu sync.Mutex
	ch chan struct{}
}

// next returns a channel that the next fire closes. Take it before looking at what may change.
func (c *change) next() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ch == nil {
		c.ch = make(chan struct{})
	}
	return c.ch
}

func (c *change) fire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ch != nil {
		close(c.ch)
		c.ch = nil
	}
}

// Table returns the table that routes now. It is never nil.
func (p *Proxy) Table() *route.Table { return p.table.Load() }

// Reset makes the table that of s, whatever was before; index is that of the last
// entry in s. Nodes that stay keep their counters.
func (p *Proxy) Reset(index uint64, s *fsm.State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publish(p.follower.Reset(p.table.Load(), s))
	p.index.Store(index)
}

// Apply takes the table to s, the state after the entry at index with these
// results. When it returns requests are routed by it.
func (p *Proxy) Apply(index uint64, s *fsm.State, results []fsm.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publish(p.follower.Apply(p.table.Load(), s, results))
	p.index.Store(index)
}

// Override makes this replica route by a command that the cluster could not agree on. It holds
// until an entry for the same node is applied, or Agreed is called. So a worker that stops gets no
// more requests here, even without a leader.
func (p *Proxy) Override(c fsm.Command) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publish(p.follower.Override(p.table.Load(), c))
}

// Agreed ends an override: what the worker says is committed again.
func (p *Proxy) Agreed(r fsm.JVMRoute) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publish(p.follower.Agreed(p.table.Load(), r))
}

// publish makes t the table that routes, and keeps a target for each of the nodes of routes. With nil
// all stays as it is. p.mu is held.
func (p *Proxy) publish(t *route.Table, routes []fsm.JVMRoute) {
	if t == nil {
		return
	}
	p.learnCluster()
	for _, r := range routes { // before the table, so that each of its nodes has a target
		p.follow(r, t.Node(string(r)))
	}
	p.table.Store(t)
	p.lookUpNames(routes)
	p.changed.fire()
}

// follow makes the target of a route that of node; nil: it has none any more.
func (p *Proxy) follow(r fsm.JVMRoute, node *route.Node) {
	old := p.followed[r]
	if old != nil && old.node == node {
		return
	}
	if old != nil {
		delete(p.followed, r)
		p.targets.Delete(old.node)
		p.unchecked.Delete(old.node)
		old.retire()
	}
	if node == nil {
		p.stats.hour.Leave(string(r))
	} else {
		t := p.newTarget(node, p.stats.hour.Worker(string(r)))
		p.followed[r] = t
		p.targets.Store(node, t)
		p.unchecked.Store(node, t)
		t.health.Watch()
	}
}

// target returns what this replica keeps of a node of a table. A node that was removed a moment ago
// gets a target of its own, for the exchange that still uses it.
func (p *Proxy) target(n *route.Node) *target {
	if t, ok := p.targets.Load(n); ok {
		return t.(*target)
	}
	t := p.newTarget(n, new(hour.Worker))
	t.retire()
	return t
}

// targetOf returns the target of a route, nil if it is unknown or removed.
func (p *Proxy) targetOf(r fsm.JVMRoute) *target {
	n := p.table.Load().Node(string(r))
	if n == nil {
		return nil
	}
	return p.target(n)
}

// InFlight counts this replica's requests in flight for a context of a worker.
func (p *Proxy) InFlight(r fsm.JVMRoute, path fsm.Path) int {
	return int(p.table.Load().InFlight(r, path))
}

// InFlight is the number of requests in flight for one context of a worker.
type InFlight = route.InFlight

// InFlightAll lists the contexts that have requests in flight on this replica.
func (p *Proxy) InFlightAll() []InFlight { return p.table.Load().InFlightAll() }

// Draining is what this replica still does for a worker that an operator drains or
// holds, or for an application.
type Draining = route.Draining

// Draining lists the workers and applications that operators have taken out of service, by the table
// that routes now.
func (p *Proxy) Draining() []Draining { return p.table.Load().Draining(time.Since(p.born)) }
