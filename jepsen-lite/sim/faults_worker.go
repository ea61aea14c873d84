package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// workerFaults affect workers.
var workerFaults = []Fault{
	{"kill-worker", "a worker crashes and restarts at another address", (*simRunner).killWorker},
	{"swap-workers", "two workers crash and restart with each other's addresses", (*simRunner).swapWorkers},
	{"storm", "all workers crash and re-register simultaneously", (*simRunner).killAllWorkers},
	{"restart-workers", "one or all production workers shut down gracefully and restart, sometimes with other aliases", (*simRunner).restartWorkers},
	{"restart-without-quorum", "the same while two replicas are down", (*simRunner).restartWithoutQuorum},
}

func (sr *simRunner) killWorker(ctx context.Context) (string, error) {
	w := sr.workers[sr.rng.IntN(len(sr.workers))]
	next := w.workerConfig
	next.address = fmt.Sprintf("%s:%d", w.host(), 9000+sr.rng.IntN(1000))
	return w.name, sr.crashWorkers(ctx, next)
}

func (sr *simRunner) swapWorkers(ctx context.Context) (string, error) {
	order := sr.rng.Perm(workers)
	a, b := sr.workers[order[0]].workerConfig, sr.workers[order[1]].workerConfig
	a.address, b.address = b.address, a.address
	return a.name + " " + b.name, sr.crashWorkers(ctx, a, b)
}

func (sr *simRunner) killAllWorkers(ctx context.Context) (string, error) {
	var next []workerConfig
	for _, w := range sr.workers {
		next = append(next, w.workerConfig)
	}
	return "all workers", sr.crashWorkers(ctx, next...)
}

// crashWorkers kills workers and restarts them with the given configurations.
func (sr *simRunner) crashWorkers(ctx context.Context, next ...workerConfig) error {
	began := time.Now()
	return errors.Join(sr.replaceWorkers(ctx, next), sr.awaitWorkers(ctx, began, next))
}

// restartWorkers does not count the shutdown as downtime, because it must not fail any request.
func (sr *simRunner) restartWorkers(ctx context.Context) (string, error) {
	who, next := sr.planRestart()
	sr.shutDownWorkers(ctx, next)
	return who, sr.crashWorkers(ctx, next...)
}

// restartWithoutQuorum restarts workers that can reach only a replica that commits nothing. That
// replica stops routing to them on its own, and must route to them again once they are back.
func (sr *simRunner) restartWithoutQuorum(ctx context.Context) (string, error) {
	survivor := sr.randomReplica(sr.rng)
	others := sr.replicasExcept(survivor)
	who, next := sr.planRestart()
	began := time.Now()
	err := sr.restartAround(killReplica, func() error {
		if err := sr.randomDelay(ctx, 0, 2*time.Second); err != nil {
			return err
		}
		sr.shutDownWorkers(ctx, next)
		return errors.Join(sr.replaceWorkers(ctx, next), sr.randomDelay(ctx, 0, 3*statusPeriod))
	}, others...)
	return fmt.Sprintf("%s %s %s", who, others[0].Name, others[1].Name), errors.Join(err, sr.awaitWorkers(ctx, began, next))
}

// planRestart chooses the workers of a graceful restart, and returns their names and next
// configurations.
func (sr *simRunner) planRestart() (who string, next []workerConfig) {
	chosen := sr.workers[:workers]
	if sr.rng.IntN(3) > 0 {
		chosen = []*worker{sr.workers[sr.rng.IntN(len(sr.workers))]}
	}
	var names []string
	for _, w := range chosen {
		c := w.workerConfig
		if sr.rng.IntN(3) == 0 {
			c.aliases = [][]string{nil, {feature.Host, "shop.example"}, {feature.Host, "shop.example", w.name + ".example"}}[sr.rng.IntN(3)]
		}
		names, next = append(names, w.name), append(next, c)
	}
	return strings.Join(names, " "), next
}

func (sr *simRunner) indexOfWorker(name string) int {
	return slices.IndexFunc(sr.workers, func(w *worker) bool { return w.name == name })
}

// shutDownWorkers unregisters workers, and gives them some time to complete their requests.
func (sr *simRunner) shutDownWorkers(ctx context.Context, list []workerConfig) {
	sr.workersRestart.Store(true)
	var group sync.WaitGroup
	for _, c := range list {
		group.Go(func() { sr.workers[sr.indexOfWorker(c.name)].unregister(ctx) })
	}
	group.Wait()
	_ = sr.randomDelay(ctx, 0, time.Second) // the next step also notices that ctx is done
}

// replaceWorkers kills workers, and starts them with the given configurations after a delay.
func (sr *simRunner) replaceWorkers(ctx context.Context, next []workerConfig) error {
	sr.workersRestart.Store(true)
	for _, c := range next {
		sr.workers[sr.indexOfWorker(c.name)].kill()
	}
	if err := sr.randomDelay(ctx, 0, 2*time.Second); err != nil {
		return err
	}
	for _, c := range next {
		w, err := sr.startWorker(c)
		if err != nil {
			return err
		}
		sr.workers[sr.indexOfWorker(c.name)] = w
	}
	return nil
}

// awaitWorkers waits until all replicas know the restarted workers, and records their downtime.
func (sr *simRunner) awaitWorkers(ctx context.Context, began time.Time, restarted []workerConfig) error {
	defer sr.workersRestart.Store(false)
	err := sr.poll(ctx, stepTimeout, sr.allRegistered)
	for _, c := range restarted {
		sr.record.Add(history.Operation{Kind: history.Down, Who: c.name, Began: began, Ended: time.Now()})
	}
	return err
}
