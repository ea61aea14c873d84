package server

import (
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/raftnode"
)

// maxAuthFailures is how many authentication failures each replica reports.
const maxAuthFailures = 10

// ruleFailures lists this replica's unusable roots, password files and authentication services for
// its report.
func (s *Server) ruleFailures() (list []raftnode.RuleFailure) {
	add := func(code, detail string, since time.Time) {
		list = append(list, raftnode.RuleFailure{Code: code, Detail: detail, Age: time.Since(since).Milliseconds()})
	}
	for _, r := range s.proxy.UnusableRoots() {
		add(problem.RootUnusable, "cannot serve static files from "+r.Root+": "+r.Reason, r.Since)
	}
	all := s.proxy.AuthProblems()
	for _, p := range all[:min(len(all), maxAuthFailures)] {
		add(problem.AuthFailing, p.Detail, p.Since)
	}
	return list
}

// ruleFailureProblems returns a problem for each rule failure of each reachable replica.
func ruleFailureProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, f := range m.Report.RuleFailures {
			since := now.Add(-m.ReportAge - time.Duration(f.Age)*time.Millisecond)
			problems = append(problems, raftnode.Problem{Code: f.Code, Replica: m.Name, Detail: f.Detail, Since: since})
		}
	}
	return problems
}
