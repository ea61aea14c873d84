//go:build e2e

package e2e

import "testing"

func TestGuideMonitoring(t *testing.T) {
	followTutorial(t, "monitoring.md", func(r *reader) {
		r.startShopReplica(r.shopYAML("metrics:"))

		// Checking the status. The page starts with the usual case, and then shows the empty cluster.
		status := r.take("quorate status")
		withWorkers := r.outputAfter(status)
		r.awaitAsShown("quorate status", 0)
		r.save("shared.yaml", "shared: {applications: [{context: /shop, min_workers: 1}]}\n")
		r.expect("quorate config apply shared.yaml", "", 0, "Applied")
		r.expect(status, status, 3, "/shop")
		r.save("shared.yaml", "shared: {applications: []}\n")
		r.expect("quorate config apply shared.yaml", "", 0, "Applied")
		workers := []*runningShopServer{shopServer{name: "app-1"}.start(r), shopServer{name: "app-2"}.start(r)}
		r.expect(status, status, 0, withWorkers)
		r.awaitAsShown("curl", 0)

		visit := func(path string, times int) {
			for visitor := range times {
				r.must(visitShop(visitor, path, workers[visitor%2].Name))
			}
		}
		failAt := func(path string) {
			for _, worker := range workers {
				worker.failAt(path)
			}
		}

		// Failing applications and outcomes
		failAt("/shop/checkout")
		visit("/shop/cart", 194)
		visit("/shop/checkout", 6)
		r.awaitAsShown("quorate status", 0)
		visit("/shop/checkout", 50)
		r.awaitAsShown("quorate status", 3)
		r.awaitAsShown("quorate requests", 0)

		// Expected failures
		failAt("/shop/soap")
		visit("/shop/soap", 300)
		r.awaitAsShown("quorate status", 3)
		r.save("shared.yaml", r.shopYAML("judge: false"))
		r.runAsShown("quorate config apply", 0)
		visit("/shop/soap", 10)
		const all = "quorate requests --outcome failed --limit 1"
		r.expect(all, all, 0, "1 of 366 matching")
		r.expect(all+" --judged", "", 0, "1 of 356 matching")

		// Unlike a cluster that has never had workers, one whose workers have all failed has a problem.
		for _, worker := range workers {
			worker.Kill()
		}
		r.expect(status, status, 3, "no available worker for /shop")
	})
}
