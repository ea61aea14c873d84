package route

import (
	"sync"
	"sync/atomic"
	"time"
)

// A probation gives a worker that lags its full share again, because only requests can fill an empty cache.
//
// It begins with a short round. If the worker answers any request as fast as its peers would, a longer round
// follows, and further rounds for as long as the share of such responses grows. A worker that stays slow
// therefore gets one or two rounds, and its later probations become ever rarer.
//
// The first round can be too short for a single hit in a cache, so any later response counts too. Of the other
// rounds only the second half counts, because an overloaded worker is fast until its queue has grown again.
type probation struct {
	turns   atomic.Int32 // the requests that are left in the round
	awaited atomic.Int32 // the responses that are left in the round

	mu        sync.Mutex // guards the fields below, and writes to awaited
	began     int64      // in Unix ns
	pause     int64      // from then until the next probation
	size      int32      // of the round
	fast      int32      // the fast responses that count
	isFirst   bool       // the first round is running, or has had no fast response
	lastShare float64    // of fast responses in the previous round
}

const (
	// A probation begins before the worker has lost much of its share, so that it is over soon.
	lateBeforeProbation = 4

	firstRound = 32
	// A worker that used to respond within minStall has probably served from a cache, so it gets a longer first round.
	firstRoundWithCache = 96
	roundGrowth         = 4
	minImprovement      = 0.05 // in the share of fast responses
	probationInterval   = int64(10 * time.Minute)
)

func (p *probation) hasTurns() bool { return p.turns.Load() > 0 }

func (p *probation) awaitsResponses() bool { return p.awaited.Load() > 0 }

func (p *probation) noteRequest() {
	if p.hasTurns() {
		p.turns.Add(-1)
	}
}

// begin starts a probation, unless the worker has recently had one.
func (p *probation) begin(now int64, size int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch elapsed := now - p.began; {
	case elapsed <= p.pause:
		return
	case elapsed <= p.pause+probationInterval: // the last one has not helped
		p.pause *= 2
	default:
		p.pause = probationInterval
	}
	p.began = now
	p.beginRound(size, 0)
	p.isFirst = true
}

// noteResponse records a response, and begins the next round if the worker has earned it and still needs it.
func (p *probation) noteResponse(isFast, needsRound bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isFirst := p.isFirst
	if !isFirst && !p.awaitsResponses() {
		return
	}
	counted := p.size / 2
	if isFirst {
		counted = p.size
	}
	left := max(p.awaited.Load()-1, 0)
	p.awaited.Store(left)
	if isFast && left < counted {
		p.fast++
	}
	share := float64(p.fast) / float64(counted)
	hasImproved := share > p.lastShare+minImprovement || (isFirst && p.fast > 0)
	switch {
	case left > 0 || !hasImproved:
	case needsRound:
		p.beginRound(roundGrowth*p.size, share)
	case isFirst: // the worker has only paused, so this probation has cost nothing
		p.isFirst = false
		p.began = 0
	}
}

func (p *probation) beginRound(size int32, lastShare float64) {
	p.size = size
	p.isFirst = false
	p.lastShare = lastShare
	p.fast = 0
	p.awaited.Store(size)
	p.turns.Store(size)
}
