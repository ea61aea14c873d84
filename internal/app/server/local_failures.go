package server

import (
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/raftnode"
)

// maxAuthFailures is how many authentication failures each replica reports.
const maxAuthFailures = 10

// localFailures lists this replica's unusable roots, password files, authentication services, TLS
// files and trace collector, and its recent panics, for its report.
func (s *Server) localFailures() (list []raftnode.LocalFailure) {
	add := func(code, detail string, since time.Time) {
		list = append(list, raftnode.LocalFailure{Code: code, Detail: detail, Age: time.Since(since).Milliseconds()})
	}
	for _, r := range s.proxy.UnusableRoots() {
		add(problem.RootUnusable, "cannot serve static files from "+r.Root+": "+r.Reason, r.Since)
	}
	all := s.proxy.AuthProblems()
	for _, p := range all[:min(len(all), maxAuthFailures)] {
		add(problem.AuthFailing, p.Detail, p.Since)
	}
	for _, w := range s.certificates.ReloadFailures() {
		add(problem.TLSFileUnusable, "cannot reload a TLS file: "+w.Failure.Error(), w.FailingSince)
	}
	if f := s.tracer.Failure(); f != nil && time.Since(f.Since) >= persistentTraceFailure {
		add(problem.TraceExportFailing, "cannot export traces: "+f.Err.Error(), f.Since)
	}
	return append(list, recentPanics()...)
}

// localFailureProblems returns a problem for each local failure of each reachable replica.
func localFailureProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, f := range m.Report.LocalFailures {
			since := now.Add(-m.ReportAge - time.Duration(f.Age)*time.Millisecond)
			problems = append(problems, raftnode.Problem{Code: f.Code, Replica: m.Name, Detail: f.Detail, Since: since})
		}
	}
	return problems
}
