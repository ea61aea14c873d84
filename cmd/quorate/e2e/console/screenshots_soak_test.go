//go:build soak

package console

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// TestSoakConsolePicture generates the README's screenshots of the Overview page,
// docs/console-light.png and docs/console-dark.png. It first sends ten minutes of traffic to fill
// the charts:
//
//	PICTURES=$PWD/docs go test -tags soak -timeout 20m -run TestSoakConsolePicture ./cmd/quorate/e2e/console
func TestSoakConsolePicture(t *testing.T) {
	if screenshotDir == "" {
		t.Skip("PICTURES is not set")
	}
	// Lengthen the Raft timeouts, so that a busy host does not cause a leader election.
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"cluster.raft_multiplier=10"}})
	c.StartAll()
	at := c.Replicas[c.FollowerIndex()]
	c.StartWorker("app-1", "/shop", "/api").Load.Store(72)
	c.StartWorker("app-2", "/shop", "/api").Load.Store(85)
	c.StartWorker("app-3", "/shop", "/news").Load.Store(64)
	lost := c.StartWorker("app-4", "/shop", "/news")
	traffic, _ := c.Addresses()
	e2ekit.StartClients(t, localcluster.UsersConfig{Targets: traffic, Rate: 60, Session: true, Move: true, Retry: true, Path: "/shop/"})
	b := startBrowser(t)

	order := func(about, reason, name, button, answer string) func() {
		return func() {
			b.open(at.Admin, "/act?do="+about)
			b.waitLiveUpdate()
			b.fill("Reason (recorded in the history)", reason)
			b.fill("Your name", name)
			b.click(button)
			b.waitText(answer)
		}
	}
	began := time.Now()
	for _, x := range []struct {
		after time.Duration // when to run the step, measured from the start
		do    func()
	}{
		{40 * time.Second, order("drain&worker=app-2", "version 2.1", "ana", "Drain", "Draining app-2")},
		{110 * time.Second, order("release&worker=app-2", "", "ana", "Release", "Released")},
		{170 * time.Second, lost.Kill},
		{225 * time.Second, func() { c.StartWorker("app-4", "/shop", "/news") }},
		{290 * time.Second, func() {
			next := c.Replicas[c.FollowerIndex()].Name
			order("lead&replica="+next, "new kernel", "ben", "Transfer leadership", next+" is the leader")()
		}},
		{360 * time.Second, order("hold&context=/news", "wrong prices", "ana", "Hold", "Maintenance mode is on")},
		{430 * time.Second, order("release&context=/news", "", "ana", "Release", "Released")},
		{500 * time.Second, order("drain&worker=app-3", "version 2.1", "ben", "Drain", "Draining app-3")},
		{560 * time.Second, order("release&worker=app-3", "", "ben", "Release", "Released")},
		{585 * time.Second, func() {}},
	} {
		time.Sleep(time.Until(began.Add(x.after)))
		x.do()
	}
	for _, colour := range []string{"light", "dark"} {
		b.setScreen(screen{colour, 1280, 1060})
		b.open(at.Admin, "/")
		b.waitLiveUpdate()
		b.saveScreenshot("console-"+colour, chromedp.CaptureScreenshot())
	}
}
