package check

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// addSlowResponses fills the last 4 s with slow responses from the given replicas in turn. It does
// not advance the clock.
func (s *runBuilder) addSlowResponses(replicas ...string) {
	began := s.clock.Add(-4 * time.Second)
	for at := time.Duration(0); at < 4*time.Second; {
		for _, who := range replicas {
			s.history = append(s.history, history.Operation{Kind: history.Late, Who: who, Began: began.Add(at), Ended: began.Add(at + 300*time.Millisecond)})
			at += 300 * time.Millisecond
		}
	}
}

// On an overloaded host, a replica's connection to a worker can time out, which fails the request.
func TestFailedRequestOnOverloadedHostIsInconclusive(t *testing.T) {
	s := newRunBuilder()
	s.advanceClock(10)
	s.addSlowResponses("lb1", "lb2", "lb3")
	s.addSince(3, history.Operation{Kind: history.Request, Who: "user1", What: "GET /shop/", Via: "lb1", Outcome: history.Refused})
	if v := checkRequests(analyze(s.finish(t))); v.Result != Inconclusive {
		t.Errorf("%s %q, want %s", v.Result, v.Findings, Inconclusive)
	}
}

// Only an overloaded host excuses a missed deadline, and the verdict is then inconclusive.
func TestOnlyOverloadedHostExcusesMissedDeadline(t *testing.T) {
	frozen := history.Operation{Kind: history.Fault, What: "freeze", Who: "lb1"}
	for _, x := range []struct {
		name     string
		want     Result
		happened func(*runBuilder)
	}{
		{"all answer soon", Violated, func(*runBuilder) {}},
		{"all are slow", Inconclusive, func(s *runBuilder) { s.addSlowResponses("lb1", "lb2", "lb3") }},
		{"one is slow", Violated, func(s *runBuilder) { s.addSlowResponses("lb2") }},
		{"two are slow, one of them by a fault", Inconclusive, func(s *runBuilder) { s.addSlowResponses("lb1", "lb2"); s.addSince(1, frozen) }},
		{"a fault hit the only slow ones", Violated, func(s *runBuilder) {
			s.addSlowResponses("lb1", "lb2")
			s.addSince(1, frozen)
			frozen.Who = "lb2"
			s.addSince(3, frozen)
		}},
		{"all are slow for a moment", Violated, func(s *runBuilder) {
			s.addSlowResponses("lb1", "lb2", "lb3")
			s.history = s.history[:len(s.history)-10]
		}},
	} {
		s := newRunBuilder()
		s.advanceClock(10)
		s.addSince(4, history.Operation{Kind: history.Recovery, What: history.LeaderAgain + " after kill-all", Outcome: history.Refused})
		x.happened(s)
		v := checkRecovery(analyze(s.finish(t)))
		if says := strings.HasPrefix(v.Findings[0], "the host was overloaded: not within 4 s"); v.Result != x.want || says != (x.want == Inconclusive) {
			t.Errorf("%s: %s %q, want %s", x.name, v.Result, v.Findings, x.want)
		}
	}
}
