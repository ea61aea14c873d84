package server

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/allowdir"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// configureFiles sets the files to which rules can refer. The latest argument is the configuration as it
// was loaded; its files are protected even if they take effect only after a restart.
func configureFiles(policy *allowdir.Policy, running, latest *config.Config) {
	protected := slices.Concat(running.OwnFiles(), latest.OwnFiles())
	slices.Sort(protected)
	policy.Configure(allowdir.Config{Allowed: running.Traffic.AllowedDirectories, DataDir: running.Replica.DataDir, Protected: slices.Compact(protected)})
}

func proxyCompression(c config.Compression) proxy.Compression {
	return proxy.Compression{MinBytes: int64(c.MinBytes), MediaTypes: c.Patterns(), GzipLevel: c.GzipLevel, MaxConcurrent: c.MaxConcurrent}
}

// unusableRoots lists this replica's unusable roots for its report.
func (s *Server) unusableRoots() (list []raftnode.UnusableRoot) {
	for _, r := range s.proxy.UnusableRoots() {
		list = append(list, raftnode.UnusableRoot{Root: r.Root, Reason: r.Reason, Age: time.Since(r.Since).Milliseconds()})
	}
	return list
}

// rootProblems returns a problem for each unusable root of each reachable replica.
func rootProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, r := range m.Report.Roots {
			problems = append(problems, raftnode.Problem{
				Code:    problem.RootUnusable,
				Replica: m.Name,
				Detail:  fmt.Sprintf("cannot serve static files from %s: %s", r.Root, r.Reason),
				Since:   now.Add(-m.ReportAge - time.Duration(r.Age)*time.Millisecond),
			})
		}
	}
	return problems
}
