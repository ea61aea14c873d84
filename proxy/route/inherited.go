package route

import (
	"time"

	"github.com/quorate/quorate/fsm"
)

// A Use is the number of requests and tunnels in flight for one context of a worker. A process reports
// them to the one that has replaced it, which can be another release.
type Use struct {
	Route    fsm.JVMRoute `json:"route"`
	VHost    int          `json:"vhost"`
	Path     fsm.Path     `json:"path"`
	Requests int64        `json:"requests"`
}

// Uses lists the contexts that have requests in flight, including inherited ones.
func (t *Table) Uses() []Use {
	list := []Use{} // in JSON, null would mean that there is no list
	for _, n := range t.NodesThat(func(n *Node) bool { return !n.counters.isIdle() }) {
		for id, requests := range n.counters.inFlightByContext() {
			list = append(list, Use{fsm.JVMRoute(n.Route), id.vhost, id.path, requests})
		}
	}
	return list
}

// Inherited adds the requests of replaced processes to the counters of this one, so that drains, holds
// and workers that stop an application wait for them. They count as streams, which affect neither
// balancing nor the limit of a connection pool. It is not safe for concurrent use.
type Inherited struct {
	shares map[Use]inheritedShare // the keys have no Requests
}

type inheritedShare struct {
	node     *Node
	context  *Context
	requests int64
}

func (s *inheritedShare) set(requests int64) {
	delta := requests - s.requests
	s.requests = requests
	s.node.AddStreams(delta)
	s.node.inFlight.Add(delta)
	s.context.inFlight.Add(delta)
}

// Set replaces the inherited requests with the list, which can have a context several times. The running
// argument is the replica's uptime.
func (in *Inherited) Set(t *Table, list []Use, running time.Duration) {
	sums := map[Use]int64{}
	for _, use := range list {
		sums[Use{Route: use.Route, VHost: use.VHost, Path: use.Path}] += use.Requests
	}
	next := make(map[Use]inheritedShare, len(sums))
	for key, requests := range sums {
		share, isCounted := in.shares[key]
		if !isCounted {
			share.node = t.Node(string(key.Route))
			if share.node == nil {
				continue
			}
			share.context = share.node.counters.contextFor(contextID{key.VHost, key.Path})
		}
		share.set(requests)
		next[key] = share
	}
	for key, share := range in.shares {
		if _, remains := next[key]; !remains {
			share.context.Ended(running)
			share.set(0)
		}
	}
	in.shares = next
}

// An Ejection is an application that is ejected on one worker. A process reports them to its successor.
type Ejection struct {
	Route  fsm.JVMRoute `json:"route"`
	VHost  int          `json:"vhost"`
	Path   fsm.Path     `json:"path"`
	Reason string       `json:"reason"`
}

// Ejections lists the ejected applications.
func (t *Table) Ejections() (list []Ejection) {
	for d := range t.Deployments() {
		if h := d.Context.Health(); h != nil && h.State == HealthEjected {
			list = append(list, Ejection{fsm.JVMRoute(d.Node.Route), d.VHost, d.Context.Path, h.Reason})
		}
	}
	return list
}

// InheritEjections leaves the ejections of a replaced process for the health monitor, which calls TakeEjection.
func (t *Table) InheritEjections(list []Ejection) {
	byPath := map[fsm.Path][]Ejection{}
	for _, e := range list {
		byPath[e.Path] = append(byPath[e.Path], e)
	}
	for d := range t.Deployments() {
		for _, e := range byPath[d.Context.Path] {
			if string(e.Route) == d.Node.Route && e.VHost == d.VHost {
				d.Context.inheritedEjection.Store(&e)
			}
		}
		// The monitor knows only the workers that have had a request, and ejects at most half of those.
		if len(byPath[d.Context.Path]) > 0 {
			d.Context.others.Add(false)
		}
	}
}

// TakeEjection returns the context's ejection in the replaced process once, and otherwise nil.
func (c *Context) TakeEjection() *Ejection { return c.inheritedEjection.Swap(nil) }
