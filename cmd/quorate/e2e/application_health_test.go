//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Traffic reaches only the first replica, but the second one also reports what is wrong with a static
// worker. Settings take effect without a restart, and the history explains the past.
func TestUnhealthyApplicationIsReported(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	var broken [3]atomic.Bool
	for i := range broken {
		name := fmt.Sprint("w", i+1)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if w.Header().Set("X-Worker", name); broken[i].Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}))
		t.Cleanup(server.Close)
		if code, out, errs := c.RunCLI(0, "workers", "add", name, "--url", server.URL, "--context", "/shop"); code != 0 {
			t.Fatal(out, errs)
		}
	}
	c.AwaitWorkersUp("w1", "w2", "w3")
	configure := func(settings string) {
		c.WriteFile(c.Dir+"/shared.yaml", "shared: {applications: [{context: /shop, "+settings+"}]}\n")
		if code, out, errs := c.RunCLI(0, "config", "apply", c.Dir+"/shared.yaml"); code != 0 {
			t.Fatal(out, errs)
		}
	}
	// expect sends traffic until the output of a command contains the text, ignoring line breaks.
	expect := func(replica int, command, text string) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, command+" to report "+text, func() error {
			for range 30 {
				e2ekit.Get(c.Replicas[0].Traffic, "/shop/", "")
			}
			if _, out, errs := c.RunCLI(replica, strings.Fields(command)...); !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
				return fmt.Errorf("%s%s", out, errs)
			}
			return nil
		})
	}

	broken[1].Store(true)
	expect(1, "status", "/shop on worker w2 is an outlier: 100% of requests failed, compared with 0% on other workers (seen by lb1)")
	expect(1, "workers", "/shop is an outlier")
	if c.Metric(0, "quorate_worker_context_unhealthy", `worker="w2"`, `state="outlier"`) != 1 || c.Metric(1, "quorate_problems", "worker_outlier") != 1 {
		t.Error("the metrics do not report the outlier")
	}

	configure("outlier_detection: true, min_workers: 3")
	expect(1, "workers w2", "/shop is ejected")
	expect(1, "status", "min_workers")
	expect(0, "why /shop/", "ejected")
	expect(0, "events", "EJECTED")
	whileEjected := time.Now().UTC().Format(time.RFC3339Nano)

	configure("health_check: {path: /shop/ready, interval: 100ms}")
	expect(2, "status", "/shop on worker w2 fails its health check: GET /shop/ready: status 500 (seen by lb1, lb2, lb3)")
	broken[0].Store(true)
	broken[2].Store(true)
	expect(2, "status", "Degraded: /shop fails its health check on all workers")
	expect(1, "status", "/shop is failing")
	if _, worker, err := e2ekit.Get(c.Replicas[2].Traffic, "/shop/", ""); worker == "" {
		t.Errorf("no worker received the request: %v", err)
	}

	for i := range broken {
		broken[i].Store(false)
	}
	for i := range c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, "the recovery", func() error {
			// The failed requests count for another minute.
			left := slices.DeleteFunc(c.Status(i).Problems, func(p api.Problem) bool { return p.Code == "application_failing" })
			if len(left) > 0 {
				return errors.New(localcluster.Problems(left))
			}
			return nil
		})
	}
	expect(0, "events", "CLEARED")
	expect(0, "why /shop/ --at "+whileEjected, "ejected")
	if len(c.LogLines(0, "application unhealthy")) == 0 || len(c.LogLines(0, "application recovered")) == 0 {
		t.Error("the process log lacks the transitions")
	}
}
