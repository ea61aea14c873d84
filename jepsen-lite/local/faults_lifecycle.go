package local

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// lifecycleFaults are the ordinary events in the life of a worker. The workers send the messages of
// mod_cluster's Java client: DISABLE-APP, STOP-APP and REMOVE-APP, and after a start CONFIG and
// whatever INFO shows to be missing.
var lifecycleFaults = []Fault{
	{Name: "restart-worker", Text: "a worker restarts gracefully, sometimes with another port or other aliases", inject: (*localRunner).restartOneWorker},
	{Name: "restart-workers", Text: "all workers of an application restart gracefully at the same time", inject: (*localRunner).restartShop},
	{Name: "restart-leaderless", Text: "two workers restart gracefully while a majority of the replicas is down", inject: (*localRunner).restartWithoutQuorum},
	{Name: "stop-application", Text: "an application is stopped on all of its workers", inject: (*localRunner).stopApplication},
}

// shutDown stops workers gracefully and simultaneously. It returns the time at which the first of
// them stopped accepting requests. Before that, no request may fail.
func shutDown(ctx context.Context, workers ...*worker) time.Time {
	var all sync.WaitGroup
	for _, w := range workers {
		all.Go(func() { w.MCMP.Shutdown(ctx) }) // like WildFly, the worker stops whatever the replies are
	}
	all.Wait()
	stopped := time.Now()
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	for _, w := range workers {
		all.Go(func() { w.Leave(ctx) })
	}
	all.Wait()
	return stopped
}

// randomStart returns how a worker starts again: usually unchanged, but sometimes on another port
// or with other aliases.
func (l *localRunner) randomStart(w *worker) workerStart {
	start := sameStart(w)
	switch l.rng.IntN(4) {
	case 0:
		start.listen = ""
	case 1:
		start.otherAliases = true
	}
	return start
}

func sameStart(w *worker) workerStart {
	return workerStart{listen: w.Address.String(), hasOtherSettings: w.hasOtherSettings}
}

// awaitReturn waits until every replica routes to the workers, and records them as down from the
// given time until then. It gives up silently, because the following inspection reports that.
func (l *localRunner) awaitReturn(ctx context.Context, since time.Time, workers ...*worker) {
	ctx, cancel := context.WithTimeout(ctx, workload.ConvergeWithin)
	defer cancel()
	l.awaitRoutable(ctx, workers...)
	for _, w := range workers {
		l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, Began: since, Ended: time.Now()})
	}
}

func (l *localRunner) restartGracefully(ctx context.Context, workers ...*worker) (err error) {
	stopped := shutDown(ctx, workers...)
	for i, w := range workers {
		if workers[i], err = l.replaceWorker(w, l.randomStart(w)); err != nil {
			return err
		}
	}
	l.awaitReturn(ctx, stopped, workers...)
	return nil
}

func (l *localRunner) randomShopWorker() *worker { return l.workers[l.rng.IntN(len(l.workers))] }

// registeredWorkerOf returns the worker that registers feature.API or feature.Solo.
func (l *localRunner) registeredWorkerOf(app string) *worker {
	return l.others[slices.IndexFunc(l.others, func(w *worker) bool { return w.spec.App == app && !w.spec.Static })]
}

func (l *localRunner) restartOneWorker(ctx context.Context) (string, error) {
	w := l.randomShopWorker()
	return w.Name, l.restartGracefully(ctx, w)
}

func (l *localRunner) restartShop(ctx context.Context) (string, error) {
	return "all workers", l.restartGracefully(ctx, slices.Clone(l.workers)...)
}

// restartWithoutQuorum restarts a worker of feature.Shop and the only worker of feature.Solo while
// there is no quorum. The latter returns unchanged, so the surviving replicas must serve it again
// even before the quorum returns.
func (l *localRunner) restartWithoutQuorum(ctx context.Context) (string, error) {
	return l.restartLeaderless(ctx, func(*worker, *workerStart) {})
}

// restartLeaderless implements restartWithoutQuorum. The callback can change how each worker starts.
func (l *localRunner) restartLeaderless(ctx context.Context, change func(*worker, *workerStart)) (string, error) {
	defer l.pauseOperator(ctx)()
	var replicas []*localcluster.Replica
	for _, i := range l.rng.Perm(len(l.replicas)) {
		replicas = append(replicas, l.replicas[i])
	}
	majority, survivor := replicas[:len(replicas)/2+1], replicas[len(replicas)-1]
	workers := []*worker{l.randomShopWorker(), l.registeredWorkerOf(feature.Solo)}
	starts := []workerStart{l.randomStart(workers[0]), sameStart(workers[1])}
	stopped := time.Now()
	err := l.restartAround(ctx, (*localcluster.Replica).Kill, func() error {
		err := localcluster.Wait(ctx, "the loss of quorum", func() error { return hasNoLeader(survivor)(ctx) })
		if err != nil {
			return err
		}
		// Let the survivor notice that no election can succeed, and hear from the workers again.
		syncutil.Sleep(ctx, 3*time.Second)
		stopped = shutDown(ctx, workers...)
		for i, w := range workers {
			change(w, &starts[i])
			if w, err = l.replaceWorker(w, starts[i]); err != nil {
				return err
			}
			workers[i] = w
		}
		l.runProbes(ctx, slices.DeleteFunc(l.probes(nil), func(p workload.Probe) bool { return p.App != feature.Solo }))
		return nil
	}, majority...)
	l.awaitReturn(ctx, stopped, workers...)
	return joinNames(majority), err
}

// stopApplication stops feature.Shop or feature.Solo on its workers, as a failed deployment does.
func (l *localRunner) stopApplication(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	workers := l.workers
	if l.rng.IntN(2) == 0 {
		workers = []*worker{l.registeredWorkerOf(feature.Solo)}
	}
	app := workers[0].spec.App
	// The errors are ignored, because a worker repairs a failed message in its next status period.
	for _, w := range workers {
		w.MCMP.StopContext(ctx, "", app)
	}
	l.inspect(ctx, workers...)
	for _, w := range workers {
		w.MCMP.Deploy(ctx, "", app)
	}
	return app, l.awaitRoutable(ctx, workers...)
}
