package check

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestReplayMustShowTheOutagesThatClientsSaw(t *testing.T) {
	start := newRunBuilder().clock
	// Clients of lb1 are served for 60 s, get an error for 40 s, and are served for another 60 s.
	clients := func(note, session string, more ...history.Operation) func(*runBuilder) {
		return func(s *runBuilder) {
			for second := range 160 {
				o := history.Operation{Kind: history.Request, Who: "user1", What: "GET /shop/", Via: "lb1", Session: session, Worker: "w1"}
				if second >= 60 && second < 100 {
					o.Worker, o.Outcome, o.Note = "", history.Refused, note
				}
				s.add(o)
			}
			for _, o := range more {
				s.add(o)
			}
		}
	}
	event := func(second int, replica, op string) api.Event {
		return api.Event{Time: start.Add(time.Duration(second) * time.Second), Replica: replica, Op: op, Context: "/shop"}
	}
	down := func(second int) api.Event { return event(second, "lb1", "UNAVAILABLE") }
	up := func(second int) api.Event { return event(second, "lb1", "AVAILABLE") }
	shows := func(events ...api.Event) func(*Run) { return func(r *Run) { r.Replay = &Replay{events} } }
	flapping := down(62)
	flapping.Flapping = true
	outage := clients("503 no worker", "")
	// The requests of the outage wait until it ends, and are then served.
	waiting := func(s *runBuilder) {
		clients("503 no worker", "")(s)
		for i := range s.history {
			if o := &s.history[i]; o.Outcome == history.Refused {
				o.Worker, o.Outcome, o.Note, o.Ended = "w1", history.OK, "", start.Add(100*time.Second)
			}
		}
	}
	const missing, invented = "shows no outage of /shop on lb1", "shows an outage of /shop on lb1"
	for _, x := range []checkerCase{
		{"exact", "", outage, shows(down(61), up(101))},
		{"within the delay", "", outage, shows(down(75), up(115))},
		{"missing", missing, outage, shows()},
		{"late start", missing, outage, shows(down(78), up(101))},
		{"early end", missing, outage, shows(down(61), up(80))},
		{"only on another replica", missing, outage, shows(event(61, "lb2", "UNAVAILABLE"), event(101, "lb2", "AVAILABLE"))},
		{"forgotten at a restart", missing, outage, shows(down(61), event(70, "lb1", "START"))},
		{"late end", invented, outage, shows(down(61), up(118))},
		{"no end", invented, outage, shows(down(61))},
		{"invented", invented, outage, shows(down(10), up(30), down(61), up(101))},
		{"flapping", "", outage, shows(flapping, up(130))},
		{"flapping without an end", invented, outage, shows(flapping)},
		{"requests wait", "", waiting, shows(down(61), up(101))},
		{"late end after requests have waited", invented, waiting, shows(down(61), up(118))},
		{"rejected requests are no outage", "", clients("404 not found", ""), shows()},
		{"a drained application serves its sessions", "", clients("503 no worker", "a.w1"), shows(down(1))},
		{"lost disk", "", clients("503 no worker", "", history.Operation{Kind: history.Identity, Who: "lb1", What: history.EmptyDisk}), func(r *Run) {
			r.Replay = new(Replay)
			for i := range r.Operations {
				if o := &r.Operations[i]; o.Kind == history.Request && o.Outcome == history.OK {
					o.Via = "lb2"
				}
			}
		}},
	} {
		x.run(t, checkOutages)
	}
	expectOnEmptyRun(t, checkOutages, LeftOut)
}
