package zones

import (
	"math"
	"reflect"
	"testing"
	"time"
)

func TestFlowWithoutSharesHasNoNextZone(t *testing.T) {
	withoutWorkers := new(Flow)
	withoutWorkers.split.Store(&Split{})
	for name, f := range map[string]*Flow{"no flow": nil, "no split": new(Flow), "no worker": withoutWorkers} {
		if zone, ok := f.NextZone(); ok || zone != "" {
			t.Errorf("%s: got %q, %t", name, zone, ok)
		}
	}
}

func TestShortRunOfSessionsFollowsTheShares(t *testing.T) {
	shares := []Share{{"dc1", 0.2}, {"dc2", 0.3}, {"dc3", 0.5}}
	var f Flow
	f.split.Store(&Split{Shares: shares})
	got := map[string]float64{}
	for range 100 {
		zone, _ := f.NextZone()
		got[zone]++
		f.CountSession()
	}
	for _, share := range shares {
		if math.Abs(got[share.Zone]-100*share.Fraction) > 2 {
			t.Errorf("%v: got %v of 100 sessions", share, got[share.Zone])
		}
	}
}

func TestSessionsKeepTheirWeightUntilTimePasses(t *testing.T) {
	l, now := NewLocality(), time.Now()
	l.SetHome("dc1")
	l.AddFlow(1, Application{}, now).CountSession()
	l.AddFlow(1, Application{}, now).CountSession()
	want := Report{Zone: "dc1", Demand: map[uint64]Demand{1: {2, 2}}}
	for _, at := range []time.Time{now, now.Add(-time.Hour), now} {
		if got := l.Report(at); !reflect.DeepEqual(got, want) {
			t.Errorf("after %s: got %v, want %v", at.Sub(now), got, want)
		}
	}
}

func TestSurgeIsRelativeToThePlannedDemand(t *testing.T) {
	l := NewLocality()
	f := l.AddFlow(1, Application{}, time.Now())
	wantSurgeAfter := func(want int) {
		t.Helper()
		sessions := 0
		for ; len(l.Surges()) == 0 && sessions <= want; sessions++ {
			f.CountSession()
		}
		if sessions != want {
			t.Fatalf("counted %d sessions, want a surge after %d", sessions, want)
		}
		<-l.Surges()
	}
	wantSurgeAfter(minSurge)
	tenPerSecond := Demand{Smoothed: 300, Recent: 20}
	l.Plan(Round{Own: Report{Zone: "dc1", Demand: map[uint64]Demand{1: tenPerSecond}}, Weigh: equalZones})
	wantSurgeAfter(minSurge + 20)
}
