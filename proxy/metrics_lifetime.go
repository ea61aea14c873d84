package proxy

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

const (
	pruneInterval = 10 * time.Second
	// counterRetention is how long counters outlast their subject and its last request. It covers a
	// redeployment, and lets the history record the last minute.
	counterRetention = 70 * time.Second
	// outageRetention is how long an outage keeps the counters of an application that nobody asks for.
	outageRetention = time.Hour
)

// A lastUse records when pruneCounters last found a set of counters in use.
type lastUse struct {
	at       time.Time
	requests uint64
}

// update notes the current facts about the counters' subject, and reports whether they are obsolete.
func (u *lastUse) update(now time.Time, exists bool, requests uint64) (isObsolete bool) {
	if exists || requests != u.requests || u.at.IsZero() {
		*u = lastUse{now, requests}
	}
	return now.Sub(u.at) >= counterRetention
}

// pruneCounters deletes the counters of the applications and balancers that have gone.
func (p *Proxy) pruneCounters(now time.Time) {
	s, table := p.stats, p.Table()
	applications := map[appid.ID]bool{}
	balancers := map[string]bool{noBalancer: true}
	for _, n := range table.Nodes() {
		balancers[n.Record().Config.Balancer] = true
		for id := range applicationsOn(table.State(), n.Record()) {
			applications[id] = true
		}
	}
	for _, o := range table.State().Outages() {
		if now.Sub(time.UnixMilli(o.Since)) < outageRetention {
			applications[appid.ID{Host: appid.MainHost(table.State(), o.Aliases, o.Worker, ""), Path: o.Path}] = true
		}
	}
	s.balancers.prune(func(name string, b *balancerStats) bool {
		return b.use.update(now, balancers[name], b.totalRequests())
	}, nil)
	s.contexts.prune(func(id appid.ID, c *contextStats) bool {
		return c.use.update(now, applications[id] || p.undeployed.isInDemand(id), c.meter.Outcomes().Total())
	}, s.forgetMeters)
}

// forgetMeters deletes the meters of pruned applications, and those of the paths that no other one has.
func (s *stats) forgetMeters(pruned []appid.ID) {
	isUsed := map[fsm.Path]bool{}
	for id := range s.contexts.snapshot() {
		isUsed[id.Path] = true
	}
	for _, id := range pruned {
		s.hour.Forget(id, !isUsed[id.Path])
	}
}
