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

// New workers start at a replica without a quorum, which must serve them. Each worker has
// applications of its own, so no other worker can hide a gap at the heal.
func TestCheckSitesNewWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	c := sitetest.StartCluster(t)
	c.CutSites()
	var workers []*sitetest.Worker
	for _, x := range startNewWorkers(c) {
		workers = append(workers, x.Worker)
	}
	stopSessions := c.StartSessions(workers...)
	defer stopSessions()
	c.Network.Heal()
	c.ObserveHeal(time.Now(), c.RecoveryConditions(workers)...)
}

// A replica without a quorum serves a new worker within three status intervals. A Tomcat that also
// lists the silent replicas first waits for those, as it does with any balancer.
func TestCheckLatencyOfNewWorkersWithoutQuorum(t *testing.T) {
	testenv.SkipIfShort(t)
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	c := sitetest.StartCluster(t)
	c.CutSites()
	for _, w := range startNewWorkers(c) {
		if w.took > w.limit {
			t.Errorf("%s was served after %s, want at most %s", w.Route, w.took, w.limit)
		}
	}
}

// A newWorker has started at the replica without a quorum.
type newWorker struct {
	*sitetest.Worker
	took, limit time.Duration // until it was served, and the most that an idle host needs for that
}

// startNewWorkers starts one worker of each kind in the minority's site, and waits until it is served.
func startNewWorkers(c *sitetest.Cluster) []newWorker {
	c.T.Helper()
	own := c.ReplicasIn(sitetest.MinoritySite)
	return []newWorker{
		awaitProvisional(c, c.AddTomcat(sitetest.MinoritySite, "one-app", own, "/single"), 3*sitetest.JavaStatusInterval),
		awaitProvisional(c, c.AddTomcat(sitetest.MinoritySite, "five-apps", own, "/a", "/b", "/c", "/d", "/e"), 3*sitetest.JavaStatusInterval),
		awaitProvisional(c, c.AddTomcat(sitetest.MinoritySite, "lists-all", c.Replicas, "/f", "/g", "/h"), 2*sitetest.SilentReplicaDelay+3*sitetest.JavaStatusInterval),
		awaitProvisional(c, c.AddAgent(sitetest.MinoritySite, "agent", c.Replicas, "/i", "/j", "/k"), 3*sitetest.AgentStatusInterval),
	}
}

// awaitProvisional waits until the minority serves all applications of w, which has just started,
// and checks that it shows w as provisional. It waits well beyond the limit.
func awaitProvisional(c *sitetest.Cluster, w *sitetest.Worker, limit time.Duration) newWorker {
	c.T.Helper()
	started := time.Now()
	e2ekit.WaitFor(c.T, 2*limit+e2ekit.Timeout, w.Route+" to be served", func() error { return sitetest.CheckServed(c.ReplicasIn(sitetest.MinoritySite), w) })
	took := time.Since(started).Round(10 * time.Millisecond)
	c.T.Logf("figure: %s is served %s after its start", w.Route, took)
	e2ekit.WaitFor(c.T, e2ekit.Timeout, w.Route+" to be reported", func() error {
		return c.CheckReported(sitetest.MinorityReplica, problem.WorkerProvisional, w.Route, w.Host.Address)
	})
	_, why, complaints := c.RunCLI(sitetest.MinorityReplica, "why", "http://localhost"+w.Contexts[0]+"/", "--cookie", "JSESSIONID=none."+w.Route)
	if !strings.Contains(why, "provisional") {
		c.T.Errorf("why does not name %s as provisional:\n%s%s", w.Route, why, complaints)
	}
	return newWorker{w, took, limit}
}
