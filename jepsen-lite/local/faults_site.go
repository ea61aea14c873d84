package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// siteFaults partition a whole site while the workers on both sides redeploy applications.
var siteFaults = []Fault{
	{Name: "cut-site", Text: "a site is partitioned for 3 to 9 s, in one or both directions or from one other site, while workers redeploy",
		inject: (*localRunner).cutSite, unsupported: requireNetwork},
	{Name: "restart-in-cut-site", Text: "the same for about 11 s, and the site's replica is killed and restarted meanwhile",
		inject: (*localRunner).restartInCutSite, unsupported: requireNetwork},
	{Name: "cut-site-until-expiry", Text: "a site is partitioned from all others until they have removed one of its workers",
		inject: (*localRunner).cutSiteUntilExpiry, unsupported: requireNetwork},
	{Name: "new-worker-in-cut-site", Text: "a site is partitioned, and a new worker must be served by the site's replica meanwhile",
		inject: (*localRunner).startWorkerInCutSite, unsupported: requireNetwork},
}

// hasSiteFaults reports whether any of the named faults partitions a site.
func hasSiteFaults(names []string) bool {
	return slices.ContainsFunc(siteFaults, func(f Fault) bool { return slices.Contains(names, f.Name) })
}

// siteFault is what distinguishes one site fault from the others.
type siteFault struct {
	fromAllSites bool // the cut never spares a site

	// meanwhile runs during the cut, which ends when it returns.
	meanwhile func(cut sites.Cut[*location], sessions *localSessions) error
}

func (l *localRunner) cutSite(ctx context.Context) (string, error) {
	return l.partitionSite(ctx, siteFault{meanwhile: func(sites.Cut[*location], *localSessions) error {
		return syncutil.Sleep(ctx, l.randomDuration(3*time.Second, 9*time.Second))
	}})
}

func (l *localRunner) restartInCutSite(ctx context.Context) (string, error) {
	return l.partitionSite(ctx, siteFault{meanwhile: func(cut sites.Cut[*location], _ *localSessions) error {
		// The restart is immediate, so that it usually falls between two STATUS messages of a worker.
		return errors.Join(
			syncutil.Sleep(ctx, l.randomDuration(7*time.Second, 10*time.Second)),
			l.restartAround(ctx, (*localcluster.Replica).Kill, doNothing, cut.Site.replica),
			syncutil.Sleep(ctx, l.randomDuration(0, 3*time.Second)))
	}})
}

func (l *localRunner) cutSiteUntilExpiry(ctx context.Context) (string, error) {
	return l.partitionSite(ctx, siteFault{fromAllSites: true, meanwhile: func(cut sites.Cut[*location], _ *localSessions) error {
		near := siteWorkersIn(cut.Site)[0]
		return errors.Join(awaitRemoval(ctx, cut.Others[0].replica, near.Name), syncutil.Sleep(ctx, l.randomDuration(0, 3*time.Second)))
	}})
}

// awaitRemoval waits until a replica no longer lists a worker that it cannot reach.
func awaitRemoval(ctx context.Context, r *localcluster.Replica, worker string) error {
	ctx, cancel := context.WithTimeout(ctx, sites.ExpireAfter+stepTimeout)
	defer cancel()
	return localcluster.Wait(ctx, "the removal of "+worker, func() error {
		list, err := r.Workers(ctx)
		if err == nil && describeStored(list, worker) != sites.Unregistered {
			err = fmt.Errorf("%s still lists it", r.Name)
			syncutil.Sleep(ctx, 200*time.Millisecond) // poll less often than Wait does
		}
		return err
	})
}

// startWorkerInCutSite starts a worker that registers only with the replica of a partitioned site.
// The worker has a local session from when it is served until after the heal.
func (l *localRunner) startWorkerInCutSite(ctx context.Context) (string, error) {
	return l.partitionSite(ctx, siteFault{meanwhile: func(cut sites.Cut[*location], sessions *localSessions) error {
		r := cut.Site.replica
		w, err := l.startSiteWorker(cut.Site, newWorkerName, r)
		if err != nil {
			return err
		}
		// The replica first waits for an election, and the worker then needs three status periods.
		l.awaitRecovery(ctx, history.WorkersAgain+" in the site of "+r.Name, LeaderWithin+3*l.statusPeriod(), func(ctx context.Context) error {
			return sessions.awaitServed(ctx, r, w.Name, localPath)
		})
		sessions.addOnceServed(r, w.Name, localPath)
		return syncutil.Sleep(ctx, l.randomDuration(2*time.Second, 5*time.Second))
	}})
}

// partitionSite cuts a random site off, and compares the registrations after the heal. The operator
// waits meanwhile, so that nothing but the partition can affect the local sessions.
func (l *localRunner) partitionSite(ctx context.Context, f siteFault) (string, error) {
	defer l.pauseOperator(ctx)()
	all, err := l.startLocations()
	defer l.removeSiteWorkers(ctx, all)
	if err == nil {
		err = l.awaitLocations(ctx, all)
	}
	if err != nil {
		return "", err
	}
	sessions := l.startLocalSessions(ctx, all)
	defer sessions.stop()

	cut := sites.ChooseCut(l.rng, all)
	if f.fromAllSites {
		cut.Others = all[1:]
	}
	// The redeployments are the first messages that the cut affects. A STATUS message that timed out
	// before them would make the worker withhold them from that replica, so none could arrive late.
	redeploying := siteWorkersIn(all...)
	stopCycles(redeploying)
	heal := l.startSiteCut(cut)
	var deployments sync.WaitGroup
	l.startRedeployments(ctx, &deployments, redeploying, sessions)
	err = errors.Join(f.meanwhile(cut, sessions), l.awaitSiteCut(ctx))
	heal()
	deployments.Wait()

	syncutil.Sleep(ctx, retransmitInterval+2*l.statusPeriod()) // until the held messages have had their effect
	l.recordBeliefs(ctx, workersIn(all...))
	return cut.Site.replica.Name, err
}

// awaitLocations waits until all replicas have stored the workers of all sites.
func (l *localRunner) awaitLocations(ctx context.Context, all []*location) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return localcluster.Wait(ctx, "the workers of all sites to register", func() error {
		return sites.CheckBeliefs(l.compareBeliefs(ctx, workersIn(all...)))
	})
}

// startRedeployments makes each of the site workers reload or replace an application, and then
// resume its periodic messages.
func (l *localRunner) startRedeployments(ctx context.Context, group *sync.WaitGroup, workers []*worker, sessions *localSessions) {
	for _, w := range workers {
		path := sites.ChooseRelease(l.rng, releasePath, w.release, w.onlyReplica == nil)
		group.Go(func() {
			w.redeploy(ctx, path)
			w.startCycles()
			if w.onlyReplica != nil {
				sessions.addOnceServed(w.onlyReplica, w.Name, path)
			}
		})
	}
}

func (l *localRunner) randomDuration(least, most time.Duration) time.Duration {
	return least + time.Duration(l.rng.Int64N(int64(most-least)))
}
