package route

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestNodesFollowTheStateHoweverRarelyTheyAreListed(t *testing.T) {
	w, random := newFixture(), rand.New(rand.NewPCG(1, 2))
	earlier := w.state
	for step := range 1000 {
		w.now += 1000
		switch worker := 1 + random.IntN(12); random.IntN(10) {
		case 0: // brings back workers with lower numbers
			w.state, earlier = earlier, w.state
			w.table, _ = new(Updater).Reset(w.table, w.state)
		case 1, 2, 3, 4:
			w.apply(t, leaveCommand(fsm.JVMRoute(fmt.Sprint("w", worker))))
		default:
			w.start(t, worker, "localhost", 100, "/")
		}
		if random.IntN(5) > 0 {
			continue
		}
		var got []*fsm.Node
		for _, n := range w.table.orderedNodes() {
			got = append(got, n.Record())
		}
		if want := w.state.Nodes(); !slices.Equal(got, want) {
			t.Fatalf("step %d: the table lists %v, want %v", step, got, want)
		}
	}
}
