//go:build e2e

package e2e

import (
	"strings"
	"testing"
)

func TestGuideHealthChecks(t *testing.T) {
	followTutorial(t, "health-checks.md", func(r *reader) {
		r.startShopReplica("")
		app1 := shopServer{name: "app-1"}.start(r)
		app2 := shopServer{name: "app-2"}.start(r)
		app3 := shopServer{name: "app-3"}.start(r)
		r.awaitShopWorkers(3)

		// When a worker fails
		app3.Kill()
		r.awaitAsShown("quorate workers", 0)
		app3 = shopServer{name: "app-3"}.start(r)

		// Application health checks. A shorter interval saves time, and leaves the grace period at 10 seconds.
		r.save("shared.yaml", strings.Replace(r.shopYAML("fall:"), "interval: 5s", "interval: 1s", 1))
		r.runAsShown("quorate config apply", 0)
		r.awaitShopWorkers(3)
		r.expect("quorate release app-2 --wait", "", 0, "") // waits until the first check has passed
		app2.failAt("/shop/health")
		r.awaitAsShown("quorate why", 0)
		r.awaitAsShown("quorate status", 0)
		r.awaitAsShown("quorate workers -o json", 0)
		r.awaitAsShown("quorate why", 0)
		app2.failAt("")
		r.awaitShopWorkers(3)

		// Workers in the state slow
		app1.Freeze()
		r.awaitAsShown("quorate workers", 0)
		app1.Thaw()
		r.awaitShopWorkers(3)

		// Outlier detection
		app3.failAt("/shop/cart")
		stopVisits := r.keepVisitingShop("/shop/cart")
		r.awaitAsShown("quorate workers", 0)
		r.save("shared.yaml", r.shopYAML("outlier_detection"))
		r.expect("quorate config apply shared.yaml", "", 0, "Applied")
		r.awaitAsShown("quorate contexts", 0)
		stopVisits()

		// Restarted workers
		app3.Kill()
		r.expect("quorate workers", "quorate workers", 0, `no replica can connect`)
		app3 = shopServer{name: "app-3"}.listen(r)
		r.awaitAsShown("quorate workers", 0)

		// Active health checks
		r.save("quorate.yaml", r.shopYAML("probe: get"))
		r.runAsShown("quorate reload", 0)

		// Automatic removal, without the wait of five minutes
		app3.Kill()
		r.save("quorate.yaml", "upstream: {health: {remove_after: 1s}}\n")
		r.expect("quorate reload", "", 0, "remove_after")
		r.awaitAsShown("quorate events", 0)
	})
}
