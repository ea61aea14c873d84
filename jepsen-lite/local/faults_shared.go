package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/internal/sharedfault"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// dnsFault is the fault for which a run needs a name server.
const dnsFault = "dns-fails"

// sharedFaults affect all workers or all replicas alike, so that no session gains from moving.
var sharedFaults = []Fault{
	{Name: dnsFault, Text: "the name server responds with SERVFAIL, until 6 to 10 s after the first lookup of a worker",
		inject: (*localRunner).failDNS, unsupported: requireNameServer},
	{Name: "database-fails", Text: "an application and its health check fail on all workers for up to 25 s, and recover up to 3 s apart",
		inject: (*localRunner).failDatabase, unsupported: requireFeature(feature.HealthChecks)},
	{Name: "threads-hang", Text: "all workers of an application send STATUS but no response for 8 to 15 s, and recover up to 3 s apart",
		inject: (*localRunner).hangThreads},
	{Name: "storage-stalls", Text: "the writes and syncs of all replicas block for 5 to 40 s",
		inject: (*localRunner).stallStorage, unsupported: requireIntercept},
	{Name: "cut-workers", Text: "a replica is partitioned from all workers for 5 to 25 s",
		inject: (*localRunner).cutWorkers, unsupported: requireNetwork},
}

const (
	// recoverySpread is the time between the recoveries of the first and the last worker.
	recoverySpread = 3 * time.Second
	// aftermath is how long sessions are followed after a fault. Every worker is probed in that time.
	aftermath = 7 * time.Second
	// maxFollowedShopWorkers limits the load that the followed sessions add in a run with many workers.
	maxFollowedShopWorkers = 6
)

// followSessions calls a function that injects and heals a fault. Meanwhile, and for the aftermath, it
// keeps a session on each worker busy through each replica. The operator must be paused.
func (l *localRunner) followSessions(ctx context.Context, fault func() error) error {
	if err := localcluster.Wait(ctx, "the operator's last command to apply", runner.CaughtUp(l.cluster.Running, stateReader(ctx))); err != nil {
		return err
	}
	// A worker that the operator has just released has no grace period until its first check has passed.
	l.inspectAfterDelay(ctx)
	sessions := runner.NewWorkload()
	defer sessions.Stop()
	for _, w := range slices.Concat(l.workers[:min(len(l.workers), maxFollowedShopWorkers)], l.others) {
		if w.spec.AffinityCookie != "" || w.spec.App == feature.Zoned {
			continue // a session ID does not select the former, and only inspections may request the latter
		}
		for _, r := range l.replicas {
			sessions.Go(func() { l.followSession(sessions, r, w) })
		}
	}
	return errors.Join(fault(), syncutil.Sleep(ctx, aftermath))
}

// followSession sends the requests of one session until the sessions stop. Its client is impatient,
// because one that waited for a hanging worker would miss the moment at which its session moves.
func (l *localRunner) followSession(sessions *runner.Workload, r *localcluster.Replica, w *worker) {
	visit := request{requestKind{method: http.MethodGet, page: "/plain", abortAfter: 800 * time.Millisecond}, siteOf(w.spec)}
	hc := l.newClient(0)
	defer hc.client.CloseIdleConnections()
	hc.name, hc.keepsSessions = "user-of-"+w.Name, false
	hc.sessions[visit.site] = sharedfault.Session(w.Name)
	for sessions.Pause(400 * time.Millisecond) {
		id := fmt.Sprintf("%s-%s-%d", hc.name, r.Name, time.Now().UnixMilli())
		l.record.Add(hc.doRequest(r, visit, id))
	}
}

// recoverApart repairs the workers of feature.Shop in a random order, over recoverySpread.
func (l *localRunner) recoverApart(ctx context.Context, repair func(*worker)) {
	for n, i := range l.rng.Perm(len(l.workers)) {
		if n > 0 {
			syncutil.Sleep(ctx, recoverySpread/time.Duration(len(l.workers)-1))
		}
		repair(l.workers[i])
	}
}

