package raftnode

import (
	"testing"
	"time"
)

// Log time advances monotonically, and jumps only after most clocks have disagreed with it for a
// minute.
func TestLeaderClock(t *testing.T) {
	const second, hour = time.Second, time.Hour
	type step struct {
		at     time.Duration // time since the election
		clocks []time.Duration
		want   time.Duration // expected jump in log time
	}
	for _, test := range []struct {
		name  string
		steps []step
	}{
		{"ahead for a moment, twice", []step{
			{second, []time.Duration{2 * hour}, 0}, {40 * second, []time.Duration{0}, 0}, {90 * second, []time.Duration{2 * hour}, 0}}},
		{"ahead for good", []step{
			{second, []time.Duration{2 * hour}, 0}, {62 * second, []time.Duration{2 * hour}, 2 * hour}, {63 * second, []time.Duration{0}, 0}}},
		{"set right after a wrong start", []step{
			{second, []time.Duration{-720 * hour}, 0}, {62 * second, []time.Duration{-720 * hour}, -720 * hour}}},
		{"wrong, unlike two others", []step{
			{second, []time.Duration{2 * hour, 0, 0}, 0}, {62 * second, []time.Duration{2 * hour, 0, 0}, 0}}},
		{"right, unlike one other", []step{
			{second, []time.Duration{0, 2 * hour}, 0}, {62 * second, []time.Duration{0, 2 * hour}, 0}}},
		{"wrong like the log, unlike two others", []step{
			{second, []time.Duration{0, -hour, -hour}, 0}, {62 * second, []time.Duration{0, -hour, -hour}, -hour}}},
		{"ahead, then behind for a moment", []step{
			{second, []time.Duration{2 * hour}, 0}, {62 * second, []time.Duration{-hour}, 0}, {63 * second, []time.Duration{0}, 0}}},
		{"a little ahead, a little behind", []step{
			{second, []time.Duration{second / 4, 0, 0}, second / 4}, {62 * second, []time.Duration{-second / 4, 0, 0}, 0}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			elected := time.UnixMilli(1_000_000_000)
			c := leaderClock{time: elected.UnixMilli(), read: elected}
			jumped := time.Duration(0)
			for _, s := range test.steps {
				own := elected.Add(s.at)
				if by := c.syncToClocks(own, s.clocks); by != s.want {
					t.Errorf("after %s: it jumps by %s, not %s", s.at, by, s.want)
				}
				jumped += s.want
				if got, want := c.timeAt(own.Add(second)), own.Add(second+jumped).UnixMilli(); got != want {
					t.Errorf("after %s: %d, not %d", s.at+second, got, want)
				}
			}
		})
	}
}

// A new leader does not know how long the log has been idle. It starts from the median of the
// replicas' clocks, but never earlier than the last timestamp in the state.
func TestLeaderClockBegins(t *testing.T) {
	const day = 24 * time.Hour
	for _, test := range []struct {
		clocks []time.Duration
		want   time.Duration
	}{
		{[]time.Duration{3 * day}, 3 * day},
		{[]time.Duration{-day}, 0},
		{[]time.Duration{30 * day, time.Minute}, time.Minute},
		{[]time.Duration{30 * day, time.Minute, time.Minute}, time.Minute},
		{[]time.Duration{3*day + 20*time.Millisecond, 3 * day, 3 * day}, 3*day + 20*time.Millisecond},
	} {
		c := leaderClock{time: 1000, read: time.UnixMilli(5000)}
		c.skipIdleTime(test.clocks)
		if got := time.Duration(c.timeAt(c.read)-1000) * time.Millisecond; got != test.want {
			t.Errorf("clocks %s ahead: the log goes on %s later, not %s", test.clocks, got, test.want)
		}
	}
}
