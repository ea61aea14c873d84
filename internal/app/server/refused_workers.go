package server

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/raftnode"
)

// maxRefused is how many refused workers `quorate status` names.
const maxRefused = 10

// refused lists the workers that this replica has refused lately, for the others.
func (s *Server) refused() (list []raftnode.Refused) {
	for _, r := range s.mcmp.Refused() {
		if len(list) < maxRefused {
			list = append(list, raftnode.Refused{Worker: r.Worker, Source: r.Source, Why: r.Why, Age: time.Since(r.At).Milliseconds()})
		}
	}
	return list
}

// refusals makes a problem of each worker that a replica has refused.
func refusals(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, r := range refusedWorkers(members, now) {
		problems = append(problems, raftnode.Problem{Code: problem.WorkerRefused, Since: r.Since,
			Detail: "worker " + cmp.Or(r.Worker, "without a name") + " from " + r.Source + " refused: " + r.Why})
	}
	return problems
}

// refusedWorkers lists the workers that a replica has refused. Most workers send the same to all replicas, so a worker is
// named once.
func refusedWorkers(members []raftnode.Member, now time.Time) (list []admin.RefusedWorker) {
	var all []raftnode.Refused
	for _, m := range members {
		for _, r := range m.Report.Refused {
			r.Age += m.ReportAge.Milliseconds()
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b raftnode.Refused) int { return cmp.Compare(a.Age, b.Age) })
	type worker struct{ name, source string }
	named := map[worker]bool{}
	for _, r := range all {
		if who := (worker{r.Worker, r.Source}); !named[who] && len(named) < maxRefused {
			named[who] = true
			list = append(list, admin.RefusedWorker{Worker: r.Worker, Source: r.Source, Why: r.Why, Since: now.Add(-time.Duration(r.Age) * time.Millisecond).UTC()})
		}
	}
	return list
}
