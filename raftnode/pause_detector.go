package raftnode

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// A pauseDetector detects that the process was suspended, for example by SIGSTOP or in a frozen
// virtual machine, by noticing that a ticker fires late.
type pauseDetector struct {
	now func() time.Time

	mu   sync.Mutex
	tick time.Time // time of the last tick; zero until the detector is running
	woke time.Time // when the last pause of at least longPause was detected
	long int       // number of pauses of at least longPause
}

// longPause is long enough for the other replicas to elect a new leader, which makes this replica's
// view of the cluster stale.
const longPause = time.Second

// pauseCheckInterval is the time between two ticks.
const pauseCheckInterval = 50 * time.Millisecond

func newPauseDetector() *pauseDetector { return &pauseDetector{now: time.Now} }

// run ticks until ctx is done.
func (p *pauseDetector) run(ctx context.Context) {
	p.mu.Lock()
	p.tick = p.now()
	p.mu.Unlock()
	for range syncutil.Every(ctx, pauseCheckInterval) {
		p.mu.Lock()
		p.detectLocked()
		p.tick = p.now()
		p.mu.Unlock()
	}
}

// detectLocked records a pause even if the delayed tick has not been delivered yet. It checks both
// the monotonic clock and the wall clock, because the monotonic clock can stop while the host is
// suspended. p.mu must be held.
func (p *pauseDetector) detectLocked() {
	if p.tick.IsZero() {
		return
	}
	now := p.now()
	gap := max(now.Sub(p.tick), now.Round(0).Sub(p.tick.Round(0)))
	if gap >= longPause {
		p.woke = now
		p.long++
		p.tick = now
	}
}

// awakeFor returns the time since the last long pause, or the maximum duration if there has been
// none.
func (p *pauseDetector) awakeFor() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.detectLocked()
	if p.woke.IsZero() {
		return math.MaxInt64
	}
	return p.now().Sub(p.woke)
}

// Pauses returns how many times the process has been suspended for a second or more. After each
// such pause, the replica's view of the cluster is stale.
func (r *Replica) Pauses() int {
	r.pauses.mu.Lock()
	defer r.pauses.mu.Unlock()
	r.pauses.detectLocked()
	return r.pauses.long
}
