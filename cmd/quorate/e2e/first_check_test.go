//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// A replica that restarts is not ready until it knows on which workers an application is broken.
func TestRestartedReplicaWaitsForApplicationChecks(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	var healthPage sync.RWMutex // locked while the health pages do not respond
	for name, status := range map[string]int{"good": http.StatusOK, "broken": http.StatusServiceUnavailable} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/shop/ready" {
				healthPage.RLock()
				defer healthPage.RUnlock()
			}
			w.WriteHeader(status)
		}))
		t.Cleanup(server.Close)
		if code, out, errs := c.RunCLI(0, "workers", "add", name, "--url", server.URL, "--context", "/shop"); code != 0 {
			t.Fatal(out, errs)
		}
	}
	c.WriteFile(c.Dir+"/shared.yaml", "shared: {applications: [{context: /shop, health_check: {path: /shop/ready, interval: 1m, timeout: 1m}}]}\n")
	if code, out, errs := c.RunCLI(0, "config", "apply", c.Dir+"/shared.yaml"); code != 0 {
		t.Fatal(out, errs)
	}
	c.StopReplica(0)
	healthPage.Lock()
	respond := sync.OnceFunc(healthPage.Unlock)
	defer respond()
	c.StartReplica(0)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to wait for the checks", func() error {
		if err := c.CheckReady(0); err == nil || !strings.Contains(err.Error(), "checking applications") {
			return fmt.Errorf("readiness: %v", err)
		}
		return nil
	})
	respond()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to be ready", func() error { return c.CheckReady(0) })
	for range 10 {
		if status, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/shop/", ""); status != http.StatusOK {
			t.Fatalf("status %d, %v", status, err)
		}
	}
}
