//go:build check

package interop

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/sitenet"
)

// workerExpiry is the default of upstream.health.remove_after.
const workerExpiry = 5 * time.Minute

// Each site has two Tomcats and two WildFlys, of which one lists the site's replicas and the other
// lists all. The link between the sites fails silently while every worker redeploys. No session within
// a site may notice, and the cluster must recover by itself. QUORATE_CUTS selects the durations. By
// default, they are shorter than a worker's timeout, longer than it, and longer than the expiry.
func TestCheckSitesCuts(t *testing.T) {
	t.Parallel()
	cuts := selectCuts(t, "10s,45s,7m")
	if !sitenet.IsInNamespaces() {
		home := unpackWildFly(t)
		buildWar(t, home, "shop", t.TempDir(), shopSource)
		sitenet.RunInNamespaces(t, tomcatVariable+"="+buildTomcat(t), wildflyVariable+"="+home)
		return
	}
	c := startSiteCluster(t)
	contexts := []string{"/shop", "/api", releasePath(0)}
	var workers []*siteWorker
	for _, s := range []sitenet.Site{majoritySite, minoritySite} {
		workers = append(workers,
			c.addTomcat(s, s.Name+"-tomcat-own", c.ReplicasIn(s), contexts...),
			c.addTomcat(s, s.Name+"-tomcat-all", c.Replicas, contexts...),
			c.addWildFly(s, s.Name+"-wildfly-own", c.ReplicasIn(s), contexts...),
			c.addWildFly(s, s.Name+"-wildfly-all", c.Replicas, contexts...))
	}
	for _, x := range c.recoveryConditions(workers) {
		e2ekit.WaitFor(t, e2ekit.Timeout, "a state in which "+x.name, x.check)
	}
	for i, cut := range cuts {
		stopSessions := c.startSessions(workers...)
		healed := redeployDuringCut(c, cut, workers, i+1)
		c.observeHeal(healed, c.recoveryConditions(workers)...)
		stopSessions()
		if t.Failed() {
			return
		}
	}
}

// selectCuts returns the durations in QUORATE_CUTS, or else the given ones.
func selectCuts(t *testing.T, defaults string) (cuts []time.Duration) {
	t.Helper()
	for text := range strings.SplitSeq(cmp.Or(os.Getenv("QUORATE_CUTS"), defaults), ",") {
		cut, err := time.ParseDuration(text)
		if err != nil {
			t.Fatalf("QUORATE_CUTS: %v", err)
		}
		cuts = append(cuts, cut)
	}
	return cuts
}

// releasePath returns the context path of the application that the given cut deploys.
func releasePath(release int) string { return fmt.Sprint("/release", release) }

// redeployDuringCut cuts the link for the given time, and returns the time of the heal once all
// deployments are complete. Each worker reloads /api at the start, so that messages time out on open
// connections. In the last quarter, it replaces the previous release, so that its contexts change. A
// worker that waits for a silent replica finishes later.
func redeployDuringCut(c *siteCluster, cut time.Duration, workers []*siteWorker, release int) (healed time.Time) {
	c.t.Helper()
	c.t.Logf("%s: a cut of %s, with %s as the leader", time.Now().Format(time.TimeOnly), cut, c.Replicas[c.LeaderIndex()].Name)
	c.network.Isolate(minoritySite)
	began := time.Now()
	var deployments sync.WaitGroup
	for _, w := range workers {
		deployments.Go(func() {
			w.deployer.reload("/api")
			reloaded := time.Since(began)
			time.Sleep(cut*3/4 - reloaded)
			w.replaceApp(releasePath(release-1), releasePath(release))
			c.t.Logf("%s: reloaded after %s, and redeployed after %s", w.route, reloaded.Round(time.Second), time.Since(began).Round(time.Second))
		})
	}
	healed = c.healAfter(cut, began, workers)
	deployments.Wait()
	return healed
}

// healAfter lets a cut that has just begun last for the given time, checks that it has taken effect,
// and ends it.
func (c *siteCluster) healAfter(cut time.Duration, began time.Time, workers []*siteWorker) (healed time.Time) {
	c.t.Helper()
	time.Sleep(cut)
	s, err := c.TryStatus(minorityReplica)
	if err != nil || s.Cluster.Leader != "" {
		c.t.Errorf("the minority did not report the loss of its leader: %v", err)
	}
	if cut > workerExpiry {
		c.awaitExpiry(workers)
	}
	c.network.Heal()
	healed = time.Now()
	c.t.Logf("healed after %s", healed.Sub(began).Round(time.Second))
	return healed
}

// awaitExpiry waits until the majority has removed the workers of the minority. The expiry period
// restarts after an election or a pause of the leader, so a busy host can prolong the cut.
func (c *siteCluster) awaitExpiry(workers []*siteWorker) {
	c.t.Helper()
	for _, w := range workers {
		if w.host.Site != minoritySite {
			continue
		}
		e2ekit.WaitFor(c.t, workerExpiry+e2ekit.Timeout, "the majority to remove "+w.route, func() error {
			stored, err := listStored(c.Replicas[0])
			if slices.Contains(stored, w.route+" at "+w.host.Address) {
				return errors.New("it is still stored")
			}
			return err
		})
	}
}
