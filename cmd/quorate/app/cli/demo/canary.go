package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
)

// canaryDomain is the domain of the demo's faulty worker.
const canaryDomain = "canary"

// A demoCanary runs a faulty version of /shop for as long as there is a rollout to its domain.
type demoCanary struct {
	stop    context.CancelFunc // nil while the worker is not running
	running sync.WaitGroup
}

// follow starts or stops the worker to match the rollouts.
func (c *demoCanary) follow(d *demo, rollouts []api.Rollout) {
	if !slices.ContainsFunc(rollouts, func(r api.Rollout) bool { return r.Context == "/shop" && r.Target == canaryDomain }) {
		c.end()
		return
	} else if c.stop != nil {
		return
	}
	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	conf := localcluster.WorkerConfig{Name: "canary1", Contexts: []string{"/shop"}}
	makeVersion(&conf, canaryDomain, 0.3, &d.canaryErrors)
	c.running.Go(func() {
		if err := d.runWorker(ctx, conf); err != nil {
			d.g.PrintWarning(err.Error())
		}
	})
}

func (c *demoCanary) end() {
	if c.stop != nil {
		c.stop()
		c.running.Wait()
		c.stop = nil
	}
}

// describeErrors formats the number of failed requests, and says how many of them are intended.
func (d *demo) describeErrors(n int) string {
	if intended := min(int(d.canaryErrors.Load()), n); intended > 0 {
		return fmt.Sprintf("%d errors (%d from the faulty canary)", n, intended)
	}
	return fmt.Sprintf("%d errors", n)
}

// makeVersion puts an example worker into a domain, and makes it respond to a fraction of its requests with 500.
func makeVersion(w *localcluster.WorkerConfig, domain string, errorRate float64, count *atomic.Int64) {
	w.Registration = func(c *client.Config) { c.Node.Domain = domain }
	w.Intercept = func(rw http.ResponseWriter, _ *http.Request) bool {
		fails := rand.Float64() < errorRate
		if fails {
			count.Add(1)
			http.Error(rw, "this version has a bug", http.StatusInternalServerError)
		}
		return fails
	}
}
