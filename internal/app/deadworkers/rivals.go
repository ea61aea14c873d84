package deadworkers

import (
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/restartgate"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Two registered workers are rivals if they have the same port, but different sites. Containers
// keep their ports when they swap addresses, so each could then respond for the other. The work is
// done once for each port, because a power cut leaves many dead workers with many rivals.

// A siteID is equal for workers that have the same balancer, aliases and context paths.
type siteID uint64

var siteSeed = maphash.MakeSeed()

// siteOf returns the site of a worker. The order of its virtual hosts does not matter.
func siteOf(n *route.Node) siteID {
	record := n.Record()
	sum := maphash.String(siteSeed, record.Config.Balancer)
	for _, v := range record.VHosts {
		var h maphash.Hash
		h.SetSeed(siteSeed)
		for _, alias := range v.Aliases {
			maphash.WriteComparable(&h, alias)
		}
		for _, c := range v.Contexts {
			maphash.WriteComparable(&h, c.Path)
		}
		sum += h.Sum64()
	}
	return siteID(sum)
}

func portOf(n *route.Node) int { return n.Record().Config.Port }

// contenders returns the registered workers on the ports of the given ones. It omits the ports that
// have only one site.
func (t *Tracker) contenders(nodes []*route.Node) (list []*route.Node) {
	if len(nodes) == 0 {
		return nil
	}
	byPort := map[int][]*route.Node{}
	for _, n := range nodes {
		byPort[portOf(n)] = nil
	}
	for _, n := range t.Proxy.Table().Nodes() {
		port := portOf(n)
		others, isWanted := byPort[port]
		if isWanted && !n.Record().Config.Fixed {
			byPort[port] = append(others, n)
		}
	}
	for _, group := range byPort {
		if hasSeveralSites(group) {
			list = append(list, group...)
		}
	}
	return list
}

func hasSeveralSites(nodes []*route.Node) bool {
	if len(nodes) == 0 {
		return false
	}
	first := siteOf(nodes[0])
	return slices.ContainsFunc(nodes[1:], func(n *route.Node) bool { return siteOf(n) != first })
}

// rivalsOfAwaited describes the rivals of each worker for which this replica waits.
func (t *Tracker) rivalsOfAwaited(peers []raftnode.Member) map[*route.Node]restartgate.Rivals {
	awaited := t.Proxy.Table().NodesThat(t.IsAwaited)
	sites := t.sitesByPort(t.contenders(awaited), peers)
	rivals := map[*route.Node]restartgate.Rivals{}
	for _, n := range awaited {
		own := siteOf(n)
		onPort := sites[portOf(n)]
		i := slices.IndexFunc(onPort, func(s siteState) bool { return s.id != own })
		if i < 0 {
			rivals[n] = restartgate.Rivals{AreAbsent: true}
		} else {
			rivals[n] = restartgate.Rivals{Running: onPort[i].running}
		}
	}
	return rivals
}

// A siteState summarizes the workers of a site on one port.
type siteState struct {
	id      siteID
	running time.Time // when all were last known to run; zero if one is unreachable
}

// sitesByPort groups workers into sites. On each port, the site with the oldest proof comes first.
func (t *Tracker) sitesByPort(nodes []*route.Node, peers []raftnode.Member) map[int][]siteState {
	if len(nodes) == 0 {
		return nil
	}
	messages := t.lastMessages(nodes, peers)
	byPort := map[int]map[siteID]siteState{}
	for _, n := range nodes {
		next := siteState{id: siteOf(n)}
		if !n.Suspect() {
			next.running = messages[fsm.JVMRoute(n.Route)].Running
		}
		port := portOf(n)
		if byPort[port] == nil {
			byPort[port] = map[siteID]siteState{}
		}
		known, isKnown := byPort[port][next.id]
		if !isKnown || next.running.Before(known.running) {
			byPort[port][next.id] = next
		}
	}
	sorted := map[int][]siteState{}
	for port, sites := range byPort {
		sorted[port] = slices.SortedFunc(maps.Values(sites), func(a, b siteState) int { return a.running.Compare(b.running) })
	}
	return sorted
}
