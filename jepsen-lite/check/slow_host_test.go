package check

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// slowly lets replicas answer slowly, one after the other, in the 4 s before now. Nothing else takes time.
func (s *story) slowly(replicas ...string) {
	began := s.clock.Add(-4 * time.Second)
	for at := time.Duration(0); at < 4*time.Second; {
		for _, who := range replicas {
			s.history = append(s.history, history.Operation{Kind: history.Late, Who: who, Began: began.Add(at), Ended: began.Add(at + 300*time.Millisecond)})
			at += 300 * time.Millisecond
		}
	}
}

// A replica that could not connect to a worker in time has none for a request.
func TestBusyRequest(t *testing.T) {
	s := begun()
	s.wait(10)
	s.slowly("lb1", "lb2", "lb3")
	s.since(3, history.Operation{Kind: history.Request, Who: "user1", What: "GET /shop/", Via: "lb1", Outcome: history.Refused})
	if v := requests(study(s.end(t))); v.Result != Inconclusive {
		t.Errorf("%s %q, want %s", v.Result, v.Findings, Inconclusive)
	}
}

// Only a machine that was too busy excuses what is late, and then the check says nothing.
func TestBusy(t *testing.T) {
	frozen := history.Operation{Kind: history.Fault, What: "freeze", Who: "lb1"}
	for _, x := range []struct {
		name     string
		want     Result
		happened func(*story)
	}{
		{"all answer soon", Violated, func(*story) {}},
		{"all are slow", Inconclusive, func(s *story) { s.slowly("lb1", "lb2", "lb3") }},
		{"one is slow", Violated, func(s *story) { s.slowly("lb2") }},
		{"two are slow, one of them by a fault", Inconclusive, func(s *story) { s.slowly("lb1", "lb2"); s.since(1, frozen) }},
		{"a fault hit the only slow ones", Violated, func(s *story) {
			s.slowly("lb1", "lb2")
			s.since(1, frozen)
			frozen.Who = "lb2"
			s.since(3, frozen)
		}},
		{"all are slow for a moment", Violated, func(s *story) {
			s.slowly("lb1", "lb2", "lb3")
			s.history = s.history[:len(s.history)-10]
		}},
	} {
		s := begun()
		s.wait(10)
		s.since(4, history.Operation{Kind: history.Recovery, What: history.LeaderAgain + " after kill-all", Outcome: history.Refused})
		x.happened(s)
		v := recovery(study(s.end(t)))
		if says := strings.HasPrefix(v.Findings[0], "the host was overloaded: not within 4 s"); v.Result != x.want || says != (x.want == Inconclusive) {
			t.Errorf("%s: %s %q, want %s", x.name, v.Result, v.Findings, x.want)
		}
	}
}
