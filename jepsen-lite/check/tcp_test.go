package check

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestConnectionMustReachAnAvailableWorkerOfItsBalancer(t *testing.T) {
	// The checker takes any context for the listener's application.
	connect := func(s *runBuilder, worker string) *history.Operation {
		return s.add(history.Operation{Kind: history.Connection, Who: "tcp-client", What: "/shop", Via: "lb1", Worker: worker, Want: "w1 w2"})
	}
	for _, x := range []checkerCase{
		{"forwarded", "", func(s *runBuilder) { connect(s, "w1") }, nil},
		{"another balancer", `"w3" responded instead of w1 w2`, func(s *runBuilder) { connect(s, "w3") }, nil},
		{"altered", "data was altered", func(s *runBuilder) { connect(s, "w1").Saw = history.Altered }, nil},
		{"reset", "a connection failed", func(s *runBuilder) { connect(s, "").Outcome = history.Unknown }, nil},
		{"reset by a crash", "", func(s *runBuilder) {
			connect(s, "").Outcome = history.Unknown
			s.addSince(2, history.Operation{Kind: history.Down, Who: "lb1"})
		}, nil},
		{"reset without a worker", "", func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			s.addMessage("w2", "DISABLE /shop", "lb1")
			connect(s, "").Outcome = history.Unknown
		}, nil},
		{"out of service", "must not receive connections", func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			connect(s, "w1")
		}, nil},
		{"a request at a TCP worker", `w1 received "GET /"`, func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Stray, Who: "w1", Saw: "GET /"})
		}, nil},
	} {
		x.run(t, checkTCP)
	}
	expectOnEmptyRun(t, checkTCP, LeftOut)
}
