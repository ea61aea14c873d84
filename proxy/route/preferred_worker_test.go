package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Requests without a session go to the preferred worker as long as it accepts new sessions.
func TestPreferredWorkerIsSelected(t *testing.T) {
	w := newFixture()
	for i := range 3 {
		w.start(t, i, "localhost", 100, "/app")
	}
	node := w.table.Node("w1")
	decide := func(f *Request) string {
		f.Prefer = node
		d := Decide(w.table, f)
		d.Begin()
		defer d.End()
		return d.Node.Route
	}
	for range 5 {
		if got := decide(pathRequest("/app")); got != "w1" {
			t.Fatalf("without a session: %s", got)
		}
	}
	if got := decide(pathRequest("/app", "JSESSIONID=x.w2")); got != "w2" {
		t.Errorf("with a session on w2: %s", got)
	}
	tried := pathRequest("/app")
	tried.Avoid(node)
	if got := decide(tried); got == "w1" {
		t.Error("w1 was tried already")
	}
	w.table.SetSuspect(node, true)
	if got := decide(pathRequest("/app")); got == "w1" {
		t.Error("w1 cannot be reached")
	}
	w.table.SetSuspect(node, false)
	w.apply(t, appCommand(fsm.OpDisable, "w1", "localhost", "/app"))
	if got := decide(pathRequest("/app")); got == "w1" {
		t.Error("w1 takes no new sessions")
	}
}
