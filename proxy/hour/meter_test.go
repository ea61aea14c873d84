package hour

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// Recent figures include the current step, sum over replicas and expire after a minute.
func TestLastMinuteIsSummedAndExpires(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	shop, good, bad := traffic.Application("/shop"), traffic.Worker("good"), traffic.Worker("bad")
	for range 200 {
		for range 9 {
			shop.Add(outcome.OfStatus(200), time.Millisecond, good)
			good.Add(outcome.Served, 2, time.Millisecond)
		}
		shop.Add(outcome.OfStatus(500), time.Second, bad)
		bad.Add(outcome.NoResponse, 0, 0)
		c.advance(traffic, time.Second)
	}
	m := traffic.Report(c.now, c.up).Minute
	var sum RecentSum
	sum.Add(m.Applications["/shop"], m.Seconds)
	sum.Add(m.Applications["/shop"], m.Seconds)
	if r := sum.Rate(); r.Requests != 20 || r.Errors != 2 || r.P50 > 0.0012 || r.P99 < 0.9 || !slices.Equal(sum.Failing, []string{"bad"}) {
		t.Errorf("got %+v, failing %v", r, sum.Failing)
	}
	if m.Seconds != 50 || m.Workers["good"].Requests != 450 || m.Workers["bad"].Errors != 50 {
		t.Errorf("got %+v", m)
	}
	c.advance(traffic, time.Minute)
	shop.Add(outcome.OfStatus(503), 0, nil)
	m = traffic.Report(c.now, c.up).Minute
	if r := m.Applications["/shop"]; r.Requests != 1 || r.Errors != 1 || r.Failing != nil || len(m.Workers) != 0 {
		t.Errorf("a minute later: %+v", m)
	}
	if n := testing.AllocsPerRun(100, func() { shop.Add(outcome.OfStatus(500), time.Second, bad) }); n != 0 {
		t.Errorf("Count allocates %g times", n)
	}
}

func BenchmarkMeter(b *testing.B) {
	m := new(Meter)
	for b.Loop() {
		m.Add(outcome.OfStatus(200), 800*time.Microsecond, nil)
	}
}

func TestSeriesHasTheLastHourNewestFirst(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	shop := traffic.Application("/shop")
	for step := range Steps + 10 {
		for range step {
			shop.Add(outcome.OfStatus(500), time.Second, nil)
		}
		c.advance(traffic, Every)
	}
	s := traffic.Series("/shop", "")
	if len(s) != Steps || int(s[0].Errors) != Steps+9 || s[Steps-1].Requests != 10 || s[0].P50 < 0.75 || s[0].P99 > 1.25 {
		t.Errorf("got %d steps: %v", len(s), s)
	}
}

// A refusal says nothing about the application, and a lack of workers has a problem of its own.
func TestApplicationErrorsCountOnlyThoseOfWorkersAndExpire(t *testing.T) {
	start := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	traffic := New(1, start)
	meter := traffic.Site(appid.Parse("/shop"))
	meter.Add(outcome.OfStatus(200), time.Millisecond, nil)
	meter.Add(outcome.NoWorker, time.Millisecond, nil)
	meter.Add(outcome.Refused, time.Millisecond, nil)
	meter.Add(outcome.OfStatus(500), time.Millisecond, traffic.Worker("w1"))
	for up := time.Duration(0); up < time.Minute; up += Every {
		got := traffic.ApplicationErrors(start.Add(up), up)
		if len(got) != 1 || got[0].Requests != 3 || got[0].Errors != 1 || !slices.Equal(got[0].Workers, []string{"w1"}) {
			t.Errorf("after %s: %+v", up, got)
		}
	}
	traffic.Tick(start.Add(time.Minute), time.Minute)
	meter.Add(outcome.OfStatus(200), time.Millisecond, nil)
	if got := traffic.ApplicationErrors(start.Add(time.Minute), time.Minute); len(got) != 1 || got[0].Requests != 1 || got[0].Errors != 0 {
		t.Errorf("after a minute: %+v", got)
	}
}

func TestForgetRemovesThePathOnlyOnRequest(t *testing.T) {
	for _, withPath := range []bool{false, true} {
		c, id := newClock(), appid.ID{Host: "shop.example", Path: "/cart"}
		traffic := New(1, c.now)
		traffic.Site(id).Add(outcome.WorkerError, -1, nil)
		traffic.Application("/cart").Add(outcome.Served, -1, nil)
		c.advance(traffic, Every)
		want := map[string]Recent{"shop.example/cart": {Requests: 1, Errors: 1, Outcomes: outcome.Counts{outcome.WorkerError: 1}}}
		if got := traffic.Report(c.now, c.up).Minute.Sites; !reflect.DeepEqual(got, want) {
			t.Errorf("the sites are %+v", got)
		}
		if got := traffic.SiteSeries(id); !slices.Equal(got, []counters.Point{{Requests: 1, Errors: 1}}) {
			t.Errorf("the series is %+v", got)
		}
		traffic.Forget(id, withPath)
		if site, path := traffic.SiteSeries(id), traffic.Series("/cart", ""); site != nil || (path == nil) != withPath {
			t.Errorf("withPath %t: the site has %v, and the path %v", withPath, site, path)
		}
	}
}

func TestApplicationErrorsIncludeUnfinishedRequests(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	meter := traffic.Site(appid.Parse("/shop"))
	meter.AddOverdue()
	meter.AddStreams(3)
	meter.AddStreams(-1)
	want := []errorrate.Application{{Context: "/shop", Requests: 2, Answered: 2, Unanswered: 1, Outcomes: outcome.Counts{outcome.Served: 2}}}
	if got := traffic.ApplicationErrors(c.now, c.up); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnsweredRequestEndsAStreak(t *testing.T) {
	c := newClock()
	traffic := New(1, c.now)
	for i, step := range []struct {
		status int
		streak uint32
	}{{500, 1}, {500, 2}, {200, 0}, {500, 1}} {
		traffic.Site(appid.Parse("/shop")).Add(outcome.OfStatus(step.status), 0, nil)
		c.advance(traffic, Every)
		if got := traffic.ApplicationErrors(c.now, c.up)[0].Streak; got != step.streak {
			t.Errorf("step %d: the streak is %d, want %d", i, got, step.streak)
		}
	}
}
