package proxy

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// TableOf compiles the routing table that a Proxy would use in state s. It serves queries about
// historical states.
func TableOf(s *fsm.State) *route.Table {
	return route.Compile(s, route.Options{Carries: isSupportedType})
}

// Table returns the current routing table. It is never nil.
func (p *Proxy) Table() *route.Table { return p.table.Load() }

// Reset rebuilds the routing table from s, whose last log entry is at index. Workers that remain
// keep their counters.
func (p *Proxy) Reset(index uint64, s *fsm.State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.table.Load()
	next, routes := p.follower.Reset(old, s)
	p.undeployed.followSnapshot(old.State(), next.State())
	p.publishTable(next, routes)
	p.cache.RevokeAll() // s does not show the deployments in between, and its purges need not continue the earlier ones
	p.index.Store(index)
}

// Apply updates the routing table after a Raft log entry has been applied. Its arguments are the
// entry's index, the resulting state and the results of the entry's commands. Requests are routed
// by the new table once Apply returns.
func (p *Proxy) Apply(index uint64, s *fsm.State, results []fsm.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publishTable(p.follower.Apply(p.table.Load(), s, results))
	p.undeployed.followEndedOutages(results, s, p.stats)
	p.index.Store(index)
}

// Override applies a command to this replica's routing table only. It is used when the cluster
// could not commit the command, so that a worker can stop and start even without a
// leader. See route.Updater.Override for how long it lasts.
func (p *Proxy) Override(c fsm.Command) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publishTable(p.follower.Override(p.table.Load(), c))
}

// Agreed ends the override for a worker, because its messages are being committed again.
func (p *Proxy) Agreed(r fsm.JVMRoute) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.publishTable(p.follower.Agreed(p.table.Load(), r))
}

// publishTable makes t the current routing table and updates the targets of the changed routes. It
// does nothing if t is nil. p.mu must be held.
func (p *Proxy) publishTable(t *route.Table, routes []fsm.JVMRoute) {
	if t == nil {
		return
	}
	p.loadClusterName()
	for _, r := range routes { // update the targets first, so that every node of the published table has one
		p.undeployed.followWorker(r, p.Table().State(), t.State(), p.stats, p.cfg.DefaultWait)
		p.workers.updateTarget(r, t.Node(string(r)))
	}
	p.displaced.followClaims(p.Table(), t, p.stats)
	p.followRules(p.Table(), t)
	p.auth.SetRules(t.State().Settings())
	p.cfg.Concurrency.Update(t.State().Settings())
	p.table.Store(t)
	for _, r := range routes { // afterwards, so that the freed slots do not go to the same workers
		if t.Node(string(r)) == nil {
			p.cfg.Concurrency.RemoveWorker(string(r))
		}
	}
	p.workers.refreshHostNames(routes)
}

// InFlight returns the number of this replica's requests in flight for a context of a worker.
func (p *Proxy) InFlight(r fsm.JVMRoute, path fsm.Path) int {
	return int(p.table.Load().InFlight(r, path))
}

// InFlight is the number of requests in flight for one context of a worker.
type InFlight = route.InFlight

// InFlightAll lists the contexts that have requests in flight on this replica.
func (p *Proxy) InFlightAll() []InFlight { return p.table.Load().InFlightAll() }

// Idle returns the time for which this replica has had no request for a worker, at most its uptime.
func (p *Proxy) Idle(r fsm.JVMRoute) time.Duration {
	inFlight, ended := p.table.Load().Use(r, "")
	if inFlight > 0 {
		return 0
	}
	return time.Since(p.started) - ended
}

// Draining describes this replica's remaining traffic to a worker or application that an operator
// has drained or put on hold.
type Draining = route.Draining

// Uptime returns the time since the proxy was created. The routing table's times count from then.
func (p *Proxy) Uptime() time.Duration { return time.Since(p.started) }

// Draining lists the workers and applications that operators have taken out of service, according
// to the current routing table. Their requests include those that are queued for the worker.
func (p *Proxy) Draining() []Draining {
	list := p.table.Load().Draining(time.Since(p.started))
	if len(list) == 0 {
		return nil
	}
	queued := p.requests.countQueued()
	for i := range list {
		d := &list[i]
		for at, n := range queued {
			matchesWorker := d.Route == "" || string(d.Route) == at.worker
			matchesPath := d.Path == "" || string(d.Path) == at.path
			if matchesWorker && matchesPath {
				d.Requests += n
			}
		}
	}
	return list
}
