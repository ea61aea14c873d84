package route

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// With `balancing: auto`, a worker passes its round-robin turn on to a peer in two cases:
//
//   - It is stalled: it has answered nothing for longer than its peers usually take, as during a garbage
//     collection. Its next response ends that.
//   - It lags: many of its responses are late. Its share is halved again and again while that continues,
//     and returns with prompt responses. An overloaded worker thus keeps about what it can handle.
//
// Nothing rewards speed, so the load factors decide among the workers that keep up.

const (
	// A response is late after twice the peers' 90th percentile, and at least minLateness after it.
	minLateness = int64(50 * time.Millisecond)
	minStall    = int64(20 * time.Millisecond)

	// Beyond freeStrikes, each strikesPerHalving halve the worker's share, down to a 64th.
	freeStrikes       = 8
	strikesPerHalving = 2
	maxHalvings       = 6
	maxStrikes        = freeStrikes + (maxHalvings+1)*strikesPerHalving - 1

	// A worker keeps a turn after these times without a request. Only a response can show that it has
	// recovered, or that it was merely working on a long request.
	stallProbeInterval = int64(500 * time.Millisecond)
	lagProbeInterval   = int64(4 * time.Second)

	limitsInterval = int64(250 * time.Millisecond) // between two updates of a worker's limits
	maxStaleTurns  = 8
	maxLagAge      = int64(30 * time.Second) // without a request, after which lag is no longer reported
)

// halvings returns how often the worker's share is halved.
func (r *responseTimes) halvings() int {
	return int(max(r.strikes.Load()-freeStrikes, 0) / strikesPerHalving)
}

func (r *responseTimes) isStalled(now int64) bool {
	since := r.waitingSince.Load()
	limit := r.stalledAfter.Load()
	return since != 0 && limit > 0 && now-since > limit
}

// takeLimitsUpdate reports whether the caller must update the limits. Those of a worker that keeps up last for
// several turns, because among very many workers each turn would find them due.
func (r *responseTimes) takeLimitsUpdate(now int64) bool {
	// A request that has waited has an earlier time, and the clock can be set back.
	if age := now - r.limitsUpdated.Load(); age <= limitsInterval && age > -maxLagAge {
		return false
	}
	keepsUp := r.lateAfter.Load() > 0 && r.strikes.Load() == 0
	if keepsUp && r.staleTurns.Add(1) < maxStaleTurns {
		return false
	}
	r.staleTurns.Store(0)
	r.limitsUpdated.Store(now)
	return true
}

// passesTurn reports whether the worker gives up a turn, for which draw is an evenly distributed number.
func (r *responseTimes) passesTurn(now int64, draw uint64) bool {
	unused := now - r.lastSent.Load()
	if r.isStalled(now) && unused < stallProbeInterval {
		return true
	}
	return draw%(1<<r.halvings()) != 0 && unused < lagProbeInterval
}

// lags reports whether the application has recently lost most of its new sessions on this worker. A stall
// is too brief to report.
func (c *Context) lags() bool {
	r := &c.times
	if r.halvings() <= 1 || contextStatus(c.status.Load()) != enabled || !isBalancedByLag(c.Application()) {
		return false
	}
	return time.Now().UnixNano()-r.lastSent.Load() < maxLagAge
}

func isBalancedByLag(app *fsm.Application) bool { return !app.IgnoresLag && !app.LeastRequests }

// Lags reports whether any application of the worker has the obstacle eligibility.Lagging.
func (t *Table) Lags(n *Node) bool {
	w, ok := t.nodes.get(n.Route)
	return ok && slices.ContainsFunc(w.entries, func(x entry) bool { return x.context.lags() })
}

// avoidsLag reports whether response times can take a new session away from the selected worker. While a
// deployment is judged they cannot, because that would hide a slow version from its judge.
func (d *Decision) avoidsLag(e *selection, selected *candidate) bool {
	if !isBalancedByLag(selected.context.Application()) || e.table.InTransition() {
		return false
	}
	if e.table.trials.byPath == nil {
		return true
	}
	if e.rollout != nil && e.rollout.IsAnalyzed() {
		return false
	}
	return e.rollOf(d.Path, selected.node) == nil && e.table.trials.rollOfWorker(selected.node) == nil
}

