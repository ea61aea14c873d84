package route

import "time"

// New sessions avoid a worker that has just failed or fallen silent, before a health check or outlier detection
// can know of it. The requests that have reached the worker stay there, because they may have had their effect.
//
// A worker has just failed if the last two pages of new sessions have. Its turns go only to workers that have
// failed none of their last twenty, so a page that fails everywhere moves next to nobody. Existing sessions do
// not count, because they choose their worker.

const (
	failuresInARow = 2
	cleanPages     = 20

	// A new session tries the worker again after a pause, which doubles with each further failure. Two failures
	// by chance thus cost a sound worker little, and a broken worker soon has enough to be reported as an outlier.
	firstPause = int64(time.Second)
	maxPause   = int64(5 * time.Second)
)

// NoteSilence records that the worker has answered nothing for a while, although a request is waiting.
func (n *Node) NoteSilence(now time.Time) { n.silenceNoted.Store(now.UnixNano()) }

// NoteAnswer ends the effect of NoteSilence.
func (n *Node) NoteAnswer() {
	if n.silenceNoted.Load() != 0 {
		n.silenceNoted.Store(0)
	}
}

// HasFallenSilent reports whether NoteSilence is in effect at a time in Unix ns.
func (n *Node) HasFallenSilent(now int64) bool {
	noted := n.silenceNoted.Load()
	return noted != 0 && now-noted < maxPause
}

func (c *Context) failsNewSessions(now int64) bool {
	failures := c.failedPages.inARow()
	if failures < failuresInARow {
		return false
	}
	return now-c.pausedSince.Load() < min(firstPause<<(failures-failuresInARow), maxPause)
}

// TriesFailingWorker reports whether the request is a new session for a worker whose last pages have failed.
func (d *Decision) TriesFailingWorker() bool {
	return d.newSession && !d.Exempt && d.Context.failedPages.inARow() >= failuresInARow
}

// RestartPause keeps further new sessions away while a page tries a failing worker, which can take long to fail.
func (c *Context) RestartPause(now time.Time) { c.pausedSince.Store(now.UnixNano()) }

func (c *candidate) needsAvoiding(now int64) bool {
	return c.context.failsNewSessions(now) || c.node.HasFallenSilent(now)
}

// FailuresWhileAvoided returns how many pages in a row have failed, if new sessions have recently passed over the
// application because of them. Otherwise it returns 0.
func (c *Context) FailuresWhileAvoided() int {
	failures := c.failedPages.inARow()
	if failures < failuresInARow || time.Now().UnixNano()-c.lastAvoided.Load() >= maxPause {
		return 0
	}
	return failures
}

// skipFailing replaces a selected worker that has just failed or fallen silent. The worker uses up its turn either
// way. It keeps the request if a deployment judges it or outlier detection suspects it, because both must see
// its failures.
func (d *Decision) skipFailing(e *selection, selected *candidate, f *Request, tr *trace) *candidate {
	if f.Now == 0 || !selected.needsAvoiding(f.Now) || d.isJudged(e, selected) {
		return selected
	}
	hasFailed := selected.context.failsNewSessions(f.Now)
	if hasFailed && selected.isSuspectedOutlier() {
		return selected
	}
	peer := e.drawSoundPeer(selected, hasFailed, f.Now)
	switch {
	case peer == nil:
		return selected
	case tr != nil && hasFailed:
		tr.add("choose", "skipping %s, which has just failed two new sessions in a row", selected.node.Route)
	case tr != nil:
		tr.add("choose", "skipping %s, which has stopped responding", selected.node.Route)
	case hasFailed:
		selected.context.lastAvoided.Store(f.Now)
		selected.context.RequestCheck() // as the failure of this request would have done
	}
	return peer
}

// drawSoundPeer selects by weight among the substitutes for c that need no avoiding themselves. It returns nil if
// they are too few for the turns of all workers that do. That counts workers and not load factors, because a
// broken worker is idle, and so reports a higher load factor than a sound one.
func (e *selection) drawSoundPeer(c *candidate, mustBeClean bool, now int64) *candidate {
	sound := lottery{draw: e.drawFor(c)}
	var substitutes uint64
	avoided := uint64(1)
	rampTime := e.table.roundRobin.rampTime()
	for _, peer := range e.samplePeers(make([]*candidate, 0, maxCompared), c, sound.draw) {
		switch {
		case peer.needsAvoiding(now):
			avoided++
		case mustBeClean && peer.context.failedPages.among(cleanPages) > 0:
		case peer.maySubstituteFor(c, rampTime):
			substitutes++
			sound.enter(peer)
		}
	}
	if !canTakeOver(substitutes, avoided) {
		return nil
	}
	return sound.winner
}
