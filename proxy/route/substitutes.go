package route

// A substitute takes over the round-robin turn of a worker that lags (lag.go) or has just failed (avoidance.go).

// maxCompared limits the number of workers that a selection compares, so that its cost does not grow
// with the number of workers.
const maxCompared = 16

// samplePeers appends up to maxCompared other workers that are as eligible as c.
func (e *selection) samplePeers(list []*candidate, c *candidate, draw uint64) []*candidate {
	pass := e.passOf(c)
	if pass == passCount {
		return list // the worker became unavailable during the selection
	}
	for peer := range e.peers(pass, mix(draw, 1)) {
		if peer.node != c.node {
			list = append(list, peer)
		}
		if len(list) == maxCompared {
			break
		}
	}
	return list
}

// maySubstituteFor reports whether c may receive requests that were meant for another worker. A canary or a
// cold worker must not exceed its share, and a worker that fails fast must gain nothing.
func (c *candidate) maySubstituteFor(other *candidate, rampTime int64) bool {
	if c.shareLimit(rampTime) < other.shareLimit(rampTime) {
		return false
	}
	isOutlier := c.context.Health() != nil && !c.failsCheck() // an eligible worker's failing check is being ignored
	if isOutlier || c.context.failsOften() {
		return false
	}
	return !c.context.deliversLessThan(&other.context.outcomeWindow)
}

// A lottery selects one of several substitutes by weight.
type lottery struct {
	draw   uint64 // an evenly distributed number
	weight uint64 // of all participants
	winner *candidate
}

func (l *lottery) enter(c *candidate) {
	weight := c.node.rank.step()
	l.weight += weight
	if weight > 0 && mix(l.draw, c.node.routeHash)%l.weight < weight {
		l.winner = c
	}
}

// canTakeOver reports whether substitutes can take the turns of other workers without being flooded. The
// arguments are total weights or numbers of workers.
func canTakeOver(substitutes, others uint64) bool { return 2*substitutes >= others }

// drawFor returns an evenly distributed number for this turn of c.
func (e *selection) drawFor(c *candidate) uint64 {
	return mix(uint64(e.cursorUpdate.next), c.node.routeHash)
}

// isJudged reports whether a deployment judges the version of the selected worker. That worker needs no
// substitute, which would hide a slow or broken version from the judge.
func (d *Decision) isJudged(e *selection, selected *candidate) bool {
	if e.table.trials.byPath == nil {
		return false
	}
	if e.rollout != nil && e.rollout.IsAnalyzed() {
		return true
	}
	return e.rollOf(d.Path, selected.node) != nil || e.table.trials.rollOfWorker(selected.node) != nil
}
