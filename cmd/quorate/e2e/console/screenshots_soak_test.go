//go:build soak

package console

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// TestSoakConsolePicture generates the README's screenshots of the Overview page during a partial
// outage, docs/console-light.png and docs/console-dark.png. It first sends three minutes of traffic
// to fill the charts:
//
//	PICTURES=$PWD/docs go test -tags soak -run TestSoakConsolePicture ./cmd/quorate/e2e/console
func TestSoakConsolePicture(t *testing.T) {
	if screenshotDir == "" {
		t.Skip("PICTURES is not set")
	}
	// Lengthen the Raft timeouts, so that a busy host does not cause a leader election. If requests
	// waited for the lost worker, all 20 clients would, and the charts would have a gap.
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"cluster.raft_multiplier=5", "shared.wait_worker=0s"}})
	c.StartAll()
	c.StartWorker("app-1", "/shop", "/api", "/search")
	c.StartWorker("app-2", "/shop", "/api", "/search")
	c.StartWorker("app-3", "/shop", "/api")
	lost := c.StartWorker("app-4", "/shop", "/news")
	traffic, _ := c.Addresses()
	paths := []string{"/shop/", "/api/", "/shop/", "/search/", "/shop/", "/api/", "/shop/", "/news/"}
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 80, Failover: true, MayFail: true, Visit: loadgen.Get(paths...)})
	time.Sleep(2 * time.Minute)
	lost.Kill()
	time.Sleep(time.Minute)
	b := startBrowser(t)
	for _, colour := range []string{"light", "dark"} {
		b.setScreen(screen{colour, 1440, 690})
		b.open(c.Replicas[c.FollowerIndex()].Admin, "/")
		b.waitText("/news is down")
		b.saveScreenshot("console-"+colour, chromedp.CaptureScreenshot())
	}
}
