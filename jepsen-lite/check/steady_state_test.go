package check

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestConvergenceRequiresExactlyTheHealthyWorkers(t *testing.T) {
	survey := func(saw string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.addSince(15, history.Operation{Kind: history.Survey, Who: "visitor", What: "GET /shop/", Via: "lb2", Want: "w1 w2", Saw: saw})
		}
	}
	for _, c := range []checkerCase{
		{name: "all healthy workers", build: survey("w1 w2")},
		{name: "a worker is left out", build: survey("w1"), finding: "for 15 s, new sessions got [w1] instead of [w1 w2]: visitor GET /shop/ through lb2"},
		{name: "a lasting 503", build: survey("503"), finding: "got [503]"},
		{name: "a worker of another balancer", build: survey("beta1 w1 w2"), finding: "got [beta1 w1 w2]"},
	} {
		c.run(t, checkSurveys)
	}
	expectOnEmptyRun(t, checkSurveys, LeftOut)
}

func TestReportsMustAgreeWithClients(t *testing.T) {
	report := func(who, claim, saw string) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Report, Who: who, What: "/shop", Via: "lb1", Claim: claim, Saw: saw})
		}
	}
	for _, c := range []checkerCase{
		{name: "true status", build: report(history.StatusReport, history.Unavailable, history.Unavailable)},
		{name: "missing alarm", build: report(history.StatusReport, history.Available, history.Unavailable), finding: `said "available", but clients got [unavailable]: status /shop`},
		{name: "false alarm", build: report(history.StatusReport, history.Unavailable, history.Available), finding: `said "unavailable"`},
		{name: "why names one of the workers", build: report(history.WhyReport, "w2", "w1 w2")},
		{name: "why names another worker", build: report(history.WhyReport, "w1", "w10"), finding: `said "w1", but clients got [w10]`},
	} {
		c.run(t, checkReports)
	}
	expectOnEmptyRun(t, checkReports, LeftOut)
}
