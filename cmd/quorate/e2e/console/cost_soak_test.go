//go:build soak

package console

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Measures the cost of the console with 1,000 workers of 50 contexts each, and how quickly a page
// detects that its replica has died. A busy host is slower, so only results far from those in
// docs/performance.md fail.
func TestSoakConsoleCostWithManyWorkers(t *testing.T) {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"mcmp.rate.per_source=0", "log.level=warn",
		// All workers share one process, which is slow on a busy host. These settings keep the
		// replicas from marking the workers unreachable.
		"upstream.health.interval=1h", "upstream.connect_timeout=1m"}})
	c.StartAll()
	e2ekit.StartFleet(c)
	at := c.FollowerIndex()
	admin := c.Replicas[at].Admin
	b := startBrowser(t)
	callDevTools(b, network.SetCacheDisabled, network.SetCacheDisabledParams{CacheDisabled: true})
	b.open(admin, "/")
	b.waitText("1,000 of 1,000 available")
	b.runActions(chromedp.Navigate("about:blank"))
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to rest after so many messages", func() error {
		if busy := cpuShare(c, at, time.Second); busy > .1 {
			return fmt.Errorf("it uses %.0f %% of a processor", 100*busy)
		}
		return nil
	})

	// Load the page several times with an empty browser cache. Use the fastest load, because a busy
	// host can delay any of them.
	const visits = 5
	soonest, bytes, cost := math.Inf(1), int64(0), 0.0
	for range visits {
		time.Sleep(1100 * time.Millisecond) // let the replica's cached results expire
		b.bytes.Store(0)
		used := c.CPUTime(at)
		b.open(admin, "/")
		soonest = min(soonest, mustEvalJS[float64](b, firstPaintScript))
		b.waitLiveUpdate()
		cost += (c.CPUTime(at) - used).Seconds() / visits
		bytes = max(bytes, b.bytes.Load())
		b.runActions(chromedp.Navigate("about:blank"))
	}
	t.Logf("figure: the first page with 1,000 workers: first content after %.0f ms, %d KB, %.3f s of a processor", soonest, bytes/1000, cost)
	if bytes > 300_000 || cost > .5 {
		t.Error("want at most 300 KB, and 0.05 s on a quiet machine")
	}

	for _, path := range []string{"/", "/workers", "/applications", "/workers/w7", "/time"} {
		open := math.Inf(1)
		for try := 0; try < 3 && open > .01; try++ { // repeat, because other processes add noise
			b.runActions(chromedp.Navigate("about:blank"))
			rest := cpuShare(c, at, 10*time.Second)
			b.open(admin, path)
			b.waitLiveUpdate()
			open = min(open, max(0, cpuShare(c, at, 10*time.Second)-rest))
		}
		t.Logf("figure: %s is open: %.1f %% of a processor", path, 100*open)
		if open > .03 {
			t.Errorf("want at most 1 %% for %s on a quiet machine", path)
		}
	}
	for name, path := range map[string]string{"overview": "/", "workers": "/workers", "groups": "/workers?by=context", "applications": "/applications"} {
		b.openAndAudit("many-"+name, admin, path)
	}
	for _, worker := range []string{"w0", "w1"} {
		e2ekit.Run(t, "hold", worker, "--addr", admin)
	}
	b.open(admin, "/")
	b.waitText("50 applications are down", "w0, w1 are held")
	b.audit("many-outage")
	measureFailureDetection(c, b)
}

// firstPaintScript returns the time from navigation to the first contentful paint, in milliseconds.
const firstPaintScript = `() => new Promise(done => new PerformanceObserver(list => {
	for (const paint of list.getEntriesByName('first-contentful-paint')) done(paint.startTime)
}).observe({ type: 'paint', buffered: true }))`

// cpuShare returns the fraction of a CPU that replica i uses during the given period.
func cpuShare(c *e2ekit.Cluster, i int, next time.Duration) float64 {
	c.T.Helper()
	used, began := c.CPUTime(i), time.Now()
	time.Sleep(next)
	return (c.CPUTime(i) - used).Seconds() / time.Since(began).Seconds()
}

// measureFailureDetection logs how quickly a page reports that its replica has died.
func measureFailureDetection(c *e2ekit.Cluster, b *tab) {
	soonest := e2ekit.Timeout
	for range 3 { // take the best of three on a busy host
		at := c.FollowerIndex()
		b.open(c.Replicas[at].Admin, "/settings")
		b.waitLiveUpdate()
		mustEvalJS[chromedp.Void](b, `() => {
			const lost = document.getElementById('lost')
			new MutationObserver(() => { if (!lost.hidden) window.told ??= Date.now() }).observe(lost, { attributes: true })
		}`)
		died := time.Now()
		c.KillReplica(at)
		var told float64
		b.waitFor("the page to say it", func() (err error) {
			if told, err = evalJS[float64](b, "() => window.told ?? 0"); err == nil && told == 0 {
				err = errors.New("it does not")
			}
			return err
		})
		soonest = min(soonest, time.UnixMilli(int64(told)).Sub(died))
		c.StartReplica(at)
		c.AwaitHealthy(0, 1, 2)
	}
	c.T.Logf("figure: a page says %s after the death of its replica that it does not answer", soonest.Round(time.Millisecond))
}
