//go:build check

package e2e

import (
	"errors"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// Replicas are killed while a page is open. The page reports the failure and remains usable.
func TestCheckConsoleFailures(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.worker("app-1", "/shop")
	c.worker("app-2", "/shop")
	b := startBrowser(t)
	c.leaderDies(b)
	c.pageDies(b)
}

// testLeaderFailure kills the leader while a page of another replica is open.
func (c *cluster) leaderDies(b *tab) {
	at, leads := c.follower(), c.leader()
	name := c.Replicas[leads].Name
	b.open(c.Replicas[at].Admin, "/")
	b.sees("Healthy: 3/3 voters")
	mustEval[chromedp.Void](b, "() => { window.neverLeft = true }")
	c.kill(leads)
	b.sees(name + " is unreachable")
	waitFor(c.t, patience, "another leader", func() error {
		if c.leader() == leads {
			return errors.New("none yet")
		}
		return nil
	})
	b.sees("Leader " + c.Replicas[c.leader()].Name)
	if !mustEval[bool](b, "() => window.neverLeft") {
		c.t.Error("the page was loaded again")
	}

	b.click("Workers")
	b.on("Workers")
	b.click("Hold… app-1")
	b.click("Hold")
	b.sees("app-1 receives no requests", "Do not stop it yet: "+name+" may still send requests to it")
	waitFor(c.t, patience, "app-1 to be held", func() error { return c.allSay("app-1", "held") })
	c.start(leads)
	b.lacks("Do not stop it yet")
	b.blameless("a page without the leader")
}

// testOwnReplicaFailure kills the replica that serves the open page. The page must report it, link
// to the other replicas, and recover when the replica returns.
func (c *cluster) pageDies(b *tab) {
	c.waitHealthy(0, 1, 2)
	at := c.follower()
	r, next := c.Replicas[at], c.Replicas[(at+1)%3]
	b.open(r.Admin, "/settings")
	b.renewed()
	c.kill(at)
	b.sees(r.Name + " is not responding.")
	for i, other := range c.Replicas {
		if i != at {
			b.seesRow(fmt.Sprintf("%s: http://%s/settings", other.Name, other.Admin))
		}
	}
	c.start(at)
	b.lacks("is not responding.")
	c.kill(at)
	b.click("http://" + next.Admin + "/settings")
	b.on("Settings · " + next.Name)
	b.blameless("the page of a dead replica")
}
