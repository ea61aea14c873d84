//go:build check

package sites

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/testenv"
)

// New workers start at a replica without a quorum, which must serve them within three status intervals.
// A Tomcat that also lists the silent replicas first waits for those, as it does with any balancer. Each
// worker has applications of its own, so no other worker can hide a gap at the heal.
func TestCheckSitesNewWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	c := sitetest.StartCluster(t)
	c.CutSites()
	own := c.ReplicasIn(sitetest.MinoritySite)
	workers := []*sitetest.Worker{
		awaitProvisional(c, c.AddTomcat(sitetest.MinoritySite, "one-app", own, "/single"), 3*sitetest.JavaStatusInterval),
		awaitProvisional(c, c.AddTomcat(sitetest.MinoritySite, "five-apps", own, "/a", "/b", "/c", "/d", "/e"), 3*sitetest.JavaStatusInterval),
		awaitProvisional(c, c.AddTomcat(sitetest.MinoritySite, "lists-all", c.Replicas, "/f", "/g", "/h"), 2*sitetest.SilentReplicaDelay+3*sitetest.JavaStatusInterval),
		awaitProvisional(c, c.AddAgent(sitetest.MinoritySite, "agent", c.Replicas, "/i", "/j", "/k"), 3*sitetest.AgentStatusInterval),
	}
	stopSessions := c.StartSessions(workers...)
	defer stopSessions()
	c.Network.Heal()
	c.ObserveHeal(time.Now(), c.RecoveryConditions(workers)...)
}

// awaitProvisional checks that the minority serves all applications of w, which has just started,
// within the limit, and that it shows w as provisional. It returns w.
func awaitProvisional(c *sitetest.Cluster, w *sitetest.Worker, limit time.Duration) *sitetest.Worker {
	c.T.Helper()
	started := time.Now()
	e2ekit.WaitFor(c.T, limit+e2ekit.Timeout, w.Route+" to be served", func() error { return sitetest.CheckServed(c.ReplicasIn(sitetest.MinoritySite), w) })
	took := time.Since(started).Round(10 * time.Millisecond)
	c.T.Logf("figure: %s is served %s after its start", w.Route, took)
	if took > limit {
		c.T.Errorf("%s was not served within %s", w.Route, limit)
	}
	e2ekit.WaitFor(c.T, e2ekit.Timeout, w.Route+" to be reported", func() error {
		return c.CheckReported(sitetest.MinorityReplica, problem.WorkerProvisional, w.Route, w.Host.Address)
	})
	_, why, complaints := c.RunCLI(sitetest.MinorityReplica, "why", "http://localhost"+w.Contexts[0]+"/", "--cookie", "JSESSIONID=none."+w.Route)
	if !strings.Contains(why, "provisional") {
		c.T.Errorf("why does not name %s as provisional:\n%s%s", w.Route, why, complaints)
	}
	return w
}
