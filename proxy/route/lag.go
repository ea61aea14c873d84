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
//     probation.go gives it a chance to recover.
//
// Nothing rewards speed, so the load factors decide among the workers that keep up. A broken worker is often the
// fastest, so peers set the limits only if they are not much faster than this worker used to be. Otherwise its own
// past does. A worker without a past is compared with the majority. If that leaves no limits, round-robin decides.

const (
	// A response is late after twice the peers' 90th percentile, and at least minLateness after it.
	minLateness = int64(50 * time.Millisecond)
	minStall    = int64(20 * time.Millisecond)

	// A worker that responds within minWorkTime may be doing no work. Smaller differences than timingNoise mean nothing.
	minWorkTime = int64(10 * time.Millisecond)
	timingNoise = int64(5 * time.Millisecond)
	// unknownTime makes every peer suspiciously fast.
	unknownTime = int64(24 * time.Hour)

	// The approximate numbers of updates in a worker's lasting mean. They take at least 15 seconds and an hour.
	lastingRiseWindow = 64
	lastingFallWindow = 16384

	// Beyond freeStrikes, each strikesPerHalving halve the worker's share, down to a 128th.
	freeStrikes       = 8
	strikesPerHalving = 2
	maxHalvings       = 7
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

func (r *responseTimes) hasLostMostTurns() bool { return r.halvings() > 1 }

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
	if r.probation.hasTurns() {
		return false
	}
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
	if !r.hasLostMostTurns() || r.probation.hasTurns() {
		return false
	}
	if contextStatus(c.status.Load()) != enabled || !isBalancedByLag(c.Application()) {
		return false
	}
	return time.Now().UnixNano()-r.lastSent.Load() < maxLagAge
}

func isBalancedByLag(app *fsm.Application) bool {
	return !app.IgnoresLag && !app.LeastRequests && !app.HashesClient
}

// Lags reports whether any application of the worker has the obstacle eligibility.Lagging.
func (t *Table) Lags(n *Node) bool {
	w, ok := t.nodes.get(n.Route)
	return ok && slices.ContainsFunc(w.entries, func(x entry) bool { return x.context.lags() })
}

