//go:build e2e || check || soak

package footprint

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// Measures the allocations per request through runtime/metrics, with the access log and metrics
// enabled. A short run can only show that most requests allocate nothing.
func TestAllocationsPerRequest(t *testing.T) {
	testenv.SkipIfRace(t)
	testAllocations(t, 4000, 30, 0.5)
}

// testAllocations sends the given number of requests of each kind, and fails if the average number
// of allocations per request exceeds limit. The looks argument is passed to countAllocations.
func testAllocations(t *testing.T, requests, looks int, limit float64) {
	c, _, _ := e2ekit.StartStandalone(t)
	o := c.StartRawWorker("w1", "/app")
	chunks := func(n int) (b []byte) {
		for ; n > 0; n -= 1000 {
			b = fmt.Appendf(b, "%x\r\n%s\r\n", 1000, o.Body[:1000])
		}
		return append(b, "0\r\n\r\n"...)
	}
	ten := bytes.Repeat(o.Body[:1<<10], 10)
	clients := e2ekit.DialMany(t, 16, c.Replicas[0].Traffic, nil)
	wait := time.Duration(looks) * time.Second / 15
	idle := countAllocations(c, 0, looks, func() { time.Sleep(wait) }) / wait.Seconds()
	for _, k := range []struct {
		name    string
		request []byte
		answer  int64
	}{
		{"GET", e2ekit.Request("GET", "/app/bytes/1024", nil), 1024},
		{"POST of 10 KB", e2ekit.Request("POST", "/app/bytes/1024", ten, "Content-Length: 10240"), 1024},
		{"POST of 60 KB", e2ekit.Request("POST", "/app/bytes/1024", o.Body[:60000], "Content-Length: 60000"), 1024},
		{"GET of 100 KB", e2ekit.Request("GET", "/app/bytes/102400", nil), 102400},
		{"chunked answer", e2ekit.Request("GET", "/app/chunks/10000", nil), 10000},
		{"chunked request", e2ekit.Request("POST", "/app/bytes/1024", chunks(10000), "Transfer-Encoding: chunked"), 1024},
		{"long chunked request", e2ekit.Request("POST", "/app/bytes/1024", chunks(60000), "Transfer-Encoding: chunked"), 1024},
	} {
		clients.Do(t, requests/10, k.request, k.answer) // warm up the pools
		var each float64
		for range 2 { // other load on the host can spoil one attempt
			var took time.Duration
			n := countAllocations(c, 0, looks, func() { took = clients.Do(t, requests, k.request, k.answer) })
			each = (n - idle*took.Seconds()) / float64(requests)
			t.Logf("figure: %d × %s in %.1fs: %.4f allocations per request (idle %.0f/s)", requests, k.name, took.Seconds(), each, idle)
			if each <= limit {
				break
			}
		}
		if each > limit {
			t.Errorf("%s: %.4f allocations per request, want at most %v", k.name, each, limit)
		}
	}
}

// countAllocations returns the number of objects that replica i allocates while do() runs. The
// looks argument is the number of times the allocation counter is sampled before do(), and again
// after it.
//
// One sample is not enough: reading the counter also allocates, and the runtime updates the counter
// only when a processor refills its allocation cache. Both series of samples rise with the same
// slope, so the result is the vertical distance between their regression lines.
func countAllocations(c *e2ekit.Cluster, i, looks int, do func()) float64 {
	var sum [2]float64 // sums of the samples taken before and after do()
	var sxy, sxx float64
	for side := range 2 {
		y := make([]float64, looks)
		for n := range y {
			y[n] = c.Metric(i, "go_memstats_mallocs_total")
			sum[side] += y[n]
		}
		for n := range y {
			x := float64(n) - float64(looks-1)/2
			sxy += x * (y[n] - sum[side]/float64(looks))
			sxx += x * x
		}
		if side == 0 {
			do()
		}
	}
	return (sum[1]-sum[0])/float64(looks) - sxy/sxx*float64(looks)
}
