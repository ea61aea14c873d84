//go:build check

package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// Three Tomcats receive 200 new sessions per second for /shop through three replicas, and /shop starts
// returning 500 on one of them. /api has a health check, which one Tomcat serves over AJP.
func TestCheckLatencyOfOutlierDetection(t *testing.T) {
	testenv.SkipIfShort(t)
	classes := appserver.BuildTomcat(t)
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	appserver.StartTomcat(t, classes, "w1", mcmp)
	faulty := appserver.StartTomcat(t, classes, "w2", mcmp, "-Dprotocol=AJP/1.3")
	appserver.StartTomcat(t, classes, "w3", mcmp)
	for _, route := range []string{"w1", "w2", "w3"} {
		appserver.WaitUsable(c, route, "/shop", "/api")
	}
	c.WriteFile(c.Dir+"/shared.yaml", `shared: {applications: [{context: /shop, outlier_detection: true},
  {context: /api, health_check: {path: /api/ready, interval: 1s, timeout: 10s}}]}`)
	if code, out, errs := c.RunCLI(0, "config", "apply", c.Dir+"/shared.yaml"); code != 0 {
		t.Fatal(out, errs)
	}

	for i := range 900 { // warm up the JVMs
		e2ekit.Get(traffic[i%3], "/shop/session", "")
	}

	shopLoad := loadgen.Start(t, loadgen.Config{Targets: traffic, Rate: 200, Fresh: true, Visit: loadgen.Get("/shop/session")})
	apiLoad := loadgen.Start(t, loadgen.Config{Targets: traffic, Rate: 20, Fresh: true, Visit: loadgen.Get("/api/")})
	// observe returns the requests that end in the given time.
	observe := func(lasts time.Duration) (shop, api loadgen.Records) {
		shop, api = shopLoad.Records(), apiLoad.Records()
		time.Sleep(lasts)
		return shopLoad.Records()[len(shop):], apiLoad.Records()[len(api):]
	}
	awaitProblem := func(code string, wanted bool) {
		t.Helper()
		e2ekit.WaitFor(t, 3*time.Minute, fmt.Sprint(code, " to be ", wanted), func() error {
			problems := c.Status(1).Problems
			if slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == code && strings.Contains(p.Detail, "w2") }) != wanted {
				return fmt.Errorf("%+v", problems)
			}
			return nil
		})
	}
	shopLoad.WaitRequests(600)

	shopLoad.ExpectFailures()
	faulty.Do("break /shop")
	broken := time.Now()
	awaitProblem(problem.WorkerOutlier, true)
	reported := time.Since(broken)
	shop, _ := observe(15*time.Second - reported)
	t.Logf("reported after %s; from then until 15 s: %s", reported.Round(100*time.Millisecond), shop)
	shop, api := observe(45 * time.Second)
	t.Logf("in the following 45 s: /shop: %s; /api: %s", shop, api)
	if reported > 15*time.Second || 100*len(shop.Failed()) >= len(shop) || len(api.Failed()) > 0 || 4*len(api.ServedBy("w2")) < len(api) {
		t.Error("want a report within 15 s, under 1% failures for /shop, and no effect on /api")
	}

	faulty.Do("repair /shop")
	repaired := time.Now()
	awaitProblem(problem.WorkerOutlier, false)
	returned := time.Since(repaired)
	shop, _ = observe(3 * time.Second)
	t.Logf("returned to all replicas after %s: %s", returned.Round(time.Second), shop)
	if len(shop.Failed()) > 0 || 4*len(shop.ServedBy("w2")) < len(shop) {
		t.Error("w2 does not receive its share again")
	}

	apiLoad.ExpectFailures()
	faulty.Do("break /api")
	awaitProblem(problem.HealthCheckFailing, true)
	faulty.Do("repair /api")
	awaitProblem(problem.HealthCheckFailing, false)
}
