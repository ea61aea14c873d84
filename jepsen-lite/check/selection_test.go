package check

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// reserveW3 puts w3 into the balancer beta, and the other workers into production.
func reserveW3(r *Run) {
	for i := range r.Changes {
		if r.Changes[i].Balancer = "production"; r.Changes[i].Worker == "w3" {
			r.Changes[i].Balancer = "beta"
		}
	}
}

func TestRequestsMustStayInTheirBalancer(t *testing.T) {
	request := func(balancer, worker string) func(*runBuilder) {
		return func(s *runBuilder) { s.addRequest("user1", "GET /shop/", "lb1", "", worker).Balancer = balancer }
	}
	checkerCase{"a user in production", "", request("production", "w1"), reserveW3}.run(t, checkBalancers)
	checkerCase{"a user in beta", "served by w3 of the balancer beta instead of production", request("production", "w3"), reserveW3}.run(t, checkBalancers)
	checkerCase{"a tester in production", "instead of beta", request("beta", "w2"), reserveW3}.run(t, checkBalancers)
	checkerCase{"a user in beta while production is stopped", "instead of production", func(s *runBuilder) {
		s.addMessage("w1", "STOP /shop", "lb1")
		s.addMessage("w2", "STOP /shop", "lb1")
		request("production", "w3")(s)
	}, reserveW3}.run(t, checkBalancers)
	expectOnEmptyRun(t, checkBalancers, LeftOut)

	failure := func(balancer string) func(*runBuilder) {
		return func(s *runBuilder) {
			request("production", "w1")(s)
			s.addMessage("w3", "STOP /shop", "lb1")
			s.add(history.Operation{Kind: history.Request, Who: "user2", What: "GET /shop/", Via: "lb1", Balancer: balancer, Outcome: history.Refused})
		}
	}
	checkerCase{"a tester fails while beta is stopped", "", failure("beta"), reserveW3}.run(t, checkRequests)
	checkerCase{"a user fails while beta is stopped", "user2", failure("production"), reserveW3}.run(t, checkRequests)
}

func TestKnownFailingWorkerMustGetNoNewSessions(t *testing.T) {
	sick := func(session, worker string, alsoSick ...string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.advanceClock(10)
			s.addRequest("user1", "GET /shop/", "lb1", "", "w2")
			s.addRequest("user2", "GET /shop/", "lb1", session, worker).Outcome = history.Refused
			s.addSince(3, history.Operation{Kind: history.Sick, Who: "w1", What: history.Detected})
			for _, w := range alsoSick {
				s.addSince(8, history.Operation{Kind: history.Sick, Who: w})
			}
		}
	}
	for _, c := range []checkerCase{
		{name: "a new session", build: sick("", "w1"), finding: "started a session on w1, which was known to fail"},
		{name: "an existing session", build: sick("1.w1", "w1")},
		{name: "all workers fail", build: sick("", "w1", "w2", "w3")},
	} {
		c.run(t, checkHealth)
	}
	expectOnEmptyRun(t, checkHealth, LeftOut)
	checkerCase{name: "an error of the sick worker", build: sick("1.w1", "w1")}.run(t, checkRequests)
	checkerCase{name: "an error of a healthy worker", build: sick("1.w2", "w2"), finding: "user2"}.run(t, checkRequests)
}

func TestFailoverTargetMayChangeOnlyForAReason(t *testing.T) {
	build := func(s *runBuilder) {
		s.addMessage("w1", "STOP /shop", "lb1")
		s.advanceClock(10)
		s.addRequest("user1", "GET /shop/", "lb1", "1.w1", "w2")
		s.addRequest("user1", "GET /shop/", "lb2", "1.w1", "w2")
		s.addMessage("w2", "ENABLE /other", "lb1")
		s.addRequest("user1", "GET /shop/", "lb3", "1.w1", "w3")
	}
	checkerCase{name: "no reason", build: build, finding: "failed over to w2 through lb1, and to w3 through lb3"}.run(t, checkFailover)
	checkerCase{name: "a new weight", build: build, corrupt: func(r *Run) { r.Log[len(r.Log)-1].Commands[0].Op = fsm.OpWeight }}.run(t, checkFailover)

	released := func(s *runBuilder) {
		s.addMessage("w4", "CONFIG", "lb1")
		s.addMessage("w4", "STATUS 100", "lb1")
		s.addMessage("w1", "STOP /shop", "lb1")
		s.addMessage("w4", "ENABLE /shop", "lb1")
		s.addRequest("user1", "GET /shop/", "lb1", "1.w1", "w2")
		s.advanceClock(5)
		s.addRequest("user1", "GET /shop/", "lb2", "1.w1", "w4")
	}
	checkerCase{name: "a new worker is ignored", build: released, finding: "and to w4 through lb2"}.run(t, checkFailover)
	checked := func(s *runBuilder) { released(s); s.addRequest("user1", "GET /shop/", "lb3", "1.w1", "w4") }
	checkerCase{name: "a new worker awaits its first check", build: checked, corrupt: func(r *Run) { r.About.Features = []string{feature.HealthChecks} }}.run(t, checkFailover)
}

func TestOverrideExcusesFailuresOnlyUntilTheNextStatus(t *testing.T) {
	build := func(status bool) func(*runBuilder) {
		return func(s *runBuilder) {
			s.addRequest("user1", "GET /shop/", "lb1", "", "w1")
			for _, w := range []string{"w1", "w2", "w3"} {
				s.add(history.Operation{Kind: history.Message, Who: w, What: "DISABLE /shop", Via: "lb2", Outcome: history.Refused})
				if status {
					s.add(history.Operation{Kind: history.Message, Who: w, What: "STATUS 100", Via: "lb2"})
				}
			}
			s.addFailedRequest("GET /shop/", "lb2", history.Refused)
		}
	}
	checkerCase{name: "before", build: build(false)}.run(t, checkRequests)
	checkerCase{name: "after", build: build(true), finding: "through lb2"}.run(t, checkRequests)
}
