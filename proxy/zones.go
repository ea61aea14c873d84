package proxy

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/zones"
	"github.com/quorate/quorate/proxy/route"
)

// To learn whether a zone is reachable, the proxy connects to zoneSampleSize of its workers, and waits
// for up to zoneCheckTimeout.
const (
	zoneSampleSize   = 3
	zoneCheckTimeout = 500 * time.Millisecond
)

// PlanLocality divides this replica's new sessions among the zones. It takes this replica's report and
// those of the peers that have responded.
//
// If no replica of a zone has responded, all demand seems to be elsewhere, and the zone would attract
// sessions just when the link to it has failed. It therefore counts only if one of its workers accepts
// a connection now.
func (p *Proxy) PlanLocality(ctx context.Context, own zones.Report, peers []zones.Report) {
	silent := slices.DeleteFunc(slices.Clone(p.Table().Zones().Names()), func(zone string) bool {
		return zone == own.Zone || slices.ContainsFunc(peers, func(r zones.Report) bool { return r.Zone == zone })
	})
	lost := p.unreachableZones(ctx, silent)
	t := p.Table()
	t.Locality().Plan(zones.Round{Own: own, Peers: peers, Lost: lost, Weigh: t.WeighZones})
}

// unreachableZones returns those of the given zones in which no sampled worker accepts a connection.
func (p *Proxy) unreachableZones(ctx context.Context, names []string) []string {
	if len(names) == 0 || p.Settings().Upstream.Health.Probe == "none" {
		return nil
	}
	workers := p.Table().NodesThat(func(n *route.Node) bool { return slices.Contains(names, n.Zone()) && n.Usable() })
	rand.Shuffle(len(workers), func(i, j int) { workers[i], workers[j] = workers[j], workers[i] })
	accepted := make(chan string, len(names)*zoneSampleSize)
	sampled := map[string]int{}
	for _, n := range workers {
		zone := n.Zone()
		if t := p.workers.targetOf(n.Record().Route); t != nil && !t.health.IsPassive() && slices.Contains(names, zone) && sampled[zone] < zoneSampleSize {
			sampled[zone]++
			t.health.TryConnect(func(ok bool) {
				if ok {
					accepted <- zone
				}
			})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, zoneCheckTimeout)
	defer cancel()
	unconfirmed := slices.Clone(names)
	for len(sampled) > 0 {
		select {
		case zone := <-accepted:
			delete(sampled, zone)
			unconfirmed = slices.DeleteFunc(unconfirmed, func(name string) bool { return name == zone })
		case <-ctx.Done():
			return unconfirmed
		}
	}
	return unconfirmed
}
