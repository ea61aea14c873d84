package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp/client"
)

// Each replica is in a site of its own, with the clients that use it, a share of the workload's
// workers, and two site workers. Deployers and static workers belong to no site, and stay reachable
// from all of them.

// localPath is the application that the site workers never undeploy.
const localPath = "/local"

// expireAfter is the simulation's upstream.health.remove_after. Only long cuts outlast it.
const expireAfter = 15 * time.Second

// A site is a replica and the workers that stay connected to it when the site is cut off.
type site struct {
	replica *Replica
	workers []*worker
}

// sites returns the sites with the workers that currently run in them.
func (sr *simRunner) sites() []site {
	list := make([]site, len(sr.replicas))
	for i, r := range sr.replicas {
		list[i].replica = r
	}
	for _, group := range [][]*worker{sr.workers, sr.siteWorkers} {
		for i, w := range group {
			s := &list[i%len(list)]
			s.workers = append(s.workers, w)
		}
	}
	return list
}

// startSiteWorkers starts two workers in each site, unless they are running. The first registers
// only with the replica of its site, and the second with all replicas.
func (sr *simRunner) startSiteWorkers() error {
	for i := len(sr.siteWorkers); i < 2*len(sr.replicas); i++ {
		number := i % len(sr.replicas)
		cfg := workerConfig{
			name:     fmt.Sprintf("wide%d", number+1),
			address:  fmt.Sprintf("10.0.5.%d:8080", i+1),
			contexts: []client.Context{{Path: localPath}, {Path: "/release"}},
			load:     func() int { return 100 - int(sr.siteBusyness.Load()) },
		}
		if i < len(sr.replicas) {
			cfg.name, cfg.onlyReplica = fmt.Sprintf("near%d", number+1), sr.replicas[number]
		}
		w, err := sr.startWorker(cfg)
		if err != nil {
			return err
		}
		sr.siteWorkers = append(sr.siteWorkers, w)
	}
	return nil
}

// redeploy replaces the second application of a site worker with the one at path, which can be the
// same. Like a container, it proceeds whatever the replicas reply.
func (w *worker) redeploy(ctx context.Context, path string) {
	_ = w.client.Undeploy(ctx, "", w.contexts[1].Path)
	_ = w.client.Deploy(ctx, "", path)
	w.contexts = []client.Context{w.contexts[0], {Path: path}}
}

func (s site) hosts() []string {
	hosts := []string{s.replica.Host}
	for _, w := range s.workers {
		hosts = append(hosts, w.host())
	}
	return hosts
}

// linksTo returns the links from all hosts of s to all hosts of the other site.
func (s site) linksTo(other site) (links []memnet.Link) {
	for _, from := range s.hosts() {
		for _, to := range other.hosts() {
			links = append(links, memnet.Link{From: from, To: to})
		}
	}
	return links
}

// recordCut records that two sites were partitioned from each other from the given time until now.
func (sr *simRunner) recordCut(a, b site, began time.Time) {
	record := func(r *Replica, other string) {
		sr.record.Add(history.Operation{Kind: history.Cut, Who: r.Name, Via: other, Began: began, Ended: time.Now()})
	}
	record(a.replica, b.replica.Name)
	for _, w := range b.workers {
		record(a.replica, w.name)
	}
	for _, w := range a.workers {
		record(b.replica, w.name)
	}
}

// runningWorkers returns the workers that behave like mod_cluster's Java client.
func (sr *simRunner) runningWorkers() []*worker { return slices.Concat(sr.workers, sr.siteWorkers) }
