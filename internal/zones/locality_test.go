package zones

import (
	"math"
	"reflect"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// If every replica follows its split, no zone exceeds its limit, and a zone below it keeps everything.
func TestSplitsOverloadNoZone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		weights, sessions := Weights{"": float64(rapid.IntRange(0, 2).Draw(t, "no zone"))}, map[string]float64{}
		allWeight, allSessions, onTrial := weights[""], 0.0, map[string]bool{}
		for i := range rapid.IntRange(1, 5).Draw(t, "zones") {
			zone := "dc" + strconv.Itoa(i)
			weights[zone], sessions[zone] = float64(rapid.IntRange(0, 10).Draw(t, "weight")), float64(rapid.IntRange(0, 100).Draw(t, "sessions"))
			onTrial[zone] = rapid.Bool().Draw(t, "on trial")
			allWeight, allSessions = allWeight+weights[zone], allSessions+sessions[zone]
		}
		if allWeight == 0 || allSessions == 0 {
			return
		}
		received := map[string]float64{}
		for home, count := range sessions {
			s, sum := newSplit(home, Supply{Weights: weights, OnTrial: onTrial}, sessions, 1e-9), 0.0
			for _, share := range s.Shares {
				received[share.Zone] += count * share.Fraction
				sum += share.Fraction
			}
			if math.Abs(sum-1) > 1e-6 {
				t.Fatalf("the shares of %s add up to %v", home, sum)
			}
			if count/allSessions < 1.499*weights[home]/(allWeight-weights[""]) && s.Kept < 1 {
				t.Fatalf("%s keeps only %v", home, s.Kept)
			}
		}
		for zone, count := range received {
			if count/allSessions > 1.501*weights[zone]/allWeight {
				t.Fatalf("%q receives %v of %v sessions with %v of the weight %v", zone, count, allSessions, weights[zone], allWeight)
			}
		}
	})
}

func TestDemandDoesNotDependOnHowOftenItIsMeasured(t *testing.T) {
	start := time.Now()
	for _, step := range []time.Duration{100 * time.Millisecond, time.Second, 5 * time.Second} {
		f := NewLocality().AddFlow(1, Application{}, start)
		var d Demand
		for at := step; at <= 5*time.Minute; at += step {
			for range step / (100 * time.Millisecond) {
				f.CountSession()
			}
			d = f.measure(start.Add(at))
		}
		if math.Abs(d.Smoothed-300) > 0.1 || math.Abs(d.Recent-20) > 0.1 {
			t.Errorf("10 sessions per second, measured every %s: %+v", step, d)
		}
	}
}

func equalZones(uint64, Application) (Supply, bool) {
	return Supply{Weights: Weights{"dc1": 1, "dc2": 1}}, true
}

func TestLostZoneReceivesNoSessions(t *testing.T) {
	l := NewLocality()
	f := l.AddFlow(1, Application{}, time.Now())
	round := Round{Own: Report{Zone: "dc1", Demand: map[uint64]Demand{1: {3000, 200}}}, Weigh: equalZones}
	if l.Plan(round); len(f.Split().Shares) != 2 {
		t.Errorf("with all demand in dc1: %+v", f.Split())
	}
	round.Lost = []string{"dc2"}
	if l.Plan(round); !reflect.DeepEqual(f.Split().Shares, []Share{{"dc1", 1}}) {
		t.Errorf("without dc2: %+v", f.Split())
	}
}

func TestDemandOfAZoneIncludesAllItsReplicas(t *testing.T) {
	l := NewLocality()
	f := l.AddFlow(1, Application{}, time.Now())
	report := func(zone string, sessions float64) Report {
		return Report{Zone: zone, Demand: map[uint64]Demand{1: {Smoothed: sessions}}}
	}
	l.Plan(Round{Own: report("dc1", 1e6), Peers: []Report{report("dc1", 8e6), report("dc2", 1e6), report("", 90e6)}, Weigh: equalZones})
	if got := f.Split().Demand; math.Abs(got-0.9) > 0.001 {
		t.Errorf("dc1 has %v of the demand", got)
	}
}

func TestUnusedFlowsAreForgotten(t *testing.T) {
	l, start := NewLocality(), time.Now()
	l.SetHome("dc1")
	l.AddFlow(1, Application{Path: "/idle"}, start).CountSession()
	l.AddFlow(2, Application{Path: "/undeployed"}, start).CountSession()
	for second := 1; second <= 120; second++ {
		l.Plan(Round{Own: l.Report(start.Add(time.Duration(second) * time.Second)), Weigh: func(_ uint64, a Application) (Supply, bool) {
			return Supply{Weights: Weights{"dc1": 1}}, a.Path == "/idle"
		}})
		if l.Flow(2) != nil || (second == 60 && l.Flow(1) == nil) || (second == 120 && l.Flow(1) != nil) {
			t.Fatalf("after %d s, the flows are %v and %v", second, l.Flow(1), l.Flow(2))
		}
	}
}

func TestNewFlowIsKeptOnlyByAReplicaWithAZone(t *testing.T) {
	for zone, want := range map[string]bool{"dc1": true, "": false} {
		l := NewLocality()
		l.AddFlow(1, Application{}, time.Now())
		const forgotten = 2
		l.Plan(Round{Own: Report{Zone: zone, Demand: map[uint64]Demand{1: {}, forgotten: {}}}, Weigh: equalZones})
		if got := l.Flow(1).Split(); (got != nil) != want {
			t.Errorf("zone %q: the split is %+v", zone, got)
		}
	}
}

func TestRecentDemandCountsIfItKeepsFewerSessions(t *testing.T) {
	l := NewLocality()
	f := l.AddFlow(1, Application{}, time.Now())
	l.Plan(Round{
		Own:   Report{Zone: "dc1", Demand: map[uint64]Demand{1: {Smoothed: 500, Recent: 85}}},
		Peers: []Report{{Zone: "dc2", Demand: map[uint64]Demand{1: {Smoothed: 500, Recent: 5}}}},
		Weigh: equalZones,
	})
	// The prior adds five sessions to each zone.
	if got := f.Split().Demand; math.Abs(got-0.9) > 1e-9 {
		t.Errorf("dc1 has %v of the demand, want 0.9", got)
	}
}
