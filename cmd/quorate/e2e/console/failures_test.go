//go:build check

package console

import (
	"errors"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/e2ekit"
)

// Replicas are killed while a page is open. The page reports the failure and remains usable.
func TestCheckConsoleFailures(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("app-1", "/shop")
	c.StartWorker("app-2", "/shop")
	b := startBrowser(t)
	testLeaderFailure(c, b)
	testOwnReplicaFailure(c, b)
}

// testLeaderFailure kills the leader while a page of another replica is open.
func testLeaderFailure(c *e2ekit.Cluster, b *tab) {
	at, leads := c.FollowerIndex(), c.LeaderIndex()
	name := c.Replicas[leads].Name
	b.open(c.Replicas[at].Admin, "/")
	b.waitText("Healthy: 3/3 voters")
	mustEvalJS[chromedp.Void](b, "() => { window.neverLeft = true }")
	c.KillReplica(leads)
	b.waitText(name + " is unreachable")
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "another leader", func() error {
		if c.LeaderIndex() == leads {
			return errors.New("none yet")
		}
		return nil
	})
	b.waitText("Leader " + c.Replicas[c.LeaderIndex()].Name)
	if !mustEvalJS[bool](b, "() => window.neverLeft") {
		c.T.Error("the page was loaded again")
	}

	b.click("Workers")
	b.waitTitle("Workers")
	b.click("Hold… app-1")
	b.click("Hold")
	b.waitText("app-1 receives no requests", "Do not stop it yet: "+name+" may still send requests to it")
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "app-1 to be held", func() error { return c.CheckWorkerStatus("app-1", "held") })
	c.StartReplica(leads)
	b.waitTextGone("Do not stop it yet")
	b.checkNoErrors("a page without the leader")
}

// testOwnReplicaFailure kills the replica that serves the open page. The page must report it, link
// to the other replicas, and recover when the replica returns.
func testOwnReplicaFailure(c *e2ekit.Cluster, b *tab) {
	c.AwaitHealthy(0, 1, 2)
	at := c.FollowerIndex()
	r, next := c.Replicas[at], c.Replicas[(at+1)%3]
	b.open(r.Admin, "/settings")
	b.waitLiveUpdate()
	// The page links only to reachable replicas, and may not have learned yet that one has just returned.
	b.waitFor("the page to know both other replicas", func() error {
		known, err := evalJS[int](b, "() => document.querySelectorAll('#lost a').length")
		if err == nil && known != 2 {
			err = fmt.Errorf("it knows %d", known)
		}
		return err
	})
	c.KillReplica(at)
	b.waitText(r.Name + " is not responding.")
	b.checkTextAbsent("Cluster: ")
	b.saveScreenshot("replica-lost", chromedp.CaptureScreenshot())
	for i, other := range c.Replicas {
		if i != at {
			b.waitRow(fmt.Sprintf("%s: http://%s/settings", other.Name, other.Admin))
		}
	}
	c.StartReplica(at)
	b.waitTextGone("is not responding.")
	c.KillReplica(at)
	b.click("http://" + next.Admin + "/settings")
	b.waitTitle("Settings · " + next.Name)
	b.checkNoErrors("the page of a dead replica")
}
