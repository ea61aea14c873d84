package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
)

// swappingSites are the only workers of two sites with one path. They run only during swapSitesAfter.
var swappingSites = []feature.Worker{
	{Name: "store1", App: "/front", Host: "store.test"},
	{Name: "intranet1", App: "/front", Host: "intranet.test"},
}

// bootTime is how long a restarted worker accepts connections before it registers. It exceeds the
// interval between health checks.
const bootTime = 6 * time.Second

func (l *localRunner) swapSites(ctx context.Context) (string, error) {
	return "two sites", l.swapSitesAfter(ctx, func(killWorkers func() error) error { return killWorkers() })
}

func (l *localRunner) swapSitesWithReplicas(ctx context.Context) (string, error) {
	replicas := l.cluster.Running()
	if l.rng.IntN(3) == 0 {
		replicas = []*localcluster.Replica{l.randomReplica()}
	}
	return joinNames(replicas), l.swapSitesAfter(ctx, func(killWorkers func() error) error {
		return l.restartAround(ctx, (*localcluster.Replica).Kill, killWorkers, replicas...)
	})
}

// swapSitesAfter starts the workers of two sites and calls crash, which must kill them. Once every
// replica has found them unreachable, they restart with each other's addresses.
func (l *localRunner) swapSitesAfter(ctx context.Context, crash func(killWorkers func() error) error) error {
	defer l.pauseOperator(ctx)()
	var workers []*worker
	err := l.startWorkers(ctx, swappingSites, &workers)
	began := time.Now()
	defer func() {
		shutDown(ctx, workers...)
		for _, w := range workers {
			l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, Began: began, Ended: time.Now()})
		}
	}()
	if err != nil {
		return err
	}
	err = crash(func() error {
		for _, w := range workers {
			w.Kill()
		}
		return nil
	})
	if err != nil {
		return err
	}

	visitors := runner.NewWorkload()
	defer visitors.Stop()
	visitors.Go(func() {
		for visitors.Pause(100 * time.Millisecond) {
			l.visitSwappingSites(ctx, history.MovingSite)
		}
	})
	err = localcluster.Wait(ctx, "the workers to be unreachable", func() error { return l.checkSeenDead(ctx, workers) })
	if err != nil {
		return err
	}
	if err := l.restartSwapped(ctx, workers); err != nil {
		return err
	}
	l.visitSwappingSites(ctx, history.RunningSite)
	return nil
}

// restartSwapped replaces the two workers in the list. Both accept connections before the first registers.
func (l *localRunner) restartSwapped(ctx context.Context, workers []*worker) error {
	addresses := []string{workers[1].Address.String(), workers[0].Address.String()}
	for i, address := range addresses {
		w, err := l.newWorker(workers[i].spec, false, workerStart{listen: address})
		if err != nil {
			return err
		}
		workers[i] = w
	}
	err := syncutil.Sleep(ctx, bootTime)
	workers[0].Register()
	err = errors.Join(err, syncutil.Sleep(ctx, l.randomDuration(0, 3*l.statusPeriod())))
	workers[1].Register()
	l.awaitRecovery(ctx, history.WorkersAgain+" at swapped addresses", 3*l.statusPeriod(), func(ctx context.Context) error {
		return l.awaitRoutable(ctx, workers...)
	})
	return errors.Join(err, l.awaitRoutable(ctx, workers...))
}

// checkSeenDead returns an error unless every replica reports the workers as unreachable.
func (l *localRunner) checkSeenDead(ctx context.Context, workers []*worker) error {
	for _, r := range l.cluster.Running() {
		list, err := r.Workers(ctx)
		if err != nil {
			return err
		}
		for _, w := range workers {
			isSeenDead := slices.ContainsFunc(list, func(listed api.Worker) bool {
				reachable, known := listed.Reachable[r.Name]
				return listed.Route == w.Name && known && !reachable
			})
			if !isSeenDead {
				return fmt.Errorf("%s does not report %s as unreachable", r.Name, w.Name)
			}
		}
	}
	return nil
}

// visitSwappingSites requests each site through each replica, with and without a session.
func (l *localRunner) visitSwappingSites(ctx context.Context, kind history.Kind) {
	for _, r := range l.cluster.Running() {
		for _, site := range swappingSites {
			for _, cookie := range []string{"", "JSESSIONID=visitor." + site.Name} {
				o := l.requestSite(ctx, r, site.Host, site.App, cookie)
				o.Kind, o.Want = kind, site.Name
				l.record.Add(o)
			}
		}
	}
}
