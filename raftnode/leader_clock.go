package raftnode

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/problem"
)

// A leaderClock supplies the timestamps of log entries. It starts from the leader's wall clock and
// then advances with the monotonic clock, so that setting one host's clock, or a briefly wrong
// clock, does not affect the log. It jumps only when most replicas' clocks have consistently
// disagreed with it for clockSettleTime.
//
// See docs/decisions/0023-leader-time.md.
type leaderClock struct {
	mu          sync.Mutex
	time        int64         // log time in Unix ms, as of the local clock reading below
	read        time.Time     // local clock reading, including its monotonic part
	offset      time.Duration // how far the replicas' clocks are ahead of log time; 0 if they agree
	offsetSince time.Time
}

// clockSettleTime is how long the clocks must disagree with log time before log time follows them.
// It is long enough for a clock that was wrong at boot to be corrected.
const clockSettleTime = time.Minute

// skipIdleTime advances log time over the period in which no entries were written. It is called
// once, at the start of a term. The argument lists each replica's clock offset from log time, the
// local clock first.
func (c *leaderClock) skipIdleTime(clocks []time.Duration) {
	c.time += max(0, medianOffset(clocks)).Milliseconds()
}

// timeAt converts a local clock reading to log time, in Unix ms.
func (c *leaderClock) timeAt(own time.Time) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.time + own.Sub(c.read).Milliseconds()
}

// syncToClocks adjusts log time to the replicas' clocks if an adjustment is due, and returns the
// size of the jump. The clocks argument lists each clock's offset from log time, the local clock
// first.
func (c *leaderClock) syncToClocks(own time.Time, clocks []time.Duration) time.Duration {
	now := c.timeAt(own)
	by := medianOffset(clocks)
	c.mu.Lock()
	defer c.mu.Unlock()
	if by.Abs() < maxClockSkew {
		c.offset, c.offsetSince = 0, time.Time{}
		by = max(0, by) // a clock that is briefly behind must not turn time back
	} else {
		if c.offsetSince.IsZero() || (by-c.offset).Abs() >= maxClockSkew { // a different offset restarts the wait
			c.offsetSince = own
		}
		c.offset = by
		if own.Sub(c.offsetSince) < clockSettleTime {
			return 0
		}
		c.offset, c.offsetSince = 0, time.Time{}
	}
	if by != 0 {
		c.time, c.read = now+by.Milliseconds(), own
	}
	return by
}

// problems returns the clock_skew problem if the clocks disagree with log time.
func (c *leaderClock) problems(replica string) []Problem {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offset == 0 {
		return nil
	}
	return []Problem{{Code: problem.ClockSkew, Replica: replica, Since: c.offsetSince, Detail: describeSkew(c.offset, "the Raft log's time")}}
}

// describeSkew formats a clock offset, for example "clock 2s ahead of lb1".
func describeSkew(by time.Duration, from string) string {
	way := "ahead of"
	if by < 0 {
		way = "behind"
	}
	return fmt.Sprintf("clock %s %s %s", by.Abs().Round(100*time.Millisecond), way, from)
}

// medianOffset returns the median of the clock offsets. Of two middle values, it takes the one
// closer to zero. If the local clock's offset (the first) is within maxClockSkew of the median, it
// returns that offset instead, because it is the most precise.
func medianOffset(clocks []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(clocks))
	middle, other := sorted[len(sorted)/2], sorted[(len(sorted)-1)/2]
	if other.Abs() < middle.Abs() {
		middle = other
	}
	if (clocks[0] - middle).Abs() < maxClockSkew {
		return clocks[0]
	}
	return middle
}

// followClocks adjusts log time to the replicas' clocks, and logs large jumps.
func (l *leadership) followClocks(now time.Time) {
	if by := l.clock.syncToClocks(now, l.clockOffsets(now)); by.Abs() >= maxClockSkew {
		l.r.log.Warn("time in the log changed", "by", by)
	}
}

// clockOffsets returns the offset of each reachable replica's clock from log time, the local clock
// first. For a peer it uses the smallest offset that is consistent with the peer's last report.
func (l *leadership) clockOffsets(now time.Time) []time.Duration {
	log := func(own time.Time) time.Time { return time.UnixMilli(l.clock.timeAt(own)) }
	list := []time.Duration{now.Round(0).Sub(log(now))}
	for _, m := range l.r.servers() {
		if c, _ := l.r.peers.snapshotOf(string(m.ID)); string(m.ID) != l.r.id && c.report.Clock != 0 && c.isReachable(now) {
			list = append(list, minClockSkew(c.report.Clock, log(c.notBefore), log(c.reported)))
		}
	}
	return list
}
