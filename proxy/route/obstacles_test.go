package route

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

func TestWorkerBecomesUnavailableAfterASilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workersInStates(t, fsm.Application{}, "up")
		for silence, want := range map[time.Duration]bool{minSilence - 1: true, minSilence: false} {
			w.table.Node("w1").SilentSince.Store(new(time.Now().Add(-silence)))
			if got := w.table.Standing("w1", w.now).Usable; got != want {
				t.Errorf("after %s: usable is %t", silence, got)
			}
		}
	})
}

func TestPreviewHasObservationsOnlyForWhatTheTableKnows(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up")
	table := Compile(w.state, Options{})
	table.Node("w1").SetSlow(true)
	for d := range table.Deployments() {
		d.Context.SetHealth(&Health{State: HealthEjected})
	}
	w.apply(t, appCommand(fsm.OpEnable, "w1", "localhost", "/new"))
	w.start(t, 2, "localhost", 100, "/shop")
	got := map[string]eligibility.Obstacles{}
	for _, n := range w.state.Nodes() {
		v := &n.VHosts[0]
		for _, c := range v.Contexts {
			got[string(n.Route)+string(c.Path)] = table.ObstaclesOn(w.state, n)(v, &c)
		}
	}
	want := map[string]eligibility.Obstacles{"w1/shop": eligibility.Slow | eligibility.Ejected, "w1/new": eligibility.Slow, "w2/shop": 0}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
