//go:build check

package footprint

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Measures the memory of a replica with 100 workers of 20 contexts each, one minute after the last
// STATUS message.
func TestCheckMemoryWithHundredWorkers(t *testing.T) {
	t.Parallel() // safe in parallel: the test sleeps for a minute

	// The limit, in KiB, excludes the mapped pages of the binary, which depend on its size and not on the workers.
	const workers, contexts, limit = 100, 20, 30_000_000 / 1024
	c := e2ekit.NewCluster(t, localcluster.Config{})
	c.StartAll()
	before := c.Memory(0)
	ports := e2ekit.StartStubWorkers(t, workers)
	queue := make(chan int)
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for k := range queue {
				mcmp, name := c.Replicas[k%3].MCMP, fmt.Sprintf("w%d", k)
				messages := [][2]string{{"CONFIG", e2ekit.ConfigBody(name, ports[k])}}
				for n := range contexts {
					messages = append(messages, [2]string{"ENABLE-APP", e2ekit.AppBody(name, fmt.Sprintf("/app%d", n))})
				}
				messages = append(messages, [2]string{"STATUS", e2ekit.StatusBody(name, 100)})
				for _, m := range messages {
					if a, err := e2ekit.TrySendMCMP(mcmp, m[0], "/", m[1]); err != nil || a.Status != 200 {
						t.Errorf("%s %s: %v, %v", m[0], m[1], a, err)
					}
				}
			}
		})
	}
	for k := range workers {
		queue <- k
	}
	close(queue)
	group.Wait()
	last := time.Now()
	c.CheckSameState()
	for i, r := range c.Replicas {
		if s := c.Status(i); s.Workers.Usable != workers || s.Workers.Contexts != workers*contexts {
			t.Errorf("%s: %+v, want %d workers and %d contexts", r.Name, s.Workers, workers, workers*contexts)
		}
	}
	time.Sleep(time.Until(last.Add(time.Minute)))
	for i, r := range c.Replicas {
		m := c.Memory(i)
		t.Logf("figure: %s with %d workers of %d contexts, a minute after the last STATUS: VmRSS %.1f MiB, RssAnon %.1f MiB (with none: %.1f, %.1f); heap in use %.1f MiB, %v goroutines",
			r.Name, workers, contexts, float64(m["VmRSS"])/1024, float64(m["RssAnon"])/1024, float64(before["VmRSS"])/1024, float64(before["RssAnon"])/1024,
			c.Metric(i, "go_memstats_heap_inuse_bytes")/(1<<20), c.Metric(i, "go_goroutines"))
		if m["RssAnon"] >= limit {
			t.Errorf("%s: RssAnon %d KiB, want under %d", r.Name, m["RssAnon"], limit)
		}
	}
}
