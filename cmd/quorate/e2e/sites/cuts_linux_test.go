//go:build check

package sites

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/testenv"
)

// Each site has two Tomcats and two WildFlys, of which one lists the site's replicas and the other
// lists all. The link between the sites fails silently while every worker redeploys. No session within
// a site may notice, and the cluster must recover by itself. QUORATE_CUTS selects the durations. By
// default, they are shorter than a worker's timeout, longer than it, and longer than the expiry.
func TestCheckSitesCuts(t *testing.T) {
	t.Parallel()
	cuts := sitetest.SelectCuts(t, testenv.IfShort("10s", "10s,45s,7m"))
	if !sitenet.IsInNamespaces() {
		home := appserver.UnpackWildFly(t)
		appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t), sitetest.WildFlyVariable+"="+home)
		return
	}
	c := sitetest.StartCluster(t)
	contexts := []string{"/shop", "/api", releasePath(0)}
	var workers []*sitetest.Worker
	for _, s := range []sitenet.Site{sitetest.MajoritySite, sitetest.MinoritySite} {
		workers = append(workers,
			c.AddTomcat(s, s.Name+"-tomcat-own", c.ReplicasIn(s), contexts...),
			c.AddTomcat(s, s.Name+"-tomcat-all", c.Replicas, contexts...))
		if testing.Short() { // booting four WildFlys takes most of the time
			continue
		}
		workers = append(workers,
			c.AddWildFly(s, s.Name+"-wildfly-own", c.ReplicasIn(s), contexts...),
			c.AddWildFly(s, s.Name+"-wildfly-all", c.Replicas, contexts...))
	}
	for _, x := range c.RecoveryConditions(workers) {
		e2ekit.WaitFor(t, e2ekit.Timeout, "a state in which "+x.Name, x.Check)
	}
	for i, cut := range cuts {
		stopSessions := c.StartSessions(workers...)
		healed := redeployDuringCut(c, cut, workers, i+1)
		c.ObserveHeal(healed, c.RecoveryConditions(workers)...)
		stopSessions()
		if t.Failed() {
			return
		}
	}
}

// releasePath returns the context path of the application that the given cut deploys.
func releasePath(release int) string { return fmt.Sprint("/release", release) }

// redeployDuringCut cuts the link for the given time, and returns the time of the heal once all
// deployments are complete. Each worker reloads /api at the start, so that messages time out on open
// connections. In the last quarter, it replaces the previous release, so that its contexts change. A
// worker that waits for a silent replica finishes later.
func redeployDuringCut(c *sitetest.Cluster, cut time.Duration, workers []*sitetest.Worker, release int) (healed time.Time) {
	c.T.Helper()
	c.T.Logf("%s: a cut of %s, with %s as the leader", time.Now().Format(time.TimeOnly), cut, c.Replicas[c.LeaderIndex()].Name)
	c.Network.Isolate(sitetest.MinoritySite)
	began := time.Now()
	var deployments sync.WaitGroup
	for _, w := range workers {
		deployments.Go(func() {
			w.Deployer.Reload("/api")
			reloaded := time.Since(began)
			time.Sleep(cut*3/4 - reloaded)
			w.ReplaceApp(releasePath(release-1), releasePath(release))
			c.T.Logf("%s: reloaded after %s, and redeployed after %s", w.Route, reloaded.Round(time.Second), time.Since(began).Round(time.Second))
		})
	}
	healed = c.HealAfter(cut, began, workers)
	deployments.Wait()
	return healed
}
