//go:build e2e

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestOutageOutlastsTheWorker(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t, "upstream.health.remove_after=1s", "upstream.health.interval=200ms")
	c.StartWorker("w1", "/shop", "/wiki").Kill()
	e2ekit.AwaitCLI(t, c, "status", 3, "no available worker for /shop (its last worker, w1, expired)")

	c.StopReplica(0)
	for command, want := range map[string]string{
		"state":          "/shop on localhost has an outage: its last worker, w1, expired",
		"diff 5 now":     "outage on localhost started",
		"why /shop/cart": "its last worker, w1, expired",
	} {
		if out := e2ekit.Run(t, append([]string{"replay", "--dir", c.Replicas[0].Dir}, strings.Fields(command)...)...); !strings.Contains(out, want) {
			t.Errorf("replay %s lacks %q:\n%s", command, want, out)
		}
	}
	c.StartReplica(0)
	e2ekit.AwaitCLI(t, c, "contexts", 0, "/shop", "outage: its last worker, w1, expired")
	e2ekit.CheckResponseStatus(t, c, "/shop/", 503)
	e2ekit.AwaitCLI(t, c, "why /shop/cart", 0, "quorate contexts forget /shop")
	if problems, outage := c.Metric(0, "quorate_problems", `code="no_usable_worker"`), c.Metric(0, "quorate_context_outage", `context="/shop"`); problems != 1 || outage != 1 {
		t.Errorf("quorate_problems is %v and quorate_context_outage is %v, want 1", problems, outage)
	}

	c.StartWorker("w2", "/wiki")
	e2ekit.CheckResponseStatus(t, c, "/wiki/", 200)
	e2ekit.AwaitCLI(t, c, "contexts forget /wiki", 1, "still has a registered worker")
	e2ekit.AwaitCLI(t, c, "contexts forget /shp", 1, `no outage of "/shp"`, "/shop")
	e2ekit.AwaitCLI(t, c, "contexts forget /shop/ --reason retired", 0, "/shop is forgotten")
	e2ekit.CheckResponseStatus(t, c, "/shop/", 404)
	e2ekit.AwaitCLI(t, c, "status", 0)
	e2ekit.AwaitCLI(t, c, "events", 0, "OUTAGE", "RECOVER", "FORGET-APP", "retired")
}

func TestRemovingFailedWorkerKeepsOutage(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t, "upstream.health.interval=200ms")
	c.StartWorker("w1", "/shop").Kill()
	e2ekit.AwaitCLI(t, c, "status", 3, "w1 unreachable")
	e2ekit.AwaitCLI(t, c, "workers remove w1", 0, "quorate contexts forget /shop")
	e2ekit.AwaitCLI(t, c, "status", 3, "was removed while unreachable")
	e2ekit.CheckResponseStatus(t, c, "/shop/", 503)
}

func TestMinWorkers(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, "shared:\n  applications:\n    - {context: /shop, min_workers: 2}\n")
	e2ekit.AwaitCLI(t, c, "config apply "+file, 0)
	e2ekit.CheckResponseStatus(t, c, "/shop/", 503)
	e2ekit.AwaitCLI(t, c, "status", 3, "no available worker for /shop (0 available, min_workers is 2)")
	e2ekit.AwaitCLI(t, c, "contexts forget /shop", 1, "min_workers")

	c.StartWorker("w1", "/shop")
	e2ekit.CheckResponseStatus(t, c, "/shop/", 200)
	e2ekit.AwaitCLI(t, c, "status", 3, "too few workers for /shop")
	e2ekit.AwaitCLI(t, c, "contexts", 0, "1 available, min_workers is 2")
	c.StartWorker("w2", "/shop")
	e2ekit.AwaitCLI(t, c, "status", 0)
	e2ekit.AwaitCLI(t, c, "drain w2 --no-wait", 0)
	e2ekit.AwaitCLI(t, c, "status", 3, "too few workers for /shop")
	e2ekit.AwaitCLI(t, c, "hold --context /shop", 0)
	e2ekit.AwaitCLI(t, c, "status", 0)
}
