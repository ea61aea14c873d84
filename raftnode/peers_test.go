package raftnode

import (
	"testing"
	"time"
)

func TestReachable(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for _, test := range []struct {
		name string
		c    contact
		want bool
	}{
		{"never asked", contact{}, false},
		{"answered", contact{answered: ago(time.Hour)}, true},
		{"missed once", contact{answered: ago(time.Second), tried: now, err: "x"}, true},
		{"missed for long", contact{answered: ago(unreachableAfter), tried: now, err: "x"}, false},
		{"never answered", contact{tried: now, err: "x"}, false},
		{"said it goes, and is gone", contact{answered: ago(time.Millisecond), tried: now, err: "x", report: Report{Stopping: true}}, false},
	} {
		if got := test.c.reachable(now); got != test.want {
			t.Errorf("%s: %v", test.name, got)
		}
	}
}

// A report that was long under way says nothing about now, and does not replace a newer one.
func TestHeard(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	answer := Report{ID: "2", Clock: 5000}
	for _, test := range []struct {
		name  string
		rep   Report
		clock int64     // of the report that is kept
		made  time.Time // at the earliest
	}{
		{"older than the answer", Report{ID: "2", Clock: 4600}, 5000, ago(100 * time.Millisecond)},
		{"newer than the answer", Report{ID: "2", Clock: 5001}, 5001, ago(100 * time.Millisecond)},
		{"of another process", Report{ID: "2", StartedAt: now}, 0, ago(askTime)},
	} {
		var rs roster
		rs.heard(answer, ago(100*time.Millisecond), ago(50*time.Millisecond))
		rs.heard(test.rep, ago(askTime), now)
		if c, _ := rs.copy("2"); c.report.Clock != test.clock || !c.made.Equal(test.made) {
			t.Errorf("%s: kept the report of %d, made %s ago", test.name, c.report.Clock, now.Sub(c.made))
		}
	}
}
