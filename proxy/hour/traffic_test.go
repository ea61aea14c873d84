package hour

import (
	"encoding/json"
	"math"
	"strconv"
	"testing"
	"time"
	"unsafe"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// clock holds the arguments for Tick: the wall-clock time and the uptime.
type clock struct {
	now time.Time
	up  time.Duration
}

func newClock() *clock { return &clock{now: time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)} }

// advance moves the clock forward by d, and calls Tick once a second as a replica does.
func (c *clock) advance(t *Traffic, d time.Duration) {
	for end := c.up + d; c.up < end; {
		c.up += time.Second
		c.now = c.now.Add(time.Second)
		t.Tick(c.now, c.up)
	}
}

func (c *clock) rates(traffic ...*Traffic) []Rate {
	var reports []*Report
	for _, t := range traffic {
		r := t.Report(c.now, c.up)
		reports = append(reports, &r)
	}
	return Rates(reports...)
}

// Every duration falls into a bucket whose upper bound is at most 25% above its lower bound.
func TestBucketsAreNarrow(t *testing.T) {
	for took := 8 * time.Microsecond; took < 2*time.Minute; took += took/50 + 1 {
		i := bucketOf(took)
		from, to := lowerBound(i), lowerBound(i+1)
		if s := took.Seconds(); (s < from && i > 0) || s >= to || to > from*1.2500001 {
			t.Fatalf("%s is in bucket %d, from %g to %g", took, i, from, to)
		}
	}
	for took, want := range map[time.Duration]int{-time.Second: 0, 0: 0, time.Hour: buckets - 1, math.MaxInt64: buckets - 1} {
		if got := bucketOf(took); got != want {
			t.Errorf("%s is in bucket %d, want %d", took, got, want)
		}
	}
}

// Rates are summed, and quantiles cover all requests instead of averaging the replicas.
func TestRatesMergeReplicas(t *testing.T) {
	c := newClock()
	fast, slow := New(1, c.now), New(4, c.now)
	for range 300 {
		fast.Add(0, outcome.OfStatus(200), time.Millisecond, false)
	}
	for shard := range 15 {
		slow.Add(shard, outcome.OfStatus(503), time.Second, false)
	}
	slow.Add(0, outcome.OfStatus(101), time.Hour, true) // a WebSocket counts as a request, but not towards latency
	c.advance(fast, Every)
	all := c.rates(fast, slow)
	got := all[Steps-1]
	if got.Requests != 21.067 || got.Errors != 1 || got.P50 < 0.0009 || got.P50 > 0.0011 || got.P99 < 0.9 || got.P99 > 1.1 {
		t.Errorf("%+v", got)
	}
	if all[0] != (Rate{Partial: true}) || all[Steps-2] != (Rate{Partial: true}) || len(all) != Steps {
		t.Errorf("%d steps, before the start %+v, %+v", len(all), all[0], all[Steps-2])
	}
	if none := Rates(); len(none) != Steps || none[0] != (Rate{}) {
		t.Errorf("no replica: %d steps, %+v", len(none), none[0])
	}
}

// However the wall clock jumps, steps keep advancing and each request is counted exactly once.
func TestClockChanges(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	requests := 0
	for i, jump := range []time.Duration{0, -time.Hour, 7 * time.Second, -3 * time.Second, 24 * time.Hour, -8 * time.Second, 14 * time.Second, -time.Minute} {
		c.now = c.now.Add(jump)
		for range 90 {
			traffic.Add(0, outcome.OfStatus(200), time.Millisecond, false)
			requests++
			c.advance(traffic, time.Second)
		}
		if steps := len(traffic.Report(c.now, c.up).Steps); math.Abs(float64(steps-6*(i+1))) > float64(i+1) {
			t.Errorf("after %s: %d steps in %s", jump, steps, c.up)
		}
	}
	c.advance(traffic, 2*Every)
	sum := 0.0
	for _, r := range c.rates(traffic) {
		sum += r.Requests * Every.Seconds()
	}
	if math.Abs(sum-float64(requests)) > 0.5 {
		t.Errorf("%g of %d requests are in the steps", sum, requests)
	}
}

// A suspended process gets empty steps, and steps older than an hour are dropped.
func TestStoppedProcess(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	traffic.Add(0, outcome.OfStatus(200), time.Millisecond, false)
	c.advance(traffic, Every)
	c.up += 10 * time.Minute
	c.now = c.now.Add(10 * time.Minute)
	if all := c.rates(traffic); all[Steps-1-40].Requests != 0.067 || all[Steps-1-40].Partial || !all[Steps-1-20].Partial {
		t.Errorf("the request is not where it was 10 minutes ago: %v", all)
	}
	c.advance(traffic, time.Hour)
	for i, r := range c.rates(traffic) {
		if r != (Rate{}) {
			t.Errorf("after an hour step %d has %+v", i, r)
		}
	}
}

// Replicas exchange reports as JSON.
func TestReportSurvivesJSON(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	traffic.Add(0, outcome.OfStatus(500), time.Millisecond, false)
	traffic.Worker("app-1").Answered(5, "one")
	c.advance(traffic, Every)
	text, err := json.Marshal(traffic.Report(c.now, c.up))
	if err != nil {
		t.Fatal(err)
	}
	var told Report
	if err := json.Unmarshal(text, &told); err != nil {
		t.Fatal(err)
	}
	app := told.Workers["app-1"]
	if r := Rates(&told)[Steps-1]; r.Errors != 0.067 || r.P50 == 0 || app.Errors != 1 || app.Sessions.Count() != 1 {
		t.Errorf("%+v, %+v", r, app)
	}
}

// Traffic and Worker stay within their documented memory sizes.
func TestSizesAreBounded(t *testing.T) {
	if size := unsafe.Sizeof(Traffic{}); size > 100<<10 {
		t.Errorf("Traffic has %d bytes", size)
	}
	if size := unsafe.Sizeof(Worker{}); size > 3500 {
		t.Errorf("Worker has %d bytes", size)
	}
	c := newClock()
	traffic := New(1, c.now)
	for i := range 1000 {
		route := strconv.Itoa(i)
		traffic.Worker(route).Answered(2, "")
		traffic.Leave(route)
	}
	if c.advance(traffic, 80*time.Minute); len(traffic.workers) != 0 {
		t.Errorf("%d workers that have left are kept for more than an hour", len(traffic.workers))
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	traffic := New(4, time.Now())
	w := traffic.Worker("app-1")
	if n := testing.AllocsPerRun(1000, func() {
		traffic.Add(3, outcome.OfStatus(200), time.Millisecond, false)
		w.Answered(2, "0123456789ABCDEF0123456789ABCDEF")
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkCount(b *testing.B) {
	traffic := New(4, time.Now())
	for b.Loop() {
		traffic.Add(1, outcome.OfStatus(200), 800*time.Microsecond, false)
	}
}

func BenchmarkAnswered(b *testing.B) {
	w := new(Worker)
	for b.Loop() {
		w.Answered(2, "0123456789ABCDEF0123456789ABCDEF")
	}
}
