package raftnode

import (
	"context"
	"math"
	"sync"
	"time"
)

// pauses notices that this process was stopped for a while, by SIGSTOP or in a frozen
// virtual machine: a ticker comes late.
//
// Raft needs this. VerifyLeader counts answers that came before its question, so a leader
// that was stopped would be told that it still leads by answers from before the pause.
type pauses struct {
	every time.Duration // between two ticks
	late  time.Duration // a tick that is later than this counts as a pause
	now   func() time.Time

	mu    sync.Mutex
	tick  time.Time // the last one; zero before run
	pause time.Time // when the last pause was noticed
	woke  time.Time // when the last one of longPause or more was noticed
	long  int       // how many of those there were
}

// longPause is long enough for the others to elect a leader, and for what this replica knows
// of them to be out of date.
const longPause = time.Second

func newPauses(lease time.Duration) *pauses {
	return &pauses{every: 50 * time.Millisecond, late: lease / 2, now: time.Now}
}

// run ticks until ctx ends.
func (p *pauses) run(ctx context.Context) {
	p.mu.Lock()
	p.tick = p.now()
	p.mu.Unlock()
	t := time.NewTicker(p.every)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			p.mu.Lock()
			p.look()
			p.tick = p.now()
			p.mu.Unlock()
		}
	}
}

// look notes a pause, even if the late tick has not come yet. It compares the monotonic and
// the wall clock, because the monotonic one may stand still while a machine sleeps.
func (p *pauses) look() {
	if p.tick.IsZero() {
		return
	}
	now := p.now()
	gap := max(now.Sub(p.tick), now.Round(0).Sub(p.tick.Round(0)))
	if gap >= longPause {
		p.woke = now
		p.long++
	}
	if gap > p.every+p.late {
		p.pause = now
		p.tick = now
	}
}

// awake returns how long this process has run since its last long pause; without one, the
// longest possible duration.
func (p *pauses) awake() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.look()
	if p.woke.IsZero() {
		return math.MaxInt64
	}
	return p.now().Sub(p.woke)
}

// Pauses returns how often this process was stopped for a second or more. What it knows of its cluster was out
// of date when it went on.
func (r *Replica) Pauses() int {
	r.pauses.mu.Lock()
	defer r.pauses.mu.Unlock()
	r.pauses.look()
	return r.pauses.long
}

// since reports whether this process was stopped at some moment after t.
func (p *pauses) since(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.look()
	return p.pause.After(t)
}
