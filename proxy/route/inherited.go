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

// Inherited adds the requests of a replaced process to the counters of this one, so that drains, holds
// and workers that stop an application wait for them. They count as streams, which affect neither
// balancing nor limits. It is not safe for concurrent use.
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

// Set replaces the inherited requests with the list. The running argument is the replica's uptime.
func (in *Inherited) Set(t *Table, list []Use, running time.Duration) {
	next := make(map[Use]inheritedShare, len(list))
	for _, use := range list {
		key := Use{Route: use.Route, VHost: use.VHost, Path: use.Path}
		share, isCounted := in.shares[key]
		if !isCounted {
			share.node = t.Node(string(use.Route))
			if share.node == nil {
				continue
			}
			share.context = share.node.counters.contextFor(contextID{use.VHost, use.Path})
		}
		share.set(use.Requests)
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
