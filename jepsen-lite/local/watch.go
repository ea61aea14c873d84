package local

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// pollTimeout is how long the observer waits for a replica, so that a frozen replica does not block
// the polling of the others.
const pollTimeout = 500 * time.Millisecond

// runObserver polls the replicas until the workload stops. It records the leader, the alarms,
// the reachability of workers, and the registrations that INFO shows.
func (l *localRunner) runObserver(ctx context.Context) {
	w, began := workload.NewWatch(l.record), time.Now()
	defer w.End()
	for n := 0; l.workload.AwaitDue(began, n, 5); n++ {
		r := l.replicas[n%len(l.replicas)]
		l.watchStatus(ctx, w, r)
		l.watchReach(ctx, w, r)
		l.readInfo(ctx, r)
	}
}

// watchStatus records the leader that the replicas report, and the alarms of the sampled one.
func (l *localRunner) watchStatus(ctx context.Context, w *workload.Watch, sampled *localcluster.Replica) {
	var named []string
	asked := time.Now()
	for _, r := range l.replicas {
		l.timedQuery(ctx, r, "", func(ctx context.Context) {
			if s, err := r.Status(ctx); err == nil {
				named = append(named, s.Cluster.Leader)
				if r == sampled {
					l.recordAlarms(asked, r.Name, s.Problems, &s.Workers)
				}
			}
		})
	}
	w.Leader(asked, len(l.replicas), named)
}

// recordAlarms records the applications that have a problem. The problems name only the first few.
func (l *localRunner) recordAlarms(asked time.Time, replica string, problems []api.Problem, sums *api.WorkerSums) {
	hasProblem := func(code string) bool {
		return slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == code })
	}
	o := history.Operation{Kind: history.Alarms, Via: replica, Began: asked, Ended: time.Now(), Outcome: history.OK}
	o.Lagging = slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == problem.Lagging && p.Replica == replica })
	if hasProblem(problem.ApplicationFailing) {
		for _, f := range sums.Failing {
			o.Failing = append(o.Failing, f.Context)
		}
	}
	if hasProblem(problem.NoUsableWorker) {
		for _, u := range sums.Unavailable {
			o.Unavailable = append(o.Unavailable, u.Context)
		}
	}
	l.record.Add(o)
}

func (l *localRunner) watchReach(ctx context.Context, w *workload.Watch, r *localcluster.Replica) {
	asked := time.Now()
	l.timedQuery(ctx, r, "", func(ctx context.Context) {
		list, _ := r.Workers(ctx) // empty if the replica is down
		for _, k := range list {
			if can, said := k.Reachable[r.Name]; said {
				w.Reach(asked, r.Name, k.Route, can)
			}
		}
	})
}

// timedQuery runs a query with pollTimeout, and records a history.Late operation if the query is
// slow. A query normally takes a few milliseconds, so a slow one suggests an overloaded host, on
// which replicas also miss their deadlines.
func (l *localRunner) timedQuery(ctx context.Context, r *localcluster.Replica, what string, question func(context.Context)) {
	const long = 100 * time.Millisecond
	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	o := history.Operation{Kind: history.Late, Who: r.Name, What: what, Began: time.Now()}
	question(limited)
	if o.Ended = time.Now(); o.Ended.Sub(o.Began) > long {
		l.record.Add(o)
	}
}

func (l *localRunner) readInfo(ctx context.Context, r *localcluster.Replica) {
	l.timedQuery(ctx, r, history.OfLeader, func(ctx context.Context) {
		workload.ReadInfo(ctx, localcluster.Send, workload.Replica{Name: r.Name, MCMP: r.MCMP}, l.record, l.observedWorkers()...)
	})
}

// observedWorkers returns the workers whose registrations the observer reads: all deployers, whose
// registrations change often, and up to three other workers.
func (l *localRunner) observedWorkers() (names []string) {
	for _, s := range l.deployerServers {
		names = append(names, s.Name)
	}
	for i := range min(3, l.Workers) {
		names = append(names, fmt.Sprintf("w%d", i+1))
	}
	return names
}
