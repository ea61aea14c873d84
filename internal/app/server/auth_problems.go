package server

import (
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/raftnode"
)

// maxAuthFailures is how many authentication failures each replica reports.
const maxAuthFailures = 10

// authFailures lists this replica's unusable password files and failing services for its report.
func (s *Server) authFailures() (list []raftnode.AuthFailure) {
	all := s.proxy.AuthProblems()
	for _, p := range all[:min(len(all), maxAuthFailures)] {
		list = append(list, raftnode.AuthFailure{Detail: p.Detail, Age: time.Since(p.Since).Milliseconds()})
	}
	return list
}

// authProblems returns a problem for each authentication failure of each reachable replica.
func authProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, f := range m.Report.AuthFailures {
			since := now.Add(-m.ReportAge - time.Duration(f.Age)*time.Millisecond)
			problems = append(problems, raftnode.Problem{Code: problem.AuthFailing, Replica: m.Name, Detail: f.Detail, Since: since})
		}
	}
	return problems
}
