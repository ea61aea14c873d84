//go:build e2e || check

package load

import (
	"math"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// expectCLI runs a command against the first replica, and checks its exit code and output.
func expectCLI(c *e2ekit.Cluster, code int, want string, args ...string) {
	c.T.Helper()
	if got, out, errors := c.RunCLI(0, args...); got != code || !strings.Contains(out+errors, want) {
		c.T.Fatalf("%v: exit %d, %q, %q; want exit %d and %q", args, got, out, errors, code, want)
	}
}

// configureShop applies the given settings, in YAML flow style, to the application /shop.
func configureShop(c *e2ekit.Cluster, settings string) {
	c.T.Helper()
	file := filepath.Join(c.T.TempDir(), "shop.yaml")
	c.WriteFile(file, "shared: {applications: [{context: /shop, "+settings+"}]}\n")
	expectCLI(c, 0, "", "config", "apply", file)
}

// workerFor sends the nth request for /shop, without a session, to one of the replicas in turn. It
// returns the worker that responded.
func workerFor(c *e2ekit.Cluster, n int) string {
	c.T.Helper()
	status, worker, err := e2ekit.Get(c.Replicas[n%len(c.Replicas)].Traffic, "/shop/plain", "")
	if err != nil || status != http.StatusOK {
		c.T.Fatalf("status %d, %v", status, err)
	}
	return worker
}

// checkWithinFifth checks the number of requests that a worker received.
func checkWithinFifth(t *testing.T, what string, got, want float64) {
	t.Helper()
	t.Logf("figure: %s: %.0f requests, %.1f expected", what, got, want)
	if math.Abs(got-want) > want/5 {
		t.Errorf("%s: the share is off by more than a fifth", what)
	}
}

func TestWeightOverride(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	canary := c.StartWorker("w3", "/shop")
	for _, bad := range []string{"10", "1001%", "0.5%", "half"} {
		expectCLI(c, 2, "from 0% to 1000%", "workers", "weight", "w3", bad)
	}
	expectCLI(c, 1, `no worker "w9"`, "workers", "weight", "w9", "10%")
	expectCLI(c, 0, "w3 now has a weight of 10%.", "workers", "weight", "w3", "10%", "--reason", "canary")

	for n := range 630 {
		workerFor(c, n)
	}
	checkWithinFifth(t, "weight 10% next to two workers, three replicas", float64(canary.Served.Load()), 30)

	expectCLI(c, 0, "weight 10% by ", "workers")
	expectCLI(c, 0, "with a weight of 10%", "why", "http://localhost/shop/")
	expectCLI(c, 0, `10% "canary"`, "events")
	if ratio := c.Metric(0, "quorate_worker_weight_ratio", `worker="w3"`); ratio != 0.1 {
		t.Errorf("quorate_worker_weight_ratio = %v", ratio)
	}
	if lines := c.LogLines(0, "weight set"); len(lines) != 1 {
		t.Errorf("log lines: %v", lines)
	}

	// The weight outlives the registration, and a restore recreates it for both kinds of worker.
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("gone", e2ekit.StartStubWorkers(t, 1)[0]))
	expectCLI(c, 0, `"percent":0`, "workers", "weight", "gone", "0%", "-o", "json")
	expectCLI(c, 0, "removed", "workers", "remove", "gone")
	backup := filepath.Join(t.TempDir(), "state.qb")
	expectCLI(c, 0, "", "backup", backup)
	expectCLI(c, 0, "", "workers", "weight", "gone", "100%")
	expectCLI(c, 0, "", "workers", "weight", "w3", "100%")
	expectCLI(c, 0, "", "workers", "weight", "w1", "200%")
	expectCLI(c, 0, "~ w3  weight 10%", "restore", backup, "--yes")
	expectCLI(c, 0, "No change.", "restore", backup, "--yes")
	expectCLI(c, 0, "gone is not registered: weight 0% by ", "workers")
	if w1, w3 := c.WorkerAt(0, "w1").Weight, c.WorkerAt(0, "w3").Weight; w1 != nil || w3 == nil || w3.Reason != "canary" {
		t.Errorf("weights after the restore: %+v and %+v", w1, w3)
	}
	c.CheckSameState()
}

