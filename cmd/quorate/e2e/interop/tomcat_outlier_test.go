//go:build check

package interop

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// Three Tomcats receive 200 new sessions per second for /shop through three replicas, and /shop starts
// returning 500 on one of them. /api has a health check, which one Tomcat serves over AJP.
func TestCheckTomcatOutlier(t *testing.T) {
	classes := buildTomcat(t)
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	startTomcat(t, classes, "w1", mcmp)
	faulty := startTomcat(t, classes, "w2", mcmp, "-Dprotocol=AJP/1.3")
	startTomcat(t, classes, "w3", mcmp)
	for _, route := range []string{"w1", "w2", "w3"} {
		waitUsable(c, route, "/shop", "/api")
	}
	c.WriteFile(c.Dir+"/shared.yaml", `shared: {applications: [{context: /shop, outlier_detection: true},
  {context: /api, health_check: {path: /api/ready, interval: 1s, timeout: 10s}}]}`)
	if code, out, errs := c.RunCLI(0, "config", "apply", c.Dir+"/shared.yaml"); code != 0 {
		t.Fatal(out, errs)
	}

	for i := range 900 { // warm up the JVMs
		e2ekit.Get(traffic[i%3], "/shop/session", "")
	}

	var shop, api outcomes
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	clients.Go(func() {
		for i, next := 0, time.Now(); t.Context().Err() == nil; i++ {
			next = next.Add(5 * time.Millisecond)
			time.Sleep(time.Until(next))
			clients.Go(func() { shop.get(traffic[i%3], "/shop/session") })
			if i%10 == 0 {
				clients.Go(func() { api.get(traffic[i%3], "/api/") })
			}
		}
	})
	awaitProblem := func(code string, wanted bool) {
		t.Helper()
		e2ekit.WaitFor(t, 3*time.Minute, fmt.Sprint(code, " to be ", wanted), func() error {
			problems := c.Status(1).Problems
			if slices.ContainsFunc(problems, func(p admin.Problem) bool { return p.Code == code && strings.Contains(p.Detail, "w2") }) != wanted {
				return fmt.Errorf("%+v", problems)
			}
			return nil
		})
	}
	time.Sleep(3 * time.Second)

	faulty.Do("break /shop")
	broken := time.Now()
	awaitProblem(problem.WorkerOutlier, true)
	reported := time.Since(broken)
	shop.reset()
	time.Sleep(15*time.Second - reported)
	t.Logf("reported after %s; from then until 15 s: %s", reported.Round(100*time.Millisecond), &shop)
	shop.reset()
	api.reset()
	time.Sleep(45 * time.Second)
	t.Logf("in the following 45 s: /shop: %s; /api: %s", &shop, &api)
	if reported > 15*time.Second || 100*shop.failed.Load() >= shop.total.Load() || api.failed.Load() > 0 || 4*api.fromW2.Load() < api.total.Load() {
		t.Error("want a report within 15 s, under 1% failures for /shop, and no effect on /api")
	}

	faulty.Do("repair /shop")
	repaired := time.Now()
	awaitProblem(problem.WorkerOutlier, false)
	returned := time.Since(repaired)
	shop.reset()
	time.Sleep(3 * time.Second)
	t.Logf("returned to all replicas after %s: %s", returned.Round(time.Second), &shop)
	if shop.failed.Load() > 0 || 4*shop.fromW2.Load() < shop.total.Load() {
		t.Error("w2 does not receive its share again")
	}

	faulty.Do("break /api")
	awaitProblem(problem.HealthCheckFailing, true)
	faulty.Do("repair /api")
	awaitProblem(problem.HealthCheckFailing, false)
}

// outcomes counts the responses for one application.
type outcomes struct {
	total, failed, fromW2 atomic.Int64
	lastFailure           atomic.Value
}

func (o *outcomes) get(addr, path string) {
	status, worker, err := e2ekit.Get(addr, path, "")
	if o.total.Add(1); status != http.StatusOK {
		o.failed.Add(1)
		o.lastFailure.Store(fmt.Sprintf("status %d, worker %q, error %v", status, worker, err))
	}
	if worker == "w2" {
		o.fromW2.Add(1)
	}
}

func (o *outcomes) reset() {
	o.total.Store(0)
	o.failed.Store(0)
	o.fromW2.Store(0)
}

func (o *outcomes) String() string {
	return fmt.Sprintf("%d of %d failed, %d went to w2 (last failure: %v)", o.failed.Load(), o.total.Load(), o.fromW2.Load(), o.lastFailure.Load())
}
