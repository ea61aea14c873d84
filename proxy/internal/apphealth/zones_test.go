package apphealth

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/zones"
)

// runInZones is like run, for a replica in dc1 whose peers in dc2 each have the same demand. The first half
// of the workers are in dc1.
func runInZones(t *testing.T, workers, peers int, shop fsm.Application, test func(*rig)) {
	run(t, workers, shop, func(r *rig) {
		settings := *r.Table().State().Settings()
		settings.Zones = []fsm.Zone{{Name: "dc1"}, {Name: "dc2"}}
		r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
		for i, n := range r.Table().State().Nodes() {
			config := n.Config
			config.Zone = settings.Zones[2*i/workers].Name
			r.apply(fsm.Command{Op: fsm.OpConfig, Route: n.Route, Config: &config})
		}
		locality := r.Table().Locality()
		locality.SetHome("dc1")
		go func() {
			for syncutil.Sleep(r.t.Context(), zones.Interval) == nil {
				own := locality.Report(time.Now())
				reports := slices.Repeat([]zones.Report{{Zone: "dc2", Demand: own.Demand}}, peers)
				locality.Plan(zones.Round{Own: own, Peers: reports, Weigh: r.Table().WeighZones})
			}
		}()
		test(r)
	})
}

func TestOnlyWorkerOfAZoneIsEjectedAndReturns(t *testing.T) {
	runInZones(t, 2, 1, fsm.Application{OutlierDetection: true}, func(r *rig) {
		if got := r.traffic(5, "/shop"); got["w2"] > 0 {
			t.Errorf("before the fault: %v", got)
		}
		r.traffic(8, "/shop", "w1")
		if got := r.traffic(5, "/shop", "w1"); got["w1"] > 5 {
			t.Errorf("during the fault: %v", got)
		}
		if got := r.traffic(2, "/blog"); got["w2"] > 0 {
			t.Errorf("another application: %v", got)
		}
		r.traffic(30, "/shop")
		if got := r.traffic(5, "/shop"); got["w2"] > 0 {
			t.Errorf("after the fault: %v", got)
		}
	})
}

func TestBrokenWorkerBesideAHealthyOneDoesNotEndLocality(t *testing.T) {
	for _, broken := range []string{"w1", "w2"} {
		runInZones(t, 4, 1, fsm.Application{}, func(r *rig) {
			if got := r.traffic(10, "/shop", broken); got["w3"]+got["w4"] > 0 {
				t.Errorf("with %s broken: %v", broken, got)
			}
		})
	}
}

func TestEjectedWorkersDoNotCountAsCapacity(t *testing.T) {
	runInZones(t, 4, 0, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.traffic(8, "/shop", "w1")
		// The fair share of w2 is a third of the 1,000 sessions, and its zone has all the demand.
		if got := r.traffic(5, "/shop", "w1"); got["w2"] > 550 || got["w2"] < 450 {
			t.Errorf("%v", got)
		}
	})
}

// jepsen-lite cannot show this, because it ends a lasting ejection in another zone with a hold.
func TestEjectedWorkerOfAnotherZoneReturns(t *testing.T) {
	for _, tt := range []struct {
		name          string
		workers       int
		broken        string
		returnsWithin int // seconds
	}{
		{"overflow provides trial requests", 6, "w6", 30},
		{"the ejection ends the overflow", 2, "w2", 330},
	} {
		t.Run(tt.name, func(t *testing.T) {
			runInZones(t, tt.workers, 0, fsm.Application{OutlierDetection: true}, func(r *rig) {
				r.traffic(5, "/shop")
				before := r.traffic(5, "/shop")[tt.broken]
				r.traffic(13, "/shop", tt.broken)
				r.want(tt.broken + " /shop ejected")

				r.traffic(tt.returnsWithin, "/shop")
				r.want("")
				if got := r.traffic(5, "/shop")[tt.broken]; got < before*9/10 {
					r.t.Errorf("%s receives %d sessions, and received %d before the fault", tt.broken, got, before)
				}
			})
		})
	}
}
