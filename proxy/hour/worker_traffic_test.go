package hour

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// A worker's figures cover the last 60 to 75 minutes.
func TestWorkerHour(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	w := traffic.Worker("app-1")
	w.Answered(2, "one")
	w.Answered(5, "one")
	w.Add(outcome.NoResponse, 0, 0)
	told := func() Counted { return traffic.Report(c.now, c.up).Workers["app-1"] }
	for _, minutes := range []int{0, 59} {
		c.advance(traffic, time.Duration(minutes)*time.Minute)
		if x := told(); x.Requests != 3 || x.Errors != 2 || x.Sessions.Count() != 1 {
			t.Errorf("after %s: %+v", c.up, x)
		}
	}
	w.Answered(2, "two")
	c.advance(traffic, 17*time.Minute)
	if x := told(); x.Requests != 1 || x.Errors != 0 || x.Sessions.Count() != 1 {
		t.Errorf("after %s: %+v", c.up, x)
	}
	if w.Answers(2) != 2 || w.Answers(5) != 1 {
		t.Errorf("since the start: %d, %d", w.Answers(2), w.Answers(5))
	}
	if traffic.Worker("app-1") != w {
		t.Error("a worker that registers again begins anew")
	}
	traffic.Leave("app-1")
	if x := told(); x.Requests != 0 {
		t.Errorf("after it has left: %+v", x)
	}
	if traffic.Worker("app-1"); told().Requests != 1 {
		t.Errorf("after an update: %+v", told())
	}
	traffic.Leave("app-1")
	if c.advance(traffic, 80*time.Minute); traffic.Worker("app-1") == w {
		t.Error("it is remembered for longer than an hour")
	}
}

// Sessions that two replicas have both seen are counted once, and the estimate has the documented
// accuracy.
func TestSessionEstimateIsAccurate(t *testing.T) {
	if none := (Sessions{}); none.Count() != 0 {
		t.Errorf("nothing counts as %d", none.Count())
	}
	for _, n := range []int{1, 10, 100, 300, 500, 1000, 10_000, 100_000} {
		rounds := min(100, 1_000_000/n)
		square, far := 0.0, 0
		for round := range rounds {
			var one, two sketch
			for i := range n {
				id := strconv.Itoa(round) + "." + strconv.Itoa(i)
				if i <= n*2/3 {
					one.addSession(id)
				}
				if i >= n/3 {
					two.addSession(id)
				}
			}
			both := one.snapshot()
			both.merge(two.snapshot())
			off := float64(both.Count()-n) / float64(n)
			if square += off * off; math.Abs(off) > 0.18 {
				far++
			}
		}
		if usual := math.Sqrt(square / float64(rounds)); usual > 0.11 || far > rounds/10 {
			t.Errorf("%d sessions: usually %.0f %% off, %d of %d over 18 %%", n, 100*usual, far, rounds)
		}
	}
}

func TestWorkerCountsEachAttemptAtMostOnce(t *testing.T) {
	for _, x := range []struct {
		kind             outcome.Kind
		class, timed     int
		requests, errors uint64
	}{
		{outcome.Served, 2, 1, 1, 0},
		{outcome.Served, 1, 0, 1, 0},
		{outcome.Incomplete, 2, 1, 1, 1},
		{outcome.WorkerError, 5, 1, 1, 1},
		{outcome.NoResponse, 0, 0, 1, 1},
		{outcome.ClientLeft, 0, 0, 0, 0},
	} {
		c := newClock()
		traffic := New(1, c.now)
		w := traffic.Worker("w1")
		if x.class != 0 {
			w.Answered(x.class, "")
		}
		w.Add(x.kind, x.class, time.Second)
		r := traffic.Report(c.now, c.up)
		if got, times := r.Workers["w1"], r.Minute.Workers["w1"].Times; got.Requests != x.requests || got.Errors != x.errors || len(times) != x.timed {
			t.Errorf("%+v: %d requests, %d errors, latencies %v", x, got.Requests, got.Errors, times)
		}
	}
}

func TestServerErrorThatIsNoFailureDoesNotCountAsAnError(t *testing.T) {
	c := newClock()
	w := New(1, c.now).Worker("app-1")
	w.Answered(5, "")
	w.Add(outcome.Served, 5, time.Millisecond)
	if requests, errors := w.totals(); requests != 1 || errors != 0 {
		t.Errorf("%d requests, %d errors", requests, errors)
	}
}