// skipLagging replaces a selected worker that is stalled or lags with a peer that keeps up. The worker uses
// up its turn either way. A suspected outlier keeps it, because its experiment needs the requests.
func (d *Decision) skipLagging(e *selection, selected *candidate, f *Request, tr *trace) *candidate {
	if f.Now == 0 || len(f.tried) > 0 || !d.avoidsLag(e, selected) {
		return selected
	}
	d.isTimed = d.newSession && !d.Exempt
	times := &selected.context.times
	draw := mix(uint64(e.cursorUpdate.next), selected.node.routeHash)
	if times.takeLimitsUpdate(f.Now) {
		e.updateLimits(selected, draw)
	}
	if !times.passesTurn(f.Now, draw) || selected.isSuspectedOutlier() {
		return selected
	}
	peer := e.drawSubstitute(selected, f.Now, draw)
	if peer == nil {
		return selected
	}
	if tr != nil {
		tr.add("choose", "skipping %s, which responds more slowly than the other workers", selected.node.Route)
	}
	return peer
}

// substitutesFor appends the workers that could take turns of c, from a sample of its peers. A canary or a
// cold worker must not exceed its share, and a worker that fails fast must gain nothing.
func (e *selection) substitutesFor(list []*candidate, c *candidate, draw uint64) []*candidate {
	pass := e.passOf(c)
	if pass == passCount {
		return list // the worker became unavailable during the selection
	}
	now := e.table.roundRobin.rampTime()
	limit := c.shareLimit(now)
	compared := 0
	for peer := range e.peers(pass, mix(draw, 1)) {
		mayFail := peer.mayFailFast() || peer.context.times.failsMoreThan(&c.context.times)
		if peer.node != c.node && peer.shareLimit(now) >= limit && !mayFail {
			list = append(list, peer)
		}
		compared++
		if compared == maxCompared {
			break
		}
	}
	return list
}

// updateLimits derives the limits of c from the times of its median substitute. Of two in the middle, the
// slower one counts, so that no more than half of the workers lag.
func (e *selection) updateLimits(c *candidate, draw uint64) {
	means := make([]int64, 0, maxCompared)
	p90s := make([]int64, 0, maxCompared)
	var weight uint64
	for _, peer := range e.substitutesFor(make([]*candidate, 0, maxCompared), c, draw) {
		if r := &peer.context.times; r.samples.Load() >= minSamples {
			means = append(means, r.mean.Load())
			p90s = append(p90s, r.p90.Load())
			weight += peer.node.rank.step()
		}
	}
	times := &c.context.times
	if len(means) == 0 || !canTakeOver(weight, c) {
		times.lateAfter.Store(0)
		times.stalledAfter.Store(0)
		times.strikes.Store(0)
		return
	}
	slices.Sort(means)
	slices.Sort(p90s)
	mean := means[len(means)/2]
	p90 := p90s[len(p90s)/2]
	lateAfter := p90 + max(p90, minLateness)
	times.lateAfter.Store(lateAfter)
	// A few long requests raise the mean but not the percentile, and each would look like a stall. That costs a
	// worker with few turns the most.
	stalledAfter := max(p90, mean+mean/2, minStall)
	hasFewTurns := 2*uint64(len(means))*c.node.rank.step() < weight
	if mean <= p90 && !hasFewTurns {
		stalledAfter = max(3*p90/4, mean+mean/8, minStall)
	}
	times.stalledAfter.Store(stalledAfter)
	if times.p90.Load() <= lateAfter {
		times.strikes.Store(0) // the peers have become slow too
	}
}

// drawSubstitute selects by weight among the substitutes for c that keep up. It returns nil if they cannot
// take over.
func (e *selection) drawSubstitute(c *candidate, now int64, draw uint64) (drawn *candidate) {
	var total uint64
	for _, peer := range e.substitutesFor(make([]*candidate, 0, maxCompared), c, draw) {
		if r := &peer.context.times; r.halvings() > 0 || r.isStalled(now) {
			continue
		}
		weight := peer.node.rank.step()
		total += weight
		if weight > 0 && mix(draw, peer.node.routeHash)%total < weight {
			drawn = peer
		}
	}
	if !canTakeOver(total, c) {
		return nil
	}
	return drawn
}

// canTakeOver reports whether workers with a total weight can take the turns of c without being flooded.
func canTakeOver(weight uint64, c *candidate) bool { return 2*weight >= c.node.rank.step() }
