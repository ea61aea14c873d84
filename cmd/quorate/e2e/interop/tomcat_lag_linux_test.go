//go:build check

package interop

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// Four Tomcats receive new sessions from quorate and from HAProxy with leastconn. One has just started,
// and later one has a CPU limit. The test reports the waits, and asserts on their cause: the shares.
func TestCheckTomcatLag(t *testing.T) {
	testenv.SkipIfShort(t)
	classes := appserver.BuildTomcat(t)
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	var tomcats []*appserver.Tomcat
	start := func(route string) {
		tomcats = append(tomcats, appserver.StartTomcat(t, classes, route, mcmp))
		appserver.WaitUsable(c, route, "/shop")
	}
	startLoad := func(target string) *loadgen.Load {
		return loadgen.Start(t, loadgen.Config{Targets: []string{target}, Rate: 100, Visit: loadgen.Get("/shop/slow?ms=10")})
	}
	// next returns the next n requests of a load.
	next := func(load *loadgen.Load, n int) loadgen.Records {
		before := len(load.Records())
		load.WaitRequests(n)
		return load.Records()[before:]
	}
	awaitFullShare := func(load *loadgen.Load, route string) {
		began := time.Now()
		e2ekit.WaitFor(t, 2*time.Minute, route+" to have its share", func() error {
			if share := next(load, 200).ShareOf(route); share < 0.2 {
				return fmt.Errorf("it has %.1f%%", 100*share)
			}
			return nil
		})
		t.Logf("figure: %s had its share within %s", route, time.Since(began).Round(time.Second))
	}

	for _, route := range []string{"w1", "w2", "w3"} {
		start(route)
	}
	ours := startLoad(traffic[0])
	ours.WaitRequests(500)
	start("w4")
	awaitFullShare(ours, "w4")

	conf := " balance leastconn\n"
	for _, w := range tomcats {
		conf += fmt.Sprintf(" server %s 127.0.0.1:%s\n", w.Route, w.Port)
	}
	theirs := startLoad(c.StartHAProxy(conf))
	liftLimit := limitCPU(t, tomcats[0])
	ours.WaitRequests(500)
	from := time.Now()
	got := next(ours, 2000)
	peer := theirs.Stop().Between(from, time.Now())
	t.Logf("figure: with a CPU limit on w1: quorate %s; HAProxy %s", describeWaits(got), describeWaits(peer))
	if got.ShareOf("w1") > peer.ShareOf("w1") {
		t.Error("w1 received more requests than from HAProxy")
	}

	liftLimit()
	awaitFullShare(ours, "w1")
	ours.Stop()
}

// limitCPU lets a Tomcat run for only a twentieth of the time, as an exhausted CPU quota does.
func limitCPU(t *testing.T, w *appserver.Tomcat) (lift func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var limiter sync.WaitGroup
	limiter.Go(func() {
		for ctx.Err() == nil {
			w.Signal(syscall.SIGSTOP)
			syncutil.Sleep(ctx, 285*time.Millisecond)
			w.Signal(syscall.SIGCONT)
			syncutil.Sleep(ctx, 15*time.Millisecond)
		}
	})
	t.Cleanup(limiter.Wait)
	return func() {
		cancel()
		limiter.Wait()
	}
}

func describeWaits(list loadgen.Records) string {
	waits := list.Durations()
	slices.Sort(waits)
	var sum time.Duration
	for _, wait := range waits {
		sum += wait
	}
	return fmt.Sprintf("mean %d ms, p99 %d ms, %.1f%% on w1",
		sum.Milliseconds()/int64(len(waits)), waits[len(waits)*99/100].Milliseconds(), 100*list.ShareOf("w1"))
}
