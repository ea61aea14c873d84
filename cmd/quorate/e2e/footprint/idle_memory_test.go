//go:build e2e || check || soak

package footprint

import (
	"crypto/tls"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/h2test"
)

// Measures the memory cost of an idle client connection. The runtime returns memory to the system
// only after a garbage collection, which happens every two minutes. The soak version waits for that
// and measures the RSS; the short version provokes a collection and reads the runtime's metrics.
func TestIdleConnectionsUseLittleMemory(t *testing.T) { testIdleMemory(t, 3000, 0) }

// testIdleMemory compares the replica's memory with and without n idle connections.
func testIdleMemory(t *testing.T, n int, rest time.Duration) {
	files := e2ekit.OpenFileLimit(t)
	if most := e2ekit.ConnectionsFor(files) - 100; n > most {
		t.Logf("%d open files carry no %d connections: %d are made", files, n, most)
		n = most
	}
	for _, k := range []struct {
		name   string
		limit  float64 // maximum memory per connection, in bytes
		secure bool
		h2     bool
	}{{"plain", 5000, false, false}, {"TLS", 16000, true, false}, {"HTTP2", 16000, true, true}} {
		t.Run(k.name, func(t *testing.T) {
			c, secure, how := e2ekit.StartStandalone(t, "traffic.timeouts.idle=10m")
			c.StartRawWorker("w1", "/app")
			addr := secure
			if !k.secure {
				addr, how = c.Replicas[0].Traffic, nil
			}
			visit := e2ekit.Request("GET", "/app/bytes/1024", nil)
			warm := e2ekit.DialMany(t, 64, addr, how)
			warm.Do(t, 3200, visit, 1024)
			warm.Close()
			inUse, rss := memoryInUse(c, 0), c.Memory(0)["VmRSS"]
			first := func(p *e2ekit.RawClient) error {
				_, err := p.Do(visit)
				return err
			}
			if k.h2 {
				how = how.Clone()
				how.NextProtos = []string{"h2"}
				first = func(p *e2ekit.RawClient) error {
					c, err := h2test.Handshake(p.Conn)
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
			all := openConnections(t, n, addr, how, first)
			defer all.Close()
			if rest == 0 {
				// Stack memory is included, to detect goroutines kept by idle connections.
				var now float64
				for end := time.Now().Add(e2ekit.Timeout); ; time.Sleep(500 * time.Millisecond) {
					now = (memoryInUse(c, 0) - inUse) / float64(n)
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
			grown := float64(c.Memory(0)["VmRSS"]-rss) * 1024 / float64(n)
			t.Logf("figure: %d idle %s connections, %s after their last request: %.0f bytes of RSS each", n, k.name, rest, grown)
			if grown > k.limit {
				t.Errorf("%.0f bytes of RSS per connection, want at most %.0f", grown, k.limit)
			}
		})
	}
}

// openConnections opens n connections, 16 at a time, and runs the callback once on each new
// connection.
func openConnections(t testing.TB, n int, addr string, secure *tls.Config, first func(*e2ekit.RawClient) error) e2ekit.RawClients {
	t.Helper()
	all := make(e2ekit.RawClients, n)
	const at = 16
	var group sync.WaitGroup
	for k := range at {
		group.Go(func() {
			for i := k; i < n; i += at {
				p, err := e2ekit.TryDial(addr, secure)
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
func memoryInUse(c *e2ekit.Cluster, i int) float64 {
	c.T.Helper()
	const collections = "go_gc_duration_seconds_count"
	least := math.Inf(1)
	for until := c.Metric(i, collections) + 2; c.Metric(i, collections) < until; {
		least = min(least, c.Metric(i, "go_memstats_heap_inuse_bytes")+c.Metric(i, "go_memstats_stack_inuse_bytes"))
	}
	return least
}

// getH2 sends a GET request on c and reads the response, with a deadline.
func getH2(c *h2test.Conn, path string, fields ...string) (*h2test.Response, error) {
	c.SetDeadline(time.Now().Add(e2ekit.Timeout))
	return c.Get(path, fields...)
}
