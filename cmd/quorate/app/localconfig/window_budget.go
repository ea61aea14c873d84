package localconfig

import "github.com/quorate/quorate/config"

// WindowBudget returns the budget for HTTP/2 windows under a memory limit, which is 0 if there is none. If
// the limit has lowered the budget, it must also cover the growth that each connection otherwise gets for free.
func WindowBudget(c *config.Config, memoryLimit int64) (budget int64, isStrict bool) {
	const shareOfMemory = 8
	budget = int64(c.Traffic.HTTP2.WindowBudget)
	if memoryLimit == 0 || c.Given("traffic.http2.window_budget") || budget <= memoryLimit/shareOfMemory {
		return budget, false
	}
	return memoryLimit / shareOfMemory, true
}
