//go:build check

package interop

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/sitenet"
)

// Two Tomcats register the same route on both sides of a cut. They share one application, and each has
// another. After the heal, the committed one must win on all replicas without a failed request. This
// is tested for a loser that lists only its site's replica, and for one that lists all.
func TestCheckSitesRouteConflict(t *testing.T) {
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, tomcatVariable+"="+buildTomcat(t))
		return
	}
	c := startSiteCluster(t)
	c.cutSites()
	majority, minority := c.ReplicasIn(majoritySite), c.ReplicasIn(minoritySite)
	winners := []*siteWorker{
		c.addTomcat(majoritySite, "twin-own", majority, "/winner-own", "/shop"),
		c.addTomcat(majoritySite, "twin-all", majority, "/winner-all", "/shop"),
	}
	losers := []*siteWorker{
		c.addTomcat(minoritySite, "twin-own", minority, "/loser-own", "/shop"),
		c.addTomcat(minoritySite, "twin-all", c.Replicas, "/loser-all", "/shop"),
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the majority to serve its workers", func() error { return checkServed(majority, winners...) })
	e2ekit.WaitFor(t, 2*silentReplicaDelay+e2ekit.Timeout, "the minority to serve its workers", func() error { return checkServed(minority, losers...) })

	stopSessions := c.startSessions(winners...)
	defer stopSessions()
	c.network.Heal()
	c.observeHeal(time.Now(),
		condition{name: "only the winners are stored", check: func() error { return c.checkStored(winners) }},
		condition{name: "every replica serves the winners", check: func() error { return checkServed(c.Replicas, winners...) }},
		condition{name: "no replica serves the losers", check: func() error { return checkUnknown(c, losers) }},
		condition{name: "the conflicts are reported", check: func() error { return checkConflictsReported(c, losers) }})
}

// checkUnknown returns an error unless all replicas respond with 404 for each worker's first application.
func checkUnknown(c *siteCluster, workers []*siteWorker) error {
	for _, r := range c.Replicas {
		for _, w := range workers {
			status, route, err := e2ekit.Get(r.Traffic, w.contexts[0]+"/", "")
			if status != http.StatusNotFound {
				return fmt.Errorf("%s, %s: status %d from %q, %v", r.Name, w.contexts[0], status, route, err)
			}
		}
	}
	return nil
}

// checkConflictsReported returns an error unless the replica that served the losers reports them.
func checkConflictsReported(c *siteCluster, losers []*siteWorker) error {
	for _, w := range losers {
		if err := c.checkReported(minorityReplica, problem.WorkerRefused, w.route, w.host.Address, "already exists"); err != nil {
			return err
		}
	}
	return nil
}
