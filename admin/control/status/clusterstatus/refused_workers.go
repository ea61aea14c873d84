package clusterstatus

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
)

// MaxRefused is the number of rejected workers that `quorate status` lists.
const MaxRefused = 10

// refusalProblems returns a problem for each worker that any replica has rejected.
func refusalProblems(a *analysis) (problems []api.Problem) {
	for _, r := range refusedWorkers(a.State, a.Members, a.Now) {
		problems = append(problems, api.Problem{Code: problem.WorkerRefused, Since: r.Since,
			Detail: "worker " + cmp.Or(r.Worker, "without a name") + " from " + r.Source + " refused: " + r.Why})
	}
	return problems
}

// refusedWorkers lists the workers that a reachable replica has rejected, and that have not registered
// since. Workers usually send the same messages to all replicas, so duplicates are removed.
func refusedWorkers(s *fsm.State, members []raftnode.Member, now time.Time) (list []api.RefusedWorker) {
	var all []raftnode.Refused
	for _, m := range members {
		for _, r := range m.Report.Refused {
			r.Age += m.ReportAge.Milliseconds()
			if m.Reachable && !hasRegisteredSince(s, r, now) {
				all = append(all, r)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b raftnode.Refused) int { return cmp.Compare(a.Age, b.Age) })
	type worker struct{ name, source string }
	named := map[worker]bool{}
	for _, r := range all {
		if who := (worker{r.Worker, r.Source}); !named[who] && len(named) < MaxRefused {
			named[who] = true
			list = append(list, api.RefusedWorker{Worker: r.Worker, Source: r.Source, Why: r.Why, Since: now.Add(-time.Duration(r.Age) * time.Millisecond).UTC()})
		}
	}
	return list
}

// hasRegisteredSince reports whether a rejected worker has since registered, possibly through another
// replica. It allows for a second of clock skew, because a message can be rejected right after CONFIG.
func hasRegisteredSince(s *fsm.State, r raftnode.Refused, now time.Time) bool {
	n := s.Node(fsm.JVMRoute(r.Worker))
	if n == nil || n.Removed != 0 {
		return false
	}
	refusedAt := now.UnixMilli() - r.Age
	return n.Source == r.Source && n.Since > refusedAt+time.Second.Milliseconds()
}
