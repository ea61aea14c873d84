package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/failure"
)

// inGrace returns the sorted workers that Table.InGrace yields.
func (w *fixture) inGrace() string {
	var routes []string
	for d := range w.table.InGrace() {
		routes = append(routes, d.Node.Route)
	}
	slices.Sort(routes)
	return strings.Join(routes, " ")
}

func TestFailingWorkerKeepsItsSessionsDuringItsGrace(t *testing.T) {
	for _, c := range []struct {
		states            string
		kind              failure.Kind
		lasts             time.Duration
		receiver, inGrace string
	}{
		{"unreachable up", failure.Alive, 0, "w1", "w1"},
		{"unreachable up", failure.Alive, time.Minute, "w2", ""},
		{"unreachable up", failure.Silent, 0, "w2", ""},
		{"unreachable up", failure.Dead, 0, "w2", ""},
		{"unreachable unchecked", failure.Silent, 0, "w1", "w1"},
		{"unreachable down", failure.Alive, 0, "w1", ""},
		{"failing up", failure.Alive, 0, "w1", "w1"},
		{"failing up", failure.Alive, time.Minute, "w2", ""},
		{"failing failing", failure.Alive, 0, "w1", ""},
	} {
		w := workersInStates(t, checkedApplication, c.states)
		tracker := &w.contextOf("w1", "/shop").Failure
		if n := w.table.Node("w1"); n.Suspect() {
			tracker = &n.Failure
		}
		start := time.Now()
		tracker.Fail(c.kind, start, time.Second)
		tracker.Fail(c.kind, start.Add(c.lasts), time.Second)
		if receiver, inGrace := w.receivers("JSESSIONID=a.w1"), w.inGrace(); receiver != c.receiver || inGrace != c.inGrace {
			t.Errorf("%+v: the session goes to %s, and %q is in grace", c, receiver, inGrace)
		}
	}
}

// failAlive marks a worker as unreachable, although it still sends STATUS.
func (w *fixture) failAlive(route string) {
	n := w.table.Node(route)
	n.Doubt("timeout", false)
	n.Failure.Fail(failure.Alive, time.Now(), time.Second)
}

func TestGraceNeedsAReplacementOnTheSameSite(t *testing.T) {
	for _, c := range []struct{ own, other, want string }{
		{"localhost", "localhost", "w1"},
		{"*", "*", "w1"},
		{"localhost", "b.example", ""},
		{"localhost,shop.example", "localhost,b.example", ""},
	} {
		w := newFixture()
		w.start(t, 1, c.own, 100, "/shop")
		w.start(t, 2, c.other, 100, "/shop")
		w.failAlive("w1")
		if got := w.inGrace(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestInGraceExaminesALimitedNumberOfFailingDeployments(t *testing.T) {
	const workers, contexts = 12, maxGraceChecks / 10
	var paths []string
	for i := range contexts {
		paths = append(paths, fmt.Sprint("/app", i))
	}
	w := newFixture()
	for i := range workers {
		w.start(t, i, "localhost", 100, paths...)
		w.failAlive(w.start(t, workers+i, "localhost", 100, paths...))
	}
	if got := len(slices.Collect(w.table.InGrace())); got != maxGraceChecks {
		t.Errorf("got %d deployments, want %d", got, maxGraceChecks)
	}
	for range w.table.InGrace() {
		break // panics if the iterator continues
	}
}