// failDNS records nothing that excuses a failure, so all checks apply as if there were no fault.
func (l *localRunner) failDNS(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	return "the name server", l.followSessions(ctx, func() error {
		l.nameServer.Fail()
		defer l.nameServer.Recover()
		err := localcluster.Wait(ctx, "the fault to take effect", func() error {
			if l.nameServer.Failures() == 0 {
				return errors.New("no replica has looked up a worker")
			}
			return nil
		})
		return errors.Join(err, syncutil.Sleep(ctx, l.randomDuration(6*time.Second, 10*time.Second)))
	})
}

func (l *localRunner) failDatabase(ctx context.Context) (string, error) {
	return "all workers", l.whileSick(ctx, l.workers, func() error {
		return l.followSessions(ctx, func() error {
			for _, w := range l.workers {
				w.unready.Store(true)
				w.version.Store(failingVersion)
			}
			defer l.recoverApart(ctx, func(w *worker) {
				w.unready.Store(false)
				w.version.Store(goodVersion)
			})
			return errors.Join(l.awaitHealth(ctx, l.workers, "failing", nil), syncutil.Sleep(ctx, l.randomDuration(0, 22*time.Second)))
		})
	})
}

func (l *localRunner) hangThreads(ctx context.Context) (string, error) {
	return "all workers", l.whileSick(ctx, l.workers, func() error {
		return l.followSessions(ctx, func() error {
			began, hanging := time.Now(), slices.Clone(l.workers)
			l.holdRequests(hanging)
			defer l.recoverApart(ctx, func(w *worker) {
				hanging = slices.DeleteFunc(hanging, func(other *worker) bool { return other == w })
				l.holdRequests(hanging)
				l.record.Add(history.Operation{Kind: history.Cut, Who: history.Replicas, Via: w.Name, Began: began, Ended: time.Now()})
			})
			return checkUnresponsive(l.randomShopWorker().Worker, l.randomDuration(8*time.Second, 15*time.Second))
		})
	})
}

// holdRequests makes exactly the given workers behave as if all their threads were busy: they accept
// connections and send MCMP messages, but read no request or probe.
func (l *localRunner) holdRequests(workers []*worker) {
	isHanging := map[string]bool{}
	for _, w := range workers {
		isHanging[w.Name] = true
	}
	l.network.Set(func(w link) linkFault { return linkFault{Cut: w.Requests && isHanging[w.To]} })
}

func (l *localRunner) stallStorage(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	if err := l.interceptDisks(ctx, (*localcluster.Replica).Kill, l.replicas...); err != nil {
		return "all", err
	}
	err := l.followSessions(ctx, func() error {
		for _, r := range l.replicas {
			l.disks[r.Name].setState(stateHanging)
		}
		err := syncutil.Sleep(ctx, l.randomDuration(5*time.Second, 40*time.Second))
		blocked := 0
		for _, r := range l.replicas {
			blocked += l.disks[r.Name].hitCount()
			l.disks[r.Name].setState(stateHealthy)
		}
		if blocked == 0 {
			return errors.New("no replica wrote during the fault")
		}
		return err
	})
	return "all", errors.Join(err, l.restartAround(ctx, (*localcluster.Replica).Kill, doNothing, l.replicas...))
}

func (l *localRunner) cutWorkers(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	r := l.randomReplica()
	leadsToWorker := func(w link) bool {
		return (w.From == r.Name || w.To == r.Name) && !isClusterLink(w) && !isClientLink(w)
	}
	return r.Name, l.followSessions(ctx, func() error {
		l.network.NameCallers.Store(true)
		defer l.network.NameCallers.Store(false)
		defer l.startLinkFault(r.Name, history.Workers, leadsToWorker, linkFault{Cut: true, Timeout: sites.SilenceTimeout})()
		err := syncutil.Sleep(ctx, l.randomDuration(5*time.Second, 25*time.Second))
		for w := range l.network.Met() {
			if w.Requests {
				return err
			}
		}
		return errors.New("no request was blocked")
	})
}
