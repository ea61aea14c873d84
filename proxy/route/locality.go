package route

import (
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/zones"
)

// In a cluster with zones, a request that cannot go to its session's worker prefers one zone. A new
// session draws that zone from the split of its application, which PlanLocality computes in the
// background. A session that fails over prefers the zone of its worker, on which all replicas agree.

// maxTriedInZone is the number of excluded workers at which a request stops preferring a zone. The
// proxy checks only a limited number of candidates for a retry, and these must not all be in one
// zone, which may be lost.
const maxTriedInZone = 32

// preferZone sets the preferred zone of e. The table must have zones.
func (d *Decision) preferZone(e *selection) {
	if e.ignoresZones() || len(e.tried) >= maxTriedInZone {
		return
	}
	if e.method() == methodRendezvous {
		if name := e.sessionZone(); name != "" {
			e.zone = zonePreference{preferSessionZone, name}
		}
		return
	}
	locality := e.table.zones.locality
	home := locality.Home()
	if home == "" {
		return
	}
	e.zone = zonePreference{preferDrawnZone, home}
	if len(e.tried) == 0 { // a retry stays at home, because the link to the drawn zone may have failed
		d.isDemand, d.flow = true, locality.Flow(e.flowKey())
		if name, ok := d.flow.NextZone(); ok {
			e.zone.name = name
		}
	}
}

// ignoresZones reports whether the request's application has `locality: off`.
func (e *selection) ignoresZones() bool {
	for i := 0; e.table.hasApplications && i < len(e.hostGroups); i++ {
		if p := &e.hostGroups[i]; e.filter.admits(p) {
			return p.candidateAt(0).context.Application().IgnoresZones
		}
	}
	return false
}

// sessionZone returns the zone of the session's worker, which can have been removed, or "".
func (e *selection) sessionZone() string {
	switch {
	case e.node != nil:
		return e.node.Zone()
	case e.known:
		return e.table.zones.OfWorker(e.table.state.PlacementOf(fsm.JVMRoute(e.route)))
	}
	return ""
}

// hostGroupID identifies a host group on all replicas.
func hostGroupID(path string, b *Balancer, aliases *aliasSet) uint64 {
	return xxhash.Sum64String(path + "\x00" + b.Name + "\x00" + aliases.key)
}

// flowKey identifies the host groups and the version among which e selects. A worker that comes or
// goes changes it only if no other has the same aliases. The demand is then measured afresh.
func (e *selection) flowKey() uint64 {
	key := uint64(e.version)
	for i := range e.hostGroups {
		if p := &e.hostGroups[i]; e.filter.admits(p) {
			key += p.id
		}
	}
	return key
}

// crossesZones reports whether d.Node is in another zone than this replica, or may be.
func (d *Decision) crossesZones() bool {
	z := d.Node.zone.Load()
	return z != nil && (z.name == "" || z.name != d.table.zones.locality.Home())
}

// CountInZone counts the request f for the zone of d.Node, and as demand in this replica's zone if it
// starts a session. Call it once per attempt, after Begin.
func (d *Decision) CountInZone(f *Request) {
	if z := d.Node.zone.Load(); z != nil {
		d.countIn(z, f)
	}
}

func (d *Decision) countIn(z *zone, f *Request) {
	z.requests.Add(1)
	if !d.isDemand {
		return
	}
	if d.flow == nil {
		a := zones.Application{Host: strings.Clone(f.host), Path: d.Path, Balancer: d.Balancer.Name}
		if t := d.assignment.trial; t != nil {
			a.Version = t.versionOf(d.Node)
		}
		e, ok := d.table.selectionFor(a)
		if !ok {
			return
		}
		d.flow = d.table.zones.locality.AddFlow(e.flowKey(), a, time.Now())
	}
	d.flow.CountSession()
}

// selectionFor returns the selection for a new session of an application, or false if that
// application or version no longer exists.
func (t *Table) selectionFor(a zones.Application) (e selection, ok bool) {
	f := requestFor(a.Host, a.Path)
	g, filter := t.matchGroup(&f, a.Balancer)
	if g == nil || g.path != a.Path {
		return e, false
	}
	e = selection{table: t, filter: filter, hostGroups: g.hostGroups, version: a.Version}
	for i := range g.hostGroups {
		if p := &g.hostGroups[i]; filter.admits(p) {
			e.balancer = p.balancer
		}
	}
	if trial := e.rolloutAt(a.Path); trial != nil {
		e.rollout = trial.rollout.Rollout
	}
	return e, (e.rollout != nil) == (a.Version != 0)
}

// ejectedWeight is the part of its weight with which an ejected worker counts. Its zone must still
// receive a few sessions, because only trial requests end an ejection early.
const ejectedWeight = 0.05

// WeighZones implements zones.Round.Weigh. It counts the workers that can receive a new session:
// those with a positive load factor, or else the standbys.
func (t *Table) WeighZones(key uint64, a zones.Application) (zones.Supply, bool) {
	e, ok := t.selectionFor(a)
	if !ok || e.flowKey() != key {
		return zones.Supply{}, false
	}
	supply := zones.Supply{Weights: zones.Weights{}, OnTrial: map[string]bool{}, Failing: map[string]bool{}}
	now := t.roundRobin.rampTime()
	if _, pass := e.scanCandidates(passStandby + 1); pass <= passStandby {
		for c := range e.peers(pass, 0) {
			zone, weight := c.node.Zone(), float64(c.effectiveWeight(now))
			if h := c.context.Health(); h != nil && h.State == HealthEjected {
				weight *= ejectedWeight
			} else if allFail, seen := supply.Failing[zone]; allFail || !seen {
				supply.Failing[zone] = c.context.failsOften()
			}
			supply.Weights[zone] += weight
			if roll := e.rollOf(a.Path, c.node); roll != nil && roll.versionOf(c.node) == fsm.NewVersion {
				supply.OnTrial[zone] = true
			}
		}
	}
	return supply, true
}
