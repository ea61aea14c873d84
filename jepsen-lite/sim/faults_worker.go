package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// workerFaults affect workers.
var workerFaults = []Fault{
	{"kill-worker", "a worker crashes and restarts at another address", (*simRunner).killWorker},
	{"swap-workers", "two workers crash and restart with each other's addresses", (*simRunner).swapWorkers},
	{"storm", "all workers crash and re-register simultaneously", (*simRunner).restartAllWorkers},
}

func (sr *simRunner) killWorker(ctx context.Context) (string, error) {
	w := sr.workers[sr.rng.IntN(len(sr.workers))]
	return w.name, sr.replaceWorkers(ctx, map[string]string{w.name: fmt.Sprintf("%s:%d", w.host(), 9000+sr.rng.IntN(1000))})
}

func (sr *simRunner) swapWorkers(ctx context.Context) (string, error) {
	order := sr.rng.Perm(len(sr.workers))
	a, b := sr.workers[order[0]], sr.workers[order[1]]
	return a.name + " " + b.name, sr.replaceWorkers(ctx, map[string]string{a.name: b.address, b.name: a.address})
}

func (sr *simRunner) restartAllWorkers(ctx context.Context) (string, error) {
	addresses := map[string]string{}
	for _, w := range sr.workers {
		addresses[w.name] = w.address
	}
	return "all workers", sr.replaceWorkers(ctx, addresses)
}

// replaceWorkers kills workers and restarts them at the given addresses, which are keyed by worker
// name. It waits until all replicas route to them.
func (sr *simRunner) replaceWorkers(ctx context.Context, addresses map[string]string) error {
	began := time.Now()
	for _, w := range sr.workers {
		if addresses[w.name] != "" {
			w.kill()
		}
	}
	if err := sr.randomDelay(ctx, 0, 2*time.Second); err != nil {
		return err
	}
	for i, w := range sr.workers {
		address := addresses[w.name]
		if address == "" {
			continue
		}
		next, err := sr.startWorker(w.name, address)
		if err != nil {
			return err
		}
		sr.workers[i] = next
	}
	err := sr.poll(ctx, stepTimeout, sr.allRegistered)
	for name := range addresses {
		sr.record.Add(history.Operation{Kind: history.Down, Who: name, Began: began, Ended: time.Now()})
	}
	return err
}
