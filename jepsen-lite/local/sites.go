package local

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// During a site fault, each replica is in a site of its own, with its clients, a share of the
// workload's workers, and two site workers. Deployers, static workers and the observer belong to no
// site, and reach all of them.

// The applications of the site workers. Their paths sort last, because status names only the first
// few applications that are unavailable.
const (
	localPath   = "/zone"         // never undeployed
	releasePath = "/zone-release" // reloaded, or replaced with one whose path has this prefix
)

// A location is a replica with the workers and clients that stay connected to it when their site is
// cut off. The name differs from the simulation's, because a site in this package is a web site.
type location struct {
	replica *localcluster.Replica
	workers []*worker // the site workers, and a share of the workload's
	clients []string  // the clients that roam; the others never contact another site
}

// startLocations divides the workload among the sites, and starts two site workers in each. The
// first registers only with the replica of its site, and the second with all replicas. The caller
// must remove the site workers, also after an error.
func (l *localRunner) startLocations() ([]*location, error) {
	var all []*location
	for _, r := range l.replicas {
		all = append(all, &location{replica: r})
	}
	for i, w := range slices.Concat(l.registeringWorkers(), l.tenants) {
		at := all[i%len(all)]
		at.workers = append(at.workers, w)
	}
	for i := range clientCount {
		if at := all[i%len(all)]; clientRoams(i) {
			at.clients = append(at.clients, clientName(i))
		}
	}
	for i, at := range all {
		_, err := l.startSiteWorker(at, fmt.Sprint("near", i+1), at.replica)
		if err == nil {
			_, err = l.startSiteWorker(at, fmt.Sprint("wide", i+1), nil)
		}
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

// startSiteWorker starts a worker in a site. If onlyReplica is nil, it registers with all replicas.
func (l *localRunner) startSiteWorker(at *location, name string, onlyReplica *localcluster.Replica) (*worker, error) {
	w, err := l.newWorker(feature.Worker{Name: name, App: localPath, VaryingLoad: true}, false, workerStart{release: releasePath, onlyReplica: onlyReplica})
	if err != nil {
		return nil, err
	}
	at.workers = append(at.workers, w)
	w.startCycles()
	return w, nil
}

// startCycles makes a site worker register and send STATUS messages. Unlike Register, it can be
// interrupted between two status periods, with stopCycles.
func (w *worker) startCycles() {
	cycles := runner.NewWorkload()
	cycles.Go(func() {
		for pause := time.Duration(0); cycles.Pause(pause); pause = w.Period {
			_ = w.Cycle(context.Background()) // the next cycle repairs a failed one
		}
	})
	w.cycles = cycles
}

// stopCycles stops the periodic messages of site workers, and waits for those in flight.
func stopCycles(workers []*worker) {
	for _, w := range workers {
		w.cycles.Stop()
	}
}

// removeSiteWorkers shuts the site workers down gracefully.
func (l *localRunner) removeSiteWorkers(ctx context.Context, all []*location) {
	workers := siteWorkersIn(all...)
	stopCycles(workers)
	began := time.Now()
	shutDown(ctx, workers...)
	// A worker whose last messages were lost stays registered until it expires, and is down until then.
	ctx, cancel := context.WithTimeout(ctx, 2*sites.ExpireAfter)
	defer cancel()
	_ = localcluster.Wait(ctx, "the site workers to be unregistered", func() error { return l.checkUnregistered(ctx, workers) })
	for _, w := range workers {
		l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, What: history.InOrder, Began: began, Ended: time.Now()})
	}
}

// checkUnregistered returns an error if a running replica lists one of the workers.
func (l *localRunner) checkUnregistered(ctx context.Context, workers []*worker) error {
	for _, r := range l.cluster.Running() {
		listed, err := r.Workers(ctx)
		if err != nil {
			return err
		}
		for _, w := range workers {
			if slices.ContainsFunc(listed, func(x api.Worker) bool { return x.Route == w.Name }) {
				return fmt.Errorf("%s lists %s", r.Name, w.Name)
			}
		}
	}
	return nil
}

func workersIn(locations ...*location) (workers []*worker) {
	for _, at := range locations {
		workers = append(workers, at.workers...)
	}
	return workers
}

func siteWorkersIn(locations ...*location) []*worker {
	return slices.DeleteFunc(workersIn(locations...), func(w *worker) bool { return w.spec.App != localPath })
}

func (at *location) names() sites.Names {
	names := sites.Names{Replica: at.replica.Name, Peers: slices.Clone(at.clients)}
	for _, w := range at.workers {
		names.Peers = append(names.Peers, w.Name)
	}
	return names
}

// redeploy replaces the second application of a site worker with the one at path, which can be the
// same. Like a container, it proceeds whatever the replicas reply.
func (w *worker) redeploy(ctx context.Context, path string) {
	_ = w.MCMP.Undeploy(ctx, "", w.release)
	_ = w.MCMP.Deploy(ctx, "", path)
	w.release = path
}

// serveRelease serves the second application of a site worker, whatever its path is.
func serveRelease(rw http.ResponseWriter, _ *http.Request) { io.WriteString(rw, "released\n") }