func TestSlowStartSurvivesReplicaRestart(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	configureShop(c, "slow_start: 1h, balancing: least_requests")
	c.StartWorker("w2", "/shop")
	c.StopReplica(0)
	c.StartReplica(0)
	c.AwaitHealthy(0, 1, 2)
	c.AwaitWorkersUp("w1", "w2")
	if w1, w2 := c.WorkerAt(0, "w1").SlowStart, c.WorkerAt(0, "w2").SlowStart; len(w1) != 0 || len(w2) != 1 {
		t.Errorf("slow start of w1 and w2: %v and %v", w1, w2)
	}
	expectCLI(c, 0, "slow start: /shop at ", "workers")
	expectCLI(c, 0, "; slow start at ", "why", "http://localhost/shop/")
	expectCLI(c, 0, "least requests: ", "why", "http://localhost/shop/")
}

func TestLaggingWorkerIsAvoidedAndShown(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	var isSlow atomic.Bool
	for _, name := range []string{"w1", "w2"} {
		work := func(*http.Request) func() {
			time.Sleep(20 * time.Millisecond)
			if name == "w2" && isSlow.Load() {
				time.Sleep(500 * time.Millisecond)
			}
			return func() {}
		}
		e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: name, Contexts: []string{"/shop"}, Balancers: []string{c.Replicas[0].MCMP}, Arrived: work}).Register()
	}
	c.AwaitWorkersUp("w1", "w2")
	load := loadgen.Start(t, loadgen.Config{Targets: []string{c.Replicas[0].Traffic}, Rate: 100, Visit: loadgen.Get("/shop/plain")})
	load.WaitUntil("w2 to lose its share", func(list loadgen.Records) bool {
		// A pause of the host can make w2 seem no slower than before, so it becomes slow again and again.
		isSlow.Store(len(list)%1500 > 400)
		return isSlow.Load() && list[len(list)-200:].ShareOf("w2") < 0.03
	})
	expectCLI(c, 0, "lags, and gets fewer new sessions for /shop", "workers")
	expectCLI(c, 0, "the application responds much more slowly", "why", "http://localhost/shop/")
	for route, want := range map[string]float64{"w1": 0, "w2": 1} {
		if got := c.Metric(0, "quorate_worker_lagging", `worker="`+route+`"`); got != want {
			t.Errorf("quorate_worker_lagging of %s = %v", route, got)
		}
	}

	configureShop(c, "balancing: round_robin")
	load.WaitUntil("w2 to regain its share", func(list loadgen.Records) bool {
		return list[len(list)-200:].ShareOf("w2") > 0.4
	})
	load.Stop()
}

func TestBrokenWorkerIsAvoidedAndShown(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	broken := e2ekit.NewWorker(t, localcluster.WorkerConfig{
		Name: "w2", Contexts: []string{"/shop"}, Balancers: []string{c.Replicas[0].MCMP},
		Intercept: func(w http.ResponseWriter, r *http.Request) bool {
			w.WriteHeader(http.StatusInternalServerError)
			return true
		},
	})
	broken.Register()
	c.AwaitWorkersUp("w1", "w2")
	load := loadgen.Start(t, loadgen.Config{Targets: []string{c.Replicas[0].Traffic}, Rate: 50, MayFail: true, Visit: loadgen.Get("/shop/plain")})
	load.WaitUntil("w2 to be avoided", func(list loadgen.Records) bool {
		return len(list.Failed()) >= 2 && len(list) > 100 && len(list[len(list)-100:].Failed()) <= 1
	})
	expectCLI(c, 0, "has just failed, and briefly gets no new sessions for /shop", "workers")
	load.Stop()
}
