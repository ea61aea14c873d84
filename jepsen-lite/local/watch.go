package local

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// lookTime is how long who watches waits for a replica. One that is frozen must not hide the others.
const lookTime = 500 * time.Millisecond

// watch records what the replicas say, until the lab stops: who leads, whom they can reach, and
// what INFO tells of the workers.
func (l *lab) watch(ctx context.Context) {
	w, began := workload.NewWatch(l.record), time.Now()
	defer w.End()
	for n := 0; l.next(began, n, 5); n++ {
		l.watchLeader(ctx, w)
		r := l.replicas[n%len(l.replicas)]
		l.watchReach(ctx, w, r)
		l.readInfo(ctx, r)
	}
}

func (l *lab) watchLeader(ctx context.Context, w *workload.Watch) {
	var named []string
	asked := time.Now()
	for _, r := range l.replicas {
		l.ask(ctx, r, "", func(ctx context.Context) {
			if s, err := r.Status(ctx); err == nil {
				named = append(named, s.Cluster.Leader)
			}
		})
	}
	w.Leader(asked, len(l.replicas), named)
}

func (l *lab) watchReach(ctx context.Context, w *workload.Watch, r *localcluster.Replica) {
	asked := time.Now()
	l.ask(ctx, r, "", func(ctx context.Context) {
		list, _ := r.Workers(ctx) // none from one that does not run
		for _, k := range list {
			if can, said := k.Reachable[r.Name]; said {
				w.Reach(asked, r.Name, k.Route, can)
			}
		}
	})
}

// ask gives a replica lookTime to answer a question. Usually it needs a few milliseconds. If it needs
// long, this machine is busy, and whatever a replica promises to do soon is late, too.
func (l *lab) ask(ctx context.Context, r *localcluster.Replica, what string, question func(context.Context)) {
	const long = 100 * time.Millisecond
	limited, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	o := history.Operation{Kind: history.Late, Who: r.Name, What: what, Began: time.Now()}
	question(limited)
	if o.Ended = time.Now(); o.Ended.Sub(o.Began) > long {
		l.record.Add(o)
	}
}

func (l *lab) readInfo(ctx context.Context, r *localcluster.Replica) {
	l.ask(ctx, r, history.OfLeader, func(ctx context.Context) {
		workload.ReadInfo(ctx, localcluster.Send, workload.Replica{Name: r.Name, MCMP: r.MCMP}, l.record, l.looked()...)
	})
}

// looked are the workers that readers look for: those that change much, and some others.
func (l *lab) looked() (names []string) {
	for _, s := range l.sites {
		names = append(names, s.Name)
	}
	for i := range min(3, l.Workers) {
		names = append(names, fmt.Sprintf("w%d", i+1))
	}
	return names
}
