package server

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/raftnode"
)

// maxSaturatedPools is how many saturated pools each replica reports.
const maxSaturatedPools = 10

// saturatedPools lists this replica's saturated connection pools for its report.
func (s *Server) saturatedPools() (list []raftnode.SaturatedPool) {
	pools := s.proxy.SaturatedPools()
	for _, p := range pools[:min(len(pools), maxSaturatedPools)] {
		list = append(list, raftnode.SaturatedPool{Route: p.Worker, Limit: s.proxy.Settings().Upstream.MaxConnections, Age: time.Since(p.Since).Milliseconds()})
	}
	return list
}

// saturationProblems returns a problem for each saturated pool of each reachable replica.
func saturationProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, p := range m.Report.Saturated {
			problems = append(problems, raftnode.Problem{
				Code:    problem.PoolSaturated,
				Replica: m.Name,
				Detail:  fmt.Sprintf("connection pool for worker %s is saturated (upstream.pool.max_connections is %d)", p.Route, p.Limit),
				Since:   now.Add(-m.ReportAge - time.Duration(p.Age)*time.Millisecond),
			})
		}
	}
	return problems
}
