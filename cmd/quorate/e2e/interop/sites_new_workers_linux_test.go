//go:build check

package interop

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/sitenet"
)

// New workers start at a replica without a quorum, which must serve them within three status intervals.
// A Tomcat that also lists the silent replicas first waits for those, as it does with any balancer. Each
// worker has applications of its own, so no other worker can hide a gap at the heal.
func TestCheckSitesNewWorkers(t *testing.T) {
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, tomcatVariable+"="+buildTomcat(t))
		return
	}
	c := startSiteCluster(t)
	c.cutSites()
	own := c.ReplicasIn(minoritySite)
	workers := []*siteWorker{
		awaitProvisional(c, c.addTomcat(minoritySite, "one-app", own, "/single"), 3*javaStatusInterval),
		awaitProvisional(c, c.addTomcat(minoritySite, "five-apps", own, "/a", "/b", "/c", "/d", "/e"), 3*javaStatusInterval),
		awaitProvisional(c, c.addTomcat(minoritySite, "lists-all", c.Replicas, "/f", "/g", "/h"), 2*silentReplicaDelay+3*javaStatusInterval),
		awaitProvisional(c, c.addAgent(minoritySite, "agent", c.Replicas, "/i", "/j", "/k"), 3*agentStatusInterval),
	}
	stopSessions := c.startSessions(workers...)
	defer stopSessions()
	c.network.Heal()
	c.observeHeal(time.Now(), c.recoveryConditions(workers)...)
}

// awaitProvisional checks that the minority serves all applications of w, which has just started,
// within the limit, and that it shows w as provisional. It returns w.
func awaitProvisional(c *siteCluster, w *siteWorker, limit time.Duration) *siteWorker {
	c.t.Helper()
	started := time.Now()
	e2ekit.WaitFor(c.t, limit+e2ekit.Timeout, w.route+" to be served", func() error { return checkServed(c.ReplicasIn(minoritySite), w) })
	took := time.Since(started).Round(10 * time.Millisecond)
	c.t.Logf("figure: %s is served %s after its start", w.route, took)
	if took > limit {
		c.t.Errorf("%s was not served within %s", w.route, limit)
	}
	e2ekit.WaitFor(c.t, e2ekit.Timeout, w.route+" to be reported", func() error {
		return c.checkReported(minorityReplica, problem.WorkerProvisional, w.route, w.host.Address)
	})
	_, why, complaints := c.RunCLI(minorityReplica, "why", "http://localhost"+w.contexts[0]+"/", "--cookie", "JSESSIONID=none."+w.route)
	if !strings.Contains(why, "provisional") {
		c.t.Errorf("why does not name %s as provisional:\n%s%s", w.route, why, complaints)
	}
	return w
}
