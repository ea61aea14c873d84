package check

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestLocalSessionMustNeitherFailNorMove(t *testing.T) {
	request := func(worker string, outcome history.Outcome) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.LocalSession, Who: "user", Via: "lb1", Session: "a.w1", Worker: worker, Outcome: outcome})
		}
	}
	for _, x := range []checkerCase{
		{"stays", "", request("w1", history.OK), nil},
		{"moves", "a session of w1 moved to w2", request("w2", history.OK), nil},
		{"fails", "a session of w1 failed", request("", history.Refused), nil},
	} {
		x.run(t, checkLocalSessions)
	}
	expectOnEmptyRun(t, checkLocalSessions, LeftOut)
}

func TestStoredRegistrationMustEqualBelief(t *testing.T) {
	stored := func(text string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Belief, Who: "w1", Via: "lb1", Want: "/shop ENABLED", Saw: text})
		}
	}
	for _, x := range []checkerCase{
		{"equal", "", stored("/shop ENABLED"), nil},
		{"different", "lb1 had stored w1 as [/shop DISABLED]", stored("/shop DISABLED"), nil},
	} {
		x.run(t, checkBeliefs)
	}
	expectOnEmptyRun(t, checkBeliefs, LeftOut)
}
