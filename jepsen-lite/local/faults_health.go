package local

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// healthFaults break the application on workers that remain reachable.
var healthFaults = []Fault{
	{Name: "sick-worker", Text: "a worker's application and its health check fail, and the worker is held and released meanwhile",
		inject: (*localRunner).sickenWorker, unsupported: requireFeature(feature.HealthChecks)},
	{Name: "all-checks-fail", Text: "the health check fails on all workers, although the application works",
		inject: (*localRunner).failAllChecks, unsupported: requireFeature(feature.HealthChecks)},
	{Name: "failing-pages", Text: "a worker passes its health check, but responds with 500 until new sessions avoid it",
		inject: (*localRunner).failPages, unsupported: requireOneVersion},
	{Name: "worker-errors", Text: "a worker passes its health check, but responds with 500 until it is ejected",
		inject: (*localRunner).ejectWorker, unsupported: requireFeature(feature.OutlierDetection)},
}

// whileSick pauses the operator and calls the function, which breaks the workers. It then repairs
// them, and records them as sick until the replicas use them again.
func (l *localRunner) whileSick(ctx context.Context, workers []*worker, f func() error) error {
	defer l.pauseOperator(ctx)()
	began := time.Now()
	err := f()
	for _, w := range workers {
		w.unready.Store(false)
		w.version.Store(goodVersion)
	}
	repaired := time.Now()
	err = errors.Join(err, l.awaitHealth(ctx, workers, "", func() {
		for _, w := range workers {
			l.hastenRecovery(ctx, w, repaired)
		}
	}))
	for _, w := range workers {
		l.record.Add(history.Operation{Kind: history.Sick, Who: w.Name, Began: began, Ended: time.Now()})
	}
	return err
}

// awaitHealth waits until all replicas observe a state of the workers' application, or until none
// observes a problem if the state is "". It calls the optional function between its attempts.
func (l *localRunner) awaitHealth(ctx context.Context, workers []*worker, state string, meanwhile func()) error {
	return localcluster.Wait(ctx, fmt.Sprintf("the health state %q", state), func() error {
		if meanwhile != nil {
			meanwhile()
		}
		syncutil.Sleep(ctx, 100*time.Millisecond)
		list, err := l.replicas[0].Workers(ctx)
		if err != nil {
			return err
		}
		observers := map[string][]string{} // the replicas that observe the state, by worker
		for _, k := range list {
			isAwaited := slices.ContainsFunc(workers, func(w *worker) bool { return w.Name == k.Route })
			for _, c := range k.Contexts {
				switch h := c.Health; {
				case h == nil && state == "":
					observers[k.Route] = l.replicasIn("")
				case h != nil && state == "" && isAwaited:
					return fmt.Errorf("%s is still %s on %s: %s", k.Route, h.State, strings.Join(h.Replicas, ", "), h.Reason)
				case h != nil && h.State == state:
					observers[k.Route] = h.Replicas
				}
			}
		}
		for _, w := range workers {
			required := l.replicasIn("")
			if state == "ejected" { // an ejection takes new sessions, which other zones need not send
				required = l.replicasIn(w.zone())
			}
			for _, name := range required {
				if !slices.Contains(observers[w.Name], name) {
					return fmt.Errorf("%s does not report it for %s", name, w.Name)
				}
			}
		}
		return nil
	})
}

func (l *localRunner) sickenWorker(ctx context.Context) (string, error) {
	w := l.randomShopWorker()
	return w.Name, l.whileSick(ctx, []*worker{w}, func() error {
		w.unready.Store(true)
		w.version.Store(failingVersion)
		if err := l.awaitHealth(ctx, []*worker{w}, "failing", nil); err != nil {
			return err
		}
		detected := time.Now()
		err := l.holdBriefly(ctx, w)
		l.inspectAfterDelay(ctx, w)
		l.record.Add(history.Operation{Kind: history.Sick, Who: w.Name, What: history.Detected, Began: detected, Ended: time.Now()})
		return err
	})
}

func (l *localRunner) failAllChecks(ctx context.Context) (string, error) {
	return "all workers", l.whileSick(ctx, l.workers, func() error {
		for _, w := range l.workers {
			w.unready.Store(true)
		}
		if err := l.awaitHealth(ctx, l.workers, "failing", nil); err != nil {
			return err
		}
		l.inspect(ctx)
		return nil
	})
}

