package deadworkers

import (
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/restartgate"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Two registered workers are rivals if they have different sites, but the same port or the same
// host. Containers keep their ports when they swap IP addresses, and processes with dynamic ports
// keep their host, so each could then respond for the other. The work is done once for each port
// and host, because a power cut leaves many dead workers with many rivals.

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

// A pool is a set of addresses that workers can swap: those with one port, or those of one host.
type pool struct {
	host string // empty for all hosts
	port int    // 0 for all ports
}

func poolsOf(n *route.Node) [2]pool {
	config := &n.Record().Config
	return [2]pool{{port: config.Port}, {host: strings.ToLower(config.Host)}}
}

// contenders returns the registered workers in the pools of the given ones. It omits the pools that
// have only one site.
func (t *Tracker) contenders(nodes []*route.Node) map[pool][]*route.Node {
	if len(nodes) == 0 {
		return nil
	}
	byPool := map[pool][]*route.Node{}
	for _, n := range nodes {
		for _, p := range poolsOf(n) {
			byPool[p] = nil
		}
	}
	for _, n := range t.Proxy.Table().Nodes() {
		for _, p := range poolsOf(n) {
			others, isWanted := byPool[p]
			if isWanted && !n.Record().Config.Fixed {
				byPool[p] = append(others, n)
			}
		}
	}
	maps.DeleteFunc(byPool, func(_ pool, members []*route.Node) bool { return !hasSeveralSites(members) })
	return byPool
}

func hasSeveralSites(nodes []*route.Node) bool {
	if len(nodes) == 0 {
		return false
	}
	first := siteOf(nodes[0])
	return slices.ContainsFunc(nodes[1:], func(n *route.Node) bool { return siteOf(n) != first })
}

// membersOf lists the workers of all pools. A worker can appear twice.
func membersOf(byPool map[pool][]*route.Node) []*route.Node {
	return slices.Concat(slices.Collect(maps.Values(byPool))...)
}

// rivalsOfAwaited describes the rivals of each worker for which this replica waits.
func (t *Tracker) rivalsOfAwaited(peers []raftnode.Member) map[*route.Node]restartgate.Rivals {
	awaited := t.Proxy.Table().NodesThat(t.IsAwaited)
	contenders := t.contenders(awaited)
	sites := map[pool][]siteState{}
	if len(contenders) > 0 {
		heard := t.lastMessages(membersOf(contenders), peers)
		for p, members := range contenders {
			sites[p] = groupBySite(members, heard)
		}
	}
	rivals := map[*route.Node]restartgate.Rivals{}
	for _, n := range awaited {
		rivals[n] = rivalsOf(n, sites)
	}
	return rivals
}

// A siteState summarizes the workers of a site in one pool.
type siteState struct {
	id      siteID
	running time.Time // when all were last known to run; zero if one is unreachable
}

// groupBySite returns the sites of the given workers. The one with the oldest proof comes first.
func groupBySite(nodes []*route.Node, heard map[fsm.JVMRoute]*messages) []siteState {
	sites := map[siteID]siteState{}
	for _, n := range nodes {
		next := siteState{id: siteOf(n)}
		if !n.Suspect() {
			next.running = heard[fsm.JVMRoute(n.Route)].Running
		}
		known, isKnown := sites[next.id]
		if !isKnown || next.running.Before(known.running) {
			sites[next.id] = next
		}
	}
	return slices.SortedFunc(maps.Values(sites), func(a, b siteState) int { return a.running.Compare(b.running) })
}

// rivalsOf summarizes the other sites in a worker's pools, given the results of groupBySite.
func rivalsOf(n *route.Node, sites map[pool][]siteState) restartgate.Rivals {
	own := siteOf(n)
	var proofs []time.Time
	for _, p := range poolsOf(n) {
		oldest := slices.IndexFunc(sites[p], func(s siteState) bool { return s.id != own })
		if oldest >= 0 {
			proofs = append(proofs, sites[p][oldest].running)
		}
	}
	if len(proofs) == 0 {
		return restartgate.Rivals{AreAbsent: true}
	}
	return restartgate.Rivals{Running: slices.MinFunc(proofs, time.Time.Compare)}
}
