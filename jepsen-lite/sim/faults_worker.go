package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to workers.
var workerFaults = []Fault{
	{"kill-worker", "a worker crashes and restarts at another address", (*lab).killWorker},
	{"swap-workers", "two workers crash and restart with each other's addresses", (*lab).swapWorkers},
	{"storm", "all workers crash and re-register simultaneously", (*lab).storm},
}

func (l *lab) killWorker(ctx context.Context) (string, error) {
	w := l.workers[l.fate.IntN(len(l.workers))]
	return w.name, l.replaceWorkers(ctx, map[string]string{w.name: fmt.Sprintf("%s:%d", w.host(), 9000+l.fate.IntN(1000))})
}

func (l *lab) swapWorkers(ctx context.Context) (string, error) {
	order := l.fate.Perm(len(l.workers))
	a, b := l.workers[order[0]], l.workers[order[1]]
	return a.name + " " + b.name, l.replaceWorkers(ctx, map[string]string{a.name: b.address, b.name: a.address})
}

func (l *lab) storm(ctx context.Context) (string, error) {
	addresses := map[string]string{}
	for _, w := range l.workers {
		addresses[w.name] = w.address
	}
	return "all workers", l.replaceWorkers(ctx, addresses)
}

// replaceWorkers kills workers, and starts them again at these addresses. It waits until all replicas
// know that.
func (l *lab) replaceWorkers(ctx context.Context, addresses map[string]string) error {
	began := time.Now()
	for _, w := range l.workers {
		if addresses[w.name] != "" {
			w.kill()
		}
	}
	if err := l.moment(ctx, 0, 2*time.Second); err != nil {
		return err
	}
	for i, w := range l.workers {
		address := addresses[w.name]
		if address == "" {
			continue
		}
		next, err := l.startWorker(w.name, address)
		if err != nil {
			return err
		}
		l.workers[i] = next
	}
	err := l.wait(ctx, patience, l.allRegistered)
	for name := range addresses {
		l.record.Add(history.Operation{Kind: history.Down, Who: name, Began: began, Ended: time.Now()})
	}
	return err
}