// failPages makes a worker fail until the new sessions on every replica avoid it. With zones or weights, the
// worker can lack a substitute, so one burst of sessions is enough.
func (l *localRunner) failPages(ctx context.Context) (string, error) {
	w := l.randomShopWorker()
	return w.Name, l.whileSick(ctx, []*worker{w}, func() error {
		list, err := l.replicas[0].Workers(ctx)
		if err != nil {
			return err
		}
		hasWeights := slices.ContainsFunc(list, func(k api.Worker) bool { return k.Weight != nil })
		hasSubstitute := w.zone() == "" && !hasWeights
		w.version.Store(failingVersion)
		return localcluster.Wait(ctx, "new sessions to avoid "+w.Name, func() error {
			for _, r := range l.replicas {
				failed := l.countFailedSessions(r)
				if hasSubstitute && failed > 1 {
					return fmt.Errorf("%d new sessions have failed on %s", failed, r.Name)
				}
			}
			return nil
		})
	})
}

// countFailedSessions sends a burst of recorded requests without a session to r.
func (l *localRunner) countFailedSessions(r *localcluster.Replica) (failed int) {
	hc := l.newClient(0)
	defer hc.client.CloseIdleConnections()
	hc.keepsSessions = false
	for range 10 * len(l.workers) {
		page := request{requestKind{method: http.MethodGet, page: "/plain"}, l.sites[0]}
		o := hc.doRequest(r, page, "burst-"+rand.Text())
		l.record.Add(o)
		if o.Outcome != history.OK {
			failed++
		}
	}
	return failed
}

// ejectWorker makes a worker fail until every replica of its zone has ejected it. The replicas then
// send it trial requests, so no inspection can expect it to be left out.
func (l *localRunner) ejectWorker(ctx context.Context) (string, error) {
	w := l.randomShopWorker()
	return w.Name, l.whileSick(ctx, []*worker{w}, func() error {
		w.version.Store(failingVersion)
		// An ejection takes many new sessions. Start more than the clients do, so that it happens on
		// all replicas before the first trial fails and prolongs it.
		return l.awaitHealth(ctx, []*worker{w}, "ejected", func() {
			for _, r := range l.replicas {
				l.startSessions(r)
			}
		})
	})
}

// startSessions sends a burst of requests without a session to r.
func (l *localRunner) startSessions(r *localcluster.Replica) {
	u := localcluster.NewUser(r.Traffic)
	for range 10 * len(l.workers) {
		u.Send(http.MethodGet, "GET /shop/plain HTTP/1.1\r\nHost: "+feature.Host+"\r\n\r\n")
	}
	u.HangUp()
}

// remoteRecovery is how long a repaired worker may remain an outlier on the replicas of other zones.
const remoteRecovery = 30 * time.Second

// hastenRecovery helps a replica that has ejected a repaired worker, or reports it as an outlier. With
// zones, the replica would otherwise send the worker few or no new sessions, and learn of the recovery
// only after minutes. A burst of sessions overloads the replica's zone, unless that has most of the
// capacity. In that case, a brief hold makes the replica forget the errors.
func (l *localRunner) hastenRecovery(ctx context.Context, w *worker, repaired time.Time) {
	if w.zone() == "" {
		return
	}
	listed, err := l.replicas[0].Worker(ctx, w.Name)
	if err != nil || listed == nil || len(listed.Contexts) == 0 {
		return // the caller reports what it cannot read
	}
	h := listed.Contexts[0].Health
	if h == nil || (h.State != "ejected" && h.State != "outlier") {
		return
	}
	reportsIt := func(replica string) bool { return slices.Contains(h.Replicas, replica) }
	if time.Since(repaired) > remoteRecovery && !slices.ContainsFunc(l.replicasIn(w.zone()), reportsIt) {
		l.holdBriefly(ctx, w) // if this fails, the worker does not recover, which the caller reports
	} else if i := slices.IndexFunc(l.replicas, func(r *localcluster.Replica) bool { return reportsIt(r.Name) }); i >= 0 {
		l.startSessions(l.replicas[i])
	}
}

// holdBriefly holds a worker until all replicas have stopped monitoring it, and then releases it.
func (l *localRunner) holdBriefly(ctx context.Context, w *worker) error {
	return errors.Join(
		l.insist(ctx, l.rng, intentOrder("hold", w.Name, "")),
		syncutil.Sleep(ctx, reportDelay),
		l.insist(ctx, l.rng, intentOrder("release", w.Name, "")))
}