// skipLagging replaces a selected worker that is stalled or lags with a peer that keeps up. The worker uses
// up its turn either way. A suspected outlier keeps it, because its experiment needs the requests.
func (d *Decision) skipLagging(e *selection, selected *candidate, f *Request, tr *trace) *candidate {
	if f.Now == 0 || len(f.tried) > 0 || !isBalancedByLag(selected.context.Application()) || d.isJudged(e, selected) {
		return selected
	}
	d.isTimed = d.newSession && !d.Exempt
	times := &selected.context.times
	draw := e.drawFor(selected)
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

// substitutesFor appends the workers that could take turns of c, from a sample of its peers.
func (e *selection) substitutesFor(list []*candidate, c *candidate, draw uint64) []*candidate {
	rampTime := e.table.roundRobin.rampTime()
	return slices.DeleteFunc(e.samplePeers(list, c, draw), func(peer *candidate) bool {
		return !peer.maySubstituteFor(c, rampTime)
	})
}

// isSuspiciouslyFast reports whether a peer's mean is less than half of what this worker is expected to take.
func (r *responseTimes) isSuspiciouslyFast(mean int64) bool {
	return isMuchShorter(mean, r.expected.Load())
}

func isMuchShorter(a, b int64) bool { return 2*a+timingNoise < b }

// pastBeside returns the 90th percentile from the worker's past that replaces that of peers with the given mean, or 0.
// Workers that respond at once can have broken together, so the first to recover is judged by its lasting mean.
func (r *responseTimes) pastBeside(mean int64) int64 {
	switch {
	case mean < minWorkTime && isMuchShorter(mean, r.lasting.Load()):
		return 2 * r.lasting.Load() // which few responses exceed
	case r.isSuspiciouslyFast(mean):
		return r.usualP90.Load()
	}
	return 0
}

// recordPast makes the present times the worker's past. The lasting mean follows them slowly, so that a shared pause
// hardly raises it, and a shared outage hardly lowers it.
func (r *responseTimes) recordPast() {
	mean := r.mean.Load()
	r.usual.Store(mean)
	r.usualP90.Store(r.p90.Load())
	lasting, window := r.lasting.Load(), int64(lastingFallWindow)
	if mean > lasting {
		window = lastingRiseWindow
	}
	r.lasting.Store(lasting + (mean-lasting)/window)
}

// mayYieldTo reports whether the times of a peer allow it to take this worker's turns.
func (r *responseTimes) mayYieldTo(peer *responseTimes) bool {
	mean := peer.mean.Load()
	if !r.isSuspiciouslyFast(mean) {
		return true
	}
	usual := r.usual.Load()
	// A busy host can make a worker that does little work seem several times as slow as its peer.
	doesNoWork := mean < minWorkTime && usual >= minLateness
	return usual > 0 && !doesNoWork
}

// updateExpected decides how long a sound worker takes, given the sorted means of at least one of its peers.
func (r *responseTimes) updateExpected(means []int64, peers int) {
	// More than half of all workers are this fast, even if this worker is the slowest.
	majority := unknownTime
	if i := (peers + 1) / 2; i < len(means) {
		majority = means[i]
	}
	// The past begins once the worker is known not to be slower than most. It then rises only together with the
	// median peer, so that a gradual decline does not become the norm.
	yardstick := means[len(means)/2]
	if r.usual.Load() == 0 && len(means) == peers {
		yardstick = majority
	}
	mean := r.mean.Load()
	isSettled := r.samples.Load() >= minSamples && r.strikes.Load() == 0
	if isSettled && mean <= max(r.usual.Load(), yardstick+yardstick/4) {
		r.recordPast()
	}

	switch usual := r.usual.Load(); {
	case usual > 0:
		r.expected.Store(usual)
	case majority >= minWorkTime:
		r.expected.Store(majority)
	default:
		r.expected.Store(unknownTime) // the majority may have been broken from its start
	}
}

// updateLimits derives the limits of c from the times of its median substitute. Of two in the middle, the
// slower one counts, so that no more than half of the workers lag.
func (e *selection) updateLimits(c *candidate, draw uint64) {
	times := &c.context.times
	peers := e.substitutesFor(make([]*candidate, 0, maxCompared), c, draw)
	peerCount := len(peers)
	peers = slices.DeleteFunc(peers, func(peer *candidate) bool { return peer.context.times.samples.Load() < minSamples })
	means := make([]int64, 0, maxCompared)
	for _, peer := range peers {
		means = append(means, peer.context.times.mean.Load())
	}
	if len(means) > 0 {
		slices.Sort(means)
		times.updateExpected(means, peerCount)
	}

	means = means[:0]
	p90s := make([]int64, 0, maxCompared)
	var weight uint64
	for _, peer := range peers {
		if r := &peer.context.times; times.mayYieldTo(r) {
			means = append(means, r.mean.Load())
			p90s = append(p90s, r.p90.Load())
			weight += peer.node.rank.step()
		}
	}
	if len(means) == 0 || !canTakeOver(weight, c.node.rank.step()) {
		times.lateAfter.Store(0)
		times.stalledAfter.Store(0)
		times.strikes.Store(0)
		return
	}
	slices.Sort(means)
	slices.Sort(p90s)
	mean := means[len(means)/2]
	p90 := p90s[len(p90s)/2]
	// A few long requests raise the mean but not the percentile, and each would look like a stall. That costs a
	// worker with few turns the most.
	stalledAfter := max(p90, mean+mean/2, minStall)
	hasFewTurns := 2*uint64(len(means))*c.node.rank.step() < weight
	if mean <= p90 && !hasFewTurns {
		stalledAfter = max(3*p90/4, mean+mean/8, minStall)
	}
	lateAfter := lateLimit(p90)
	if past := times.pastBeside(mean); past > 0 {
		lateAfter = lateLimit(past)
		stalledAfter = lateAfter // such peers would never stall in return
	}
	times.lateAfter.Store(lateAfter)
	times.stalledAfter.Store(stalledAfter)
	if times.p90.Load() <= lateAfter {
		times.strikes.Store(0) // the peers have become slow too
	}
}

func lateLimit(p90 int64) int64 { return p90 + max(p90, minLateness) }

// drawSubstitute selects by weight among the substitutes for c that keep up. It returns nil if they cannot
// take over.
func (e *selection) drawSubstitute(c *candidate, now int64, draw uint64) *candidate {
	prompt := lottery{draw: draw}
	for _, peer := range e.substitutesFor(make([]*candidate, 0, maxCompared), c, draw) {
		r := &peer.context.times
		if r.halvings() == 0 && !r.isStalled(now) && c.context.times.mayYieldTo(r) {
			prompt.enter(peer)
		}
	}
	if !canTakeOver(prompt.weight, c.node.rank.step()) {
		return nil
	}
	return prompt.winner
}
