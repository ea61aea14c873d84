package sessioncount

import (
	"math"
	"strconv"
	"testing"
	"time"
)

// track adds the sessions from..to-1. Session i is seen at time i+1.
func track(from, to int) *Tracker {
	t := new(Tracker)
	for i := from; i < to; i++ {
		t.Add("session"+strconv.Itoa(i), time.Duration(i+1))
	}
	return t
}

func TestCountIsExactForSmallWindows(t *testing.T) {
	tracker := track(0, 50_000)
	for _, n := range []int{0, 1, 17, 400} {
		if s := tracker.Since(time.Duration(50_000 - n)); s.Count() != n || s.Level != 0 {
			t.Errorf("got %d at level %d, want exactly %d", s.Count(), s.Level, n)
		}
	}
}

func TestCountIsEstimatedInBoundedSpace(t *testing.T) {
	for _, n := range []int{1000, 10_000, 100_000} {
		s := track(0, n).Since(-time.Hour)
		if math.Abs(float64(s.Count()-n)) > 0.18*float64(n) || s.Level == 0 || len(s.Hashes) > 3*perLevel {
			t.Errorf("%d sessions: got %d from %d hashes at level %d", n, s.Count(), len(s.Hashes), s.Level)
		}
		if small := s.Limit(100); len(small.Hashes) > 100 || math.Abs(float64(small.Count()-n)) > 0.4*float64(n) {
			t.Errorf("%d sessions: got %d from %d hashes", n, small.Count(), len(small.Hashes))
		}
	}
}

func TestUnionCountsSharedSessionsOnce(t *testing.T) {
	if got := track(0, 200).Since(0).Union(track(100, 300).Since(0)).Count(); got != 300 {
		t.Errorf("got %d, want 300", got)
	}
	large := track(0, 20_000).Since(0)
	if got := track(0, 300).Since(0).Union(large).Count(); got != large.Count() {
		t.Errorf("a subset changed the count from %d to %d", large.Count(), got)
	}
}

func TestSeeingASessionAgainKeepsIt(t *testing.T) {
	tracker := track(0, 10)
	if n := testing.AllocsPerRun(10, func() { tracker.Add("session0", 100) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	if all, recent := tracker.Since(0).Count(), tracker.Since(50).Count(); all != 10 || recent != 1 {
		t.Errorf("got %d sessions and %d recent ones, want 10 and 1", all, recent)
	}
}
