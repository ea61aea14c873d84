package raftnode

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
)

// leaderClock gives the time of the log's entries. It begins with the clock of this replica and then runs by
// itself: somebody who sets that clock, or a wrong one for a moment, does not change the dates of the log. It
// follows the clocks of the replicas when most of them have said something else for believedAfter.
//
// See docs/decisions/0023-leader-time.md.
type leaderClock struct {
	mu       sync.Mutex
	time     int64         // of the log when read was read, Unix ms
	read     time.Time     // from this replica's clock, with its monotonic part
	off      time.Duration // by how much the clocks are ahead, if they do not agree with the log
	offSince time.Time
}

// believedAfter is long enough to set a clock right that was wrong at the machine's start.
const believedAfter = time.Minute

// begin is called once, with what compare gets. If the clocks are ahead of the state, the log has rested meanwhile.
func (c *leaderClock) begin(clocks []time.Duration) {
	c.time += max(0, agreed(clocks)).Milliseconds()
}

// at returns the log's time for a reading of this replica's clock, in Unix ms.
func (c *leaderClock) at(own time.Time) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.time + own.Sub(c.read).Milliseconds()
}

// compare follows the clocks if it is time to. It returns by how much the log's time has jumped. clocks says by how
// much each clock is ahead of it, this replica's first. Time can go back only in a log whose version knows that.
func (c *leaderClock) compare(own time.Time, clocks []time.Duration, back bool) time.Duration {
	now := c.at(own)
	by := agreed(clocks)
	c.mu.Lock()
	defer c.mu.Unlock()
	if by.Abs() < skewed {
		c.off, c.offSince = 0, time.Time{}
		by = max(0, by) // so a clock that is behind for a moment does not turn time back
	} else {
		if c.offSince.IsZero() || (by-c.off).Abs() >= skewed { // another difference begins anew
			c.offSince = own
		}
		c.off = by
		if own.Sub(c.offSince) < believedAfter || by < 0 && !back {
			return 0
		}
		c.off, c.offSince = 0, time.Time{}
	}
	if by != 0 {
		c.time, c.read = now+by.Milliseconds(), own
	}
	return by
}

// problems says that the clocks do not agree with the log, if so.
func (c *leaderClock) problems(replica string) []Problem {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.off == 0 {
		return nil
	}
	return []Problem{{Code: problem.ClockSkew, Replica: replica, Since: c.offSince, Detail: clockDiffers(c.off, "the Raft log's time")}}
}

// clockDiffers is for people: "clock 2s ahead of lb1".
func clockDiffers(by time.Duration, from string) string {
	way := "ahead of"
	if by < 0 {
		way = "behind"
	}
	return fmt.Sprintf("clock %s %s %s", by.Abs().Round(100*time.Millisecond), way, from)
}

// agreed returns by how much the middle one of some clocks is ahead. Of two it takes the nearer one. The first
// clock counts if it is not far from that, because it is known best.
func agreed(clocks []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(clocks))
	middle, other := sorted[len(sorted)/2], sorted[(len(sorted)-1)/2]
	if other.Abs() < middle.Abs() {
		middle = other
	}
	if (clocks[0] - middle).Abs() < skewed {
		return clocks[0]
	}
	return middle
}

// followClocks compares the log's time with the clocks of the replicas.
func (l *leadership) followClocks(now time.Time) {
	if by := l.clock.compare(now, l.clocks(now), l.state().Schema() >= 2); by.Abs() >= skewed {
		l.r.log.Warn("time in the log changed", "by", by)
	}
}

// clocks says by how much the clock of each replica is ahead of the log's time, at least, this replica's first.
func (l *leadership) clocks(now time.Time) []time.Duration {
	log := func(own time.Time) time.Time { return time.UnixMilli(l.clock.at(own)) }
	list := []time.Duration{now.Round(0).Sub(log(now))}
	for _, m := range l.r.servers() {
		if c, _ := l.r.roster.copy(string(m.ID)); string(m.ID) != l.r.id && c.report.Clock != 0 && c.reachable(now) {
			list = append(list, skew(c.report.Clock, log(c.made), log(c.reported)))
		}
	}
	return list
}
