package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp/client"
)

// siteFaults partition a whole site while its workers redeploy applications.
var siteFaults = []Fault{
	{"cut-site", "a site is partitioned for 3 to 9 s, in one or both directions or from one other site, while workers redeploy", (*simRunner).cutSite},
	{"restart-in-cut-site", "the same for about 11 s, and the site's replica is killed and restarted meanwhile", (*simRunner).restartInCutSite},
	{"cut-site-until-expiry", "the same without a restart for about 28 s, so that the other sites remove the site's workers", (*simRunner).cutSiteUntilExpiry},
	{"cut-site-for-minutes", "the same for 6 minutes, so that the records of the removed workers also expire; runs only if `--faults` names it", (*simRunner).cutSiteForMinutes},
	{"new-worker-in-cut-site", "a site is partitioned for about 10 s, and a new worker must be served by the site's replica meanwhile", (*simRunner).startWorkerInCutSite},
}

// optInFaults lists the faults that run only if --faults names them.
var optInFaults = []string{"cut-site-for-minutes"}

// newWorkerWithin is how long a replica can take to serve a worker that starts together with a
// partition: it first waits for an election, and the worker then needs three status periods.
const newWorkerWithin = leaderWithin + 3*statusPeriod

func (sr *simRunner) cutSite(ctx context.Context) (string, error) {
	return sr.partitionSite(ctx, func(*site) error { return sr.randomDelay(ctx, 3*time.Second, 9*time.Second) })
}

func (sr *simRunner) restartInCutSite(ctx context.Context) (string, error) {
	return sr.partitionSite(ctx, func(s *site) error {
		// The restart is short, so that it usually falls between two STATUS messages of a worker.
		downtime := func() error { return sr.randomDelay(ctx, 0, statusPeriod/3) }
		return errors.Join(
			sr.randomDelay(ctx, 7*time.Second, 10*time.Second),
			sr.restartAround(killReplica, downtime, s.replica),
			sr.randomDelay(ctx, 0, 3*time.Second))
	})
}

func (sr *simRunner) cutSiteUntilExpiry(ctx context.Context) (string, error) {
	return sr.partitionSite(ctx, func(*site) error {
		return sr.randomDelay(ctx, sites.ExpireAfter+10*time.Second, sites.ExpireAfter+16*time.Second)
	})
}

func (sr *simRunner) cutSiteForMinutes(ctx context.Context) (string, error) {
	return sr.partitionSite(ctx, func(*site) error { return syncutil.Sleep(ctx, 6*time.Minute) })
}

// startWorkerInCutSite starts a worker that registers only with the replica of a partitioned site.
// The worker has a local session from when it is served until after the heal, and then shuts down.
func (sr *simRunner) startWorkerInCutSite(ctx context.Context) (string, error) {
	var added *worker
	var session sync.WaitGroup
	sessionCtx, stopSession := context.WithCancel(ctx)
	who, err := sr.partitionSite(ctx, func(s *site) error {
		var err error
		host := s.workers[0].host() // the links of this host are already cut
		// Each has a name of its own, because the operator can restore an earlier one from a backup.
		sr.newWorkers++
		added, err = sr.startWorker(workerConfig{name: fmt.Sprint("new", sr.newWorkers), address: host + ":7000", onlyReplica: s.replica, contexts: []client.Context{{Path: localPath}}})
		if err != nil {
			return err
		}
		s.workers = append(s.workers, added)
		sr.siteWorkers = append(sr.siteWorkers, added)
		r := s.replica
		runner.AwaitRecovery(ctx, sr.record, history.WorkersAgain+" in the site of "+r.Name, func() error {
			return sr.poll(ctx, newWorkerWithin, func() error { return checkRoutedBy(r, added) })
		})
		session.Go(func() { sr.runLocalSession(sessionCtx, r, added.name, localPath, acrossRestarts) })
		return sr.randomDelay(ctx, 2*time.Second, 5*time.Second)
	})
	stopSession()
	session.Wait()
	if added != nil {
		began := time.Now()
		added.unregister(ctx)
		added.kill()
		sr.goneWorkers = append(sr.goneWorkers, history.Operation{Kind: history.Down, Who: added.name, Began: began})
		sr.siteWorkers = sr.siteWorkers[:len(sr.siteWorkers)-1]
	}
	return who, err
}

// partitionSite cuts a random site off while the callback runs, and compares the registrations after
// the heal. The callback gets the site, and can add workers. The operator waits meanwhile, so that
// nothing but the partition can affect the local sessions.
func (sr *simRunner) partitionSite(ctx context.Context, meanwhile func(*site) error) (string, error) {
	defer sr.pauseOperator()()
	if err := sr.prepareSites(ctx); err != nil {
		return "", err
	}
	sessions := sr.startLocalSessions(ctx)
	defer sessions.stop()

	cut := sites.ChooseCut(sr.rng, sr.sites())
	var links []memnet.Link
	cut.EachDirection(func(from, to site) { links = append(links, from.linksTo(to)...) })
	began := time.Now()
	sr.net.Cut(links...)
	var deployments sync.WaitGroup
	sr.startRedeployments(ctx, &deployments, sessions)
	err := meanwhile(&cut.Site)
	sr.siteBusyness.Store(sr.rng.Int32N(3)) // a new load factor makes the first STATUS after the heal an entry
	delivered := sr.net.HealWithBackoff(links...)
	for _, other := range cut.Others {
		sites.RecordCut(sr.record, cut.Site.names(), other.names(), began)
	}
	deployments.Wait()

	// A connection that was cut for longer has timed out, so its data no longer arrives.
	const maxLateness = 10 * time.Second
	syncutil.Sleep(ctx, min(time.Until(delivered), maxLateness)+2*statusPeriod)
	sr.recordBeliefs(ctx)
	return cut.Site.replica.Name, err
}

// prepareSites waits until all workers, including the site workers, are in service on all replicas.
func (sr *simRunner) prepareSites(ctx context.Context) error {
	if err := sr.startSiteWorkers(); err != nil {
		return err
	}
	return sr.awaitSteadyWorkers(ctx)
}

// awaitSteadyWorkers waits until all running workers are in service on all replicas.
func (sr *simRunner) awaitSteadyWorkers(ctx context.Context) error {
	if err := sr.poll(ctx, stepTimeout, sr.caughtUp()); err != nil {
		return err
	}
	return sr.poll(ctx, stepTimeout, func() error {
		return errors.Join(sites.CheckBeliefs(sr.compareBeliefs()), sr.checkRouted(sr.runningWorkers()))
	})
}

// startRedeployments makes most site workers reload or replace an application within a status period.
func (sr *simRunner) startRedeployments(ctx context.Context, group *sync.WaitGroup, sessions *localSessions) {
	for _, w := range sr.siteWorkers {
		if sr.rng.IntN(8) == 0 {
			continue
		}
		path := sites.ChooseRelease(sr.rng, "/release", w.contexts[1].Path, w.onlyReplica == nil)
		delay := time.Duration(sr.rng.Int64N(int64(statusPeriod)))
		group.Go(func() {
			time.Sleep(delay)
			w.redeploy(ctx, path)
			if w.onlyReplica != nil {
				sessions.addOnceDeployed(w.onlyReplica, w.name, path)
			}
		})
	}
}
