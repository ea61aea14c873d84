package sim

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp/client"
)

// Each replica is in a site of its own, with the clients that use it, a share of the workload's
// workers, and two site workers. All other workers belong to no site, and stay reachable
// from all of them.

// localPath is the application that the site workers never undeploy.
const localPath = "/local"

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
	for _, group := range [][]*worker{sr.workers, sr.tenants, sr.siteWorkers} {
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

// redeploy replaces the second application of a worker with the one at path, which can be the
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

func (s site) names() sites.Names {
	names := sites.Names{Replica: s.replica.Name}
	for _, w := range s.workers {
		names.Peers = append(names.Peers, w.name)
	}
	return names
}

// runningWorkers returns the workers that behave like mod_cluster's Java client.
func (sr *simRunner) runningWorkers() []*worker {
	all := slices.Concat(sr.workers, sr.tenants, sr.siteWorkers, []*worker{sr.pod, sr.tomcat})
	return slices.DeleteFunc(all, func(w *worker) bool { return w == nil })
}
