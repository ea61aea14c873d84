package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp/client"
)

// routeFaults start a worker under a route that is registered differently.
var routeFaults = []Fault{
	{"replace-worker", "a worker is suspended, or cut off alone or with a replica, and is replaced at another address; it then returns and undeploys", onSteadyWorker((*simRunner).replaceAbsentWorker)},
	{"duplicate-worker", "a second instance with a running worker's route and other applications starts on the same or another host, and stops", onSteadyWorker((*simRunner).duplicateWorker)},
	{"reconfigure-leaderless", "a worker restarts with other settings while two replicas are down, and the third must serve it", onSteadyWorker((*simRunner).reconfigureWithoutQuorum)},
}

// onSteadyWorker injects a fault into a random production worker, once all workers are in service. The
// operator waits meanwhile, because a removal would free the route.
func onSteadyWorker(inject func(*simRunner, context.Context, *worker) error) func(*simRunner, context.Context) (string, error) {
	return func(sr *simRunner, ctx context.Context) (string, error) {
		defer sr.pauseOperator()()
		w := sr.workers[sr.rng.IntN(workers)]
		if err := sr.awaitSteadyWorkers(ctx); err != nil {
			return w.name, err
		}
		return w.name, inject(sr, ctx, w)
	}
}

// unusedHost returns an IP address that no worker has had.
func (sr *simRunner) unusedHost() string {
	sr.newHosts++
	return fmt.Sprintf("10.1.%d.%d", sr.newHosts/256, sr.newHosts%256)
}

func (sr *simRunner) replaceAbsentWorker(ctx context.Context, old *worker) error {
	began, next := time.Now(), old.workerConfig
	host := sr.unusedHost()
	next.address = host + ":8080"

	majority, lostHosts, resume := sr.replicas, []string{old.host()}, func() {}
	var links []memnet.Link
	var cuts []history.Operation
	switch sr.rng.IntN(3) {
	case 0: // no message times out, so the worker keeps its connections
		resume = old.suspend()
	case 1: // the worker keeps its connection to one replica
		lost := sr.randomReplica(sr.rng)
		majority, lostHosts = sr.replicasExcept(lost), append(lostHosts, lost.Host)
		links = memnet.Between(lost.Host, host, 0)
		for _, r := range majority {
			cuts = append(cuts, history.Operation{Who: lost.Name, Via: r.Name})
		}
	}
	for _, r := range majority {
		for _, lost := range lostHosts {
			links = append(links, memnet.Between(r.Host, lost, 0)...)
		}
	}
	holder := old
	err := sr.partitionAround(links, func() error {
		w, err := sr.startWorker(next)
		if err != nil {
			return err
		}
		holder, sr.workers[sr.indexOfWorker(w.name)] = w, w
		return sr.poll(ctx, stepTimeout, func() error { return checkRoutedBy(majority[0], w) })
	}, cuts...)
	resume()
	defer old.kill()

	err = errors.Join(err, sr.randomDelay(ctx, 0, 2*statusPeriod))
	_ = old.client.Undeploy(ctx, "", shopPath) // like a container, it proceeds whatever the replicas reply
	err = errors.Join(err, sr.awaitWorkers(ctx, began, []workerConfig{next}))
	sr.recordHolder(ctx, holder)
	old.unregister(ctx)
	sr.recordHolder(ctx, holder)
	return err
}

func (sr *simRunner) duplicateWorker(ctx context.Context, holder *worker) error {
	cfg := holder.workerConfig
	cfg.address, cfg.load = holder.host()+":7001", nil
	if sr.rng.IntN(2) == 0 {
		cfg.address = sr.unusedHost() + ":8080"
	}
	// With a common application, the duplicate removes single contexts. Otherwise it removes the whole worker.
	cfg.contexts = []client.Context{{Path: sites.DuplicatePath}}
	if sr.rng.IntN(2) == 0 {
		cfg.contexts = append(cfg.contexts, client.Context{Path: shopPath})
	}
	duplicate, err := sr.startWorker(cfg)
	if err != nil {
		return err
	}
	err = sr.randomDelay(ctx, statusPeriod/2, 4*statusPeriod)
	duplicate.unregister(ctx)
	duplicate.kill()
	sr.recordHolder(ctx, holder)
	return err
}

func (sr *simRunner) reconfigureWithoutQuorum(ctx context.Context, old *worker) error {
	survivor := sr.randomReplica(sr.rng)
	began, next := time.Now(), []workerConfig{old.workerConfig}
	next[0].hasOtherSettings = !old.hasOtherSettings
	current := func() *worker { return sr.workers[sr.indexOfWorker(old.name)] }
	err := sr.restartAround(killReplica, func() error {
		if err := sr.expectLeaderless(ctx, survivor); err != nil {
			return err
		}
		sr.shutDownWorkers(ctx, next)
		err := sr.replaceWorkers(ctx, next)
		sr.awaitRecovery(ctx, history.WorkersAgain+" without a quorum on "+survivor.Name, newWorkerWithin, func() error {
			return errors.Join(checkRoutedBy(survivor, current()), sites.CheckBeliefs([]sites.Belief{compareRouted(survivor, current())}))
		})
		return err
	}, sr.replicasExcept(survivor)...)
	err = errors.Join(err, sr.poll(ctx, stepTimeout, sr.checkLeader), sr.awaitWorkers(ctx, began, next))
	sr.recordHolder(ctx, current())
	return err
}

// recordHolder compares the holder of a route with the state and the routing table of every replica.
func (sr *simRunner) recordHolder(ctx context.Context, w *worker) {
	sites.RecordHolder(ctx, sr.record, statusPeriod, func() []sites.Belief {
		list := slices.DeleteFunc(sr.compareBeliefs(), func(b sites.Belief) bool { return b.Worker != w.name })
		for _, r := range sr.replicas {
			list = append(list, compareRouted(r, w))
		}
		return list
	})
}

// compareRouted compares a worker with the record by which a replica routes to it.
func compareRouted(r *Replica, w *worker) sites.Belief {
	routed := r.process.Load().router.table.Load().Record(fsm.JVMRoute(w.name))
	return sites.Belief{Worker: w.name, Replica: r.Name, Believed: w.describeBelief(), Stored: describeStored(routed)}
}
