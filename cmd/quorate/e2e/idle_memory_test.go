package e2e

import (
	"crypto/tls"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/h2test"
)

// Measures the memory cost of an idle client connection. The runtime returns memory to the system
// only after a garbage collection, which happens every two minutes. The soak version waits for that
// and measures the RSS; the short version provokes a collection and reads the runtime's metrics.
func TestIdleConnections(t *testing.T) { idle(t, 1000, 0) }

// testIdleMemory compares the replica's memory with and without n idle connections.
func idle(t *testing.T, n int, rest time.Duration) {
	files := openFiles(t)
	if most := connectionsFor(files) - 100; n > most {
		t.Logf("%d open files carry no %d connections: %d are made", files, n, most)
		n = most
	}
	for _, k := range []struct {
		name   string
		limit  float64 // bytes
		secure bool
		h2     bool
	}{{"plain", 5000, false, false}, {"TLS", 16000, true, false}, {"HTTP2", 16000, true, true}} {
		t.Run(k.name, func(t *testing.T) {
			c, secure, how := single(t, "traffic.timeouts.idle=10m")
			c.raw("w1", "/app")
			addr := secure
			if !k.secure {
				addr, how = c.Replicas[0].Traffic, nil
			}
			visit := request("GET", "/app/bytes/1024", nil)
			warm := gather(t, 64, addr, how)
			warm.ask(t, 3200, visit, 1024)
			warm.leave()
			inUse, rss := c.inUse(0), c.memory(0)["VmRSS"]
			first := func(p *party) error {
				_, err := p.ask(visit)
				return err
			}
			if k.h2 {
				how = how.Clone()
				how.NextProtos = []string{"h2"}
				first = func(p *party) error {
					c, err := h2test.Handshake(p.conn)
					if err != nil {
						return err
					}
					a, err := getH2(c, "/app/bytes/1024")
					if err == nil && (a.Status != 200 || len(a.Body) != 1024) {
						err = fmt.Errorf("status %d, %d bytes", a.Status, len(a.Body))
					}
					return err
				}
			}
			all := come(t, n, addr, how, first)
			defer all.leave()
			if rest == 0 {
				// Stack memory is included, to detect goroutines kept by idle connections.
				var now float64
				for end := time.Now().Add(patience); ; time.Sleep(500 * time.Millisecond) {
					now = (c.inUse(0) - inUse) / float64(n)
					if now <= k.limit || time.Now().After(end) {
						break
					}
				}
				t.Logf("figure: %d idle %s connections: %.0f bytes each in heap and stacks behind a collection", n, k.name, now)
				if now > k.limit {
					t.Errorf("%.0f bytes per connection, want at most %.0f", now, k.limit)
				}
				return
			}
			time.Sleep(rest) // the connections stay idle for this long
			grown := float64(c.memory(0)["VmRSS"]-rss) * 1024 / float64(n)
			t.Logf("figure: %d idle %s connections, %s after their last request: %.0f bytes of RSS each", n, k.name, rest, grown)
			if grown > k.limit {
				t.Errorf("%.0f bytes of RSS per connection, want at most %.0f", grown, k.limit)
			}
		})
	}
}

// openConnections opens n connections, 16 at a time, and calls first on each.
func come(t testing.TB, n int, addr string, secure *tls.Config, first func(*party) error) sockets {
	t.Helper()
	all := make(sockets, n)
	const at = 16
	var group sync.WaitGroup
	for k := range at {
		group.Go(func() {
			for i := k; i < n; i += at {
				p, err := tryDial(addr, secure)
				if err != nil {
					t.Error(err)
					return
				}
				all[i] = p
				if err := first(p); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	return all
}

// memoryInUse returns the heap and stack bytes that replica i uses after a garbage collection.
// Polling the metrics allocates, which triggers the collection.
func (c *cluster) inUse(i int) float64 {
	c.t.Helper()
	const collections = "go_gc_duration_seconds_count"
	least := math.Inf(1)
	for until := c.metric(i, collections) + 2; c.metric(i, collections) < until; {
		least = min(least, c.metric(i, "go_memstats_heap_inuse_bytes")+c.metric(i, "go_memstats_stack_inuse_bytes"))
	}
	return least
}
