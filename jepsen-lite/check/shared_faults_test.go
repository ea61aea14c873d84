package check

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/sharedfault"
)

func TestSharedFaultMustMoveNoSession(t *testing.T) {
	followed := sharedfault.Session("w1")
	request := func(session, worker string, outcome history.Outcome) func(*runBuilder) {
		return func(s *runBuilder) {
			s.addRequest("user", "GET /shop/", "lb1", followed, "w1")
			s.addRequest("user", "GET /shop/", "lb1", session, worker).Outcome = outcome
			s.addSince(3, history.Operation{Kind: history.Sick, Who: "w1"})
			s.addSince(4, history.Operation{Kind: history.Cut, Who: "lb1", Via: history.Workers})
		}
	}
	for _, x := range []checkerCase{
		{"stays", "", request(followed, "w1", history.OK), nil},
		{"fails on its worker", "", request(followed, "w1", history.Refused), nil},
		{"reaches no worker", "", request(followed, "", history.Refused), nil},
		{"moves", "a session of w1 moved to w2", request(followed, "w2", history.OK), nil},
		{"fails on another worker", "a session of w1 moved to w2", request(followed, "w2", history.Refused), nil},
		{"another session moves", "", request("a.w1", "w2", history.OK), nil},
	} {
		x.run(t, checkSharedFaults)
	}
	expectOnEmptyRun(t, checkSharedFaults, LeftOut)
}

func TestSharedFaultWithoutResponsesIsInconclusive(t *testing.T) {
	s := newRunBuilder()
	s.addRequest("user", "GET /shop/", "lb1", sharedfault.Session("w1"), "").Outcome = history.GaveUp
	if v := checkSharedFaults(analyze(s.finish(t))); v.Result != Inconclusive {
		t.Errorf("%s, want %s", v.Result, Inconclusive)
	}
}
