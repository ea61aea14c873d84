package route

import (
	"fmt"
	"math"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestWeightScalesShare(t *testing.T) {
	for _, load := range []int{1, 100} {
		for _, percent := range []int{0, 10, 100, 300} {
			w := newFixture()
			w.start(t, 1, "localhost", load, "/shop")
			w.start(t, 2, "localhost", load, "/shop")
			w.apply(t, fsm.SetWeight("w2", percent))
			w.apply(t, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w2"})
			w.start(t, 2, "localhost", load, "/shop")

			replica := w.fromSnapshot(t).table

			const requests = 5000
			var fresh, moved float64
			for i := range requests {
				d := Decide(w.table, pathRequest("/shop"))
				d.Begin()
				d.End()
				if d.Node.Route == "w2" {
					fresh++
				}
				f := pathRequest("/shop", fmt.Sprintf("JSESSIONID=%d.gone", i))
				route := Decide(w.table, f).Node.Route
				if other := Decide(replica, f).Node.Route; other != route {
					t.Fatalf("session %d fails over to %s and to %s", i, route, other)
				}
				if route == "w2" {
					moved++
				}
			}
			want := requests * float64(percent) / float64(100+percent)
			if math.Abs(fresh-want) > 2 || math.Abs(moved-want) > want/8 {
				t.Errorf("load factor %d, weight %d%%: %v new and %v moved sessions, want %.0f", load, percent, fresh, moved, want)
			}
			if !Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w2")).Sticky {
				t.Errorf("weight %d%%: a sticky session moved", percent)
			}
		}
	}
}

// A high weight scales the other workers down, which makes selection slower, so its effect must not
// outlast its worker.
func TestDeletedWorkerNoLongerScalesOthers(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.start(t, 2, "localhost", 100, "/shop")
	w.apply(t, fsm.SetWeight("w2", fsm.MaxWeight))
	w.apply(t, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w2"})
	w.now += 3_600_000
	w.apply(t, fsm.Command{Op: fsm.OpTick})
	if w.state.Node("w2") != nil {
		t.Fatal("w2 has not been deleted")
	}
	if step := w.table.Node("w1").rank.step(); step != fullStep || w.table.weighted {
		t.Errorf("w1 has step %d, want %d; weighted is %t", step, fullStep, w.table.weighted)
	}
}
