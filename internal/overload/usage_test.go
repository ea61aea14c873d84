package overload

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/fsm"
)

func TestUsageAddsUpTheReplicas(t *testing.T) {
	u := Usage{PerWorker: 8, InFlight: 1, Queued: 2, Rejected: 3, RejectedSessions: 1, LongestWait: 2000}
	u.Add(Usage{PerWorker: 8, InFlight: 10, Queued: 20, Rejected: 30, RejectedSessions: 15, LongestWait: 500})
	const want = "11 in flight (limit: 8 on each worker), 22 queued; in the last 10s, 33 rejected (16 with a session), longest wait 2s"
	if got := u.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOverloadBeginsWithTheEarliestReplica(t *testing.T) {
	var never time.Time
	early, late := time.Unix(1, 0), time.Unix(2, 0)
	for _, c := range [][3]time.Time{{never, never, never}, {never, late, late}, {late, never, late}, {early, late, early}, {late, early, early}} {
		u := Usage{OverloadedSince: c[0]}
		u.Add(Usage{OverloadedSince: c[1]})
		if !u.OverloadedSince.Equal(c[2]) || u.IsOverloaded() == c[2].IsZero() {
			t.Errorf("%v: got %v", c, u.OverloadedSince)
		}
	}
}

func TestUsageCoversTheLastTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicas(1, fsm.Concurrency{Total: 1})[0]
		want := func(rejected, sessions int, longest int64) {
			t.Helper()
			if u := r.Usage()[0]; u.Rejected != rejected || u.RejectedSessions != sessions || u.LongestWait != longest {
				t.Errorf("got %s, want %d rejected, %d with a session, and %d ms", u, rejected, sessions, longest)
			}
		}
		r.shop().Record(700*time.Millisecond, true, false)
		r.shop().Record(0, true, true)
		r.shop().Record(0, false, true)
		want(2, 1, 700)
		time.Sleep(9 * time.Second)
		r.shop().Record(300*time.Millisecond, false, true)
		want(3, 1, 700)
		time.Sleep(time.Second)
		want(1, 0, 300)
		r.shop().Record(0, true, true)
		want(2, 1, 300)

		r.shop().seconds[5] = second{at: time.Now().Unix() + 1, rejected: 9} // the clock was set back
		want(2, 1, 300)
	})
}

func TestRecordCountsOverloadAndUnseenDemand(t *testing.T) {
	for _, c := range []struct {
		waited            time.Duration
		session, rejected bool
		overloaded        bool
		demand            Demand
	}{
		{0, false, false, false, Demand{}},
		{time.Second - 1, true, false, false, Demand{}},
		{time.Second, true, false, true, Demand{}},
		{1, true, true, true, Demand{}},
		{0, true, true, true, Demand{Sessions: 1}},
		{0, false, true, true, Demand{Visitors: 1}},
	} {
		a := newReplicas(1, fsm.Concurrency{Total: 1})[0].shop()
		a.Record(c.waited, c.session, c.rejected)
		overloaded := a.set.Usage()[0].IsOverloaded()
		if overloaded != c.overloaded || a.total.peak != c.demand || a.blocked != (c.demand.Visitors > 0) {
			t.Errorf("%+v: overloaded is %t, blocked is %t, and the demand is %v", c, overloaded, a.blocked, a.total.peak)
		}
	}
}

func TestOverloadIsLoggedOnceAndEndsAfterTenCalmSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		r := newReplicas(1, fsm.Concurrency{Total: 1})[0]
		r.log = slog.New(slog.NewTextHandler(&log, nil))
		wantLine := func(want string) {
			t.Helper()
			if _, got, _ := strings.Cut(strings.TrimSpace(log.String()), " msg="); got != want {
				t.Errorf("logged %q, want %q", got, want)
			}
			log.Reset()
		}
		began := time.Now().Add(-2 * time.Second)
		r.shop().Record(2*time.Second, true, true)
		time.Sleep(3 * time.Second)
		r.shop().Record(0, true, true)
		wantLine(`"application overloaded" application=/shop per_worker=0 total=1 queued=0`)

		time.Sleep(10*time.Second - 1)
		r.endRound(1, nil)
		r.Update(shopSettings(fsm.Concurrency{Total: 2}))
		if since := r.Usage()[0].OverloadedSince; !since.Equal(began) {
			t.Errorf("overloaded since %v, want %v", since, began)
		}
		time.Sleep(time.Nanosecond)
		r.endRound(1, nil)
		r.endRound(1, nil)
		wantLine(`"application no longer overloaded" application=/shop lasted=5s rejected=2`)

		r.shop().Record(0, false, true)
		log.Reset()
		r.Update(new(fsm.Settings))
		wantLine(`"application no longer overloaded" application=/shop lasted=0s rejected=1`)
	})
}

func TestMetricsTellTheSitesOfAContextApart(t *testing.T) {
	s := NewApplications(slog.New(slog.DiscardHandler))
	limits := fsm.Concurrency{Total: 1, Queue: 5}
	items := []fsm.Application{{Context: "/shop", Hosts: []string{"a", "b"}, Concurrency: limits}, {Context: "/shop", Concurrency: limits}}
	s.Update(&fsm.Settings{Applications: items})
	for i := range items {
		a := s.Of(&items[i])
		for range 3 {
			a.Acquire(new(Ticket), "w1", false, true)
		}
		a.Record(time.Second, false, false)
		a.Record(0, true, true)
	}
	if u := s.Usage(); u[0].Application != "a,b/shop" || u[0].Alias != "a" || u[1].Alias != "" {
		t.Errorf("got %#v", u)
	}

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(s)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, family := range families {
		for _, m := range family.GetMetric() {
			series := strings.TrimPrefix(family.GetName(), "quorate_application_")
			for _, label := range m.GetLabel() {
				series += " " + label.GetValue()
			}
			value := m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			got = append(got, fmt.Sprintf("%s: %v", series, value))
		}
	}
	want := []string{
		"queue_duration_seconds /shop : 1",
		"queue_duration_seconds /shop a: 1",
		"queue_length /shop : 2",
		"queue_length /shop a: 2",
		"rejected_requests_total /shop  false: 0",
		"rejected_requests_total /shop  true: 1",
		"rejected_requests_total /shop a false: 0",
		"rejected_requests_total /shop a true: 1",
		"slots_in_use /shop : 1",
		"slots_in_use /shop a: 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
