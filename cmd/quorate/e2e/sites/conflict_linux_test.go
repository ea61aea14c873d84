//go:build check

package sites

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/testenv"
)

// Two Tomcats register the same route on both sides of a cut. They share one application, and each has
// another. After the heal, the committed one must win on all replicas without a failed request. This
// is tested for a loser that lists only its site's replica, and for one that lists all.
func TestCheckSitesRouteConflict(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	c := sitetest.StartCluster(t)
	c.CutSites()
	majority, minority := c.ReplicasIn(sitetest.MajoritySite), c.ReplicasIn(sitetest.MinoritySite)
	winners := []*sitetest.Worker{
		c.AddTomcat(sitetest.MajoritySite, "twin-own", majority, "/winner-own", "/shop"),
		c.AddTomcat(sitetest.MajoritySite, "twin-all", majority, "/winner-all", "/shop"),
	}
	losers := []*sitetest.Worker{
		c.AddTomcat(sitetest.MinoritySite, "twin-own", minority, "/loser-own", "/shop"),
		c.AddTomcat(sitetest.MinoritySite, "twin-all", c.Replicas, "/loser-all", "/shop"),
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the majority to serve its workers", func() error { return sitetest.CheckServed(majority, winners...) })
	e2ekit.WaitFor(t, 2*sitetest.SilentReplicaDelay+e2ekit.Timeout, "the minority to serve its workers", func() error { return sitetest.CheckServed(minority, losers...) })

	stopSessions := c.StartSessions(winners...)
	defer stopSessions()
	c.Network.Heal()
	c.ObserveHeal(time.Now(),
		sitetest.Condition{Name: "only the winners are stored", Check: func() error { return c.CheckStored(winners) }},
		sitetest.Condition{Name: "every replica serves the winners", Check: func() error { return sitetest.CheckServed(c.Replicas, winners...) }},
		sitetest.Condition{Name: "no replica serves the losers", Check: func() error { return checkUnknown(c, losers) }},
		sitetest.Condition{Name: "the conflicts are reported", Check: func() error { return checkConflictsReported(c, losers) }})
}

// checkUnknown returns an error unless all replicas respond with 404 for each worker's first application.
func checkUnknown(c *sitetest.Cluster, workers []*sitetest.Worker) error {
	for _, r := range c.Replicas {
		for _, w := range workers {
			status, route, err := e2ekit.Get(r.Traffic, w.Contexts[0]+"/", "")
			if status != http.StatusNotFound {
				return fmt.Errorf("%s, %s: status %d from %q, %v", r.Name, w.Contexts[0], status, route, err)
			}
		}
	}
	return nil
}

// checkConflictsReported returns an error unless the replica that served the losers reports them.
func checkConflictsReported(c *sitetest.Cluster, losers []*sitetest.Worker) error {
	for _, w := range losers {
		if err := c.CheckReported(sitetest.MinorityReplica, problem.WorkerRefused, w.Route, w.Host.Address, "already exists"); err != nil {
			return err
		}
	}
	return nil
}
