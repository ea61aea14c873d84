//go:build check

package proxy

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A million client addresses grow the heap by no more than the table's 8 MiB, plus buffers, and
// do not lift the limit of a client that is being rejected.
func TestCheckRateLimitWithAMillionClients(t *testing.T) {
	const batch = 50
	r := startProxy(t, trustLoopback)
	c := dial(t, r.addr)
	sendFrom := func(clients int) {
		for first := 0; first < clients && !t.Failed(); first += batch {
			var requests []byte
			for i := first; i < first+batch; i++ {
				requests = fmt.Appendf(requests, "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 10.%d.%d.%d\r\n\r\n", i>>16, i>>8&255, i&255)
			}
			c.SetDeadline(time.Now().Add(patience))
			c.send(string(requests))
			for range batch {
				c.read("GET").want(t, 404, "")
			}
		}
	}
	heap := func() int64 {
		var m runtime.MemStats
		for range 3 { // a sync.Pool keeps the proxies of earlier tests for two collections
			runtime.GC()
		}
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	sendFrom(1000) // the request log allocates its rings, whose size does not depend on the clients
	before := heap()

	r.setRules(fsm.Rule{RateLimit: perDay(1, "")})
	r.get("/", "X-Forwarded-For: 192.0.2.1").want(t, 404, "")
	r.get("/", "X-Forwarded-For: 192.0.2.1").want(t, 429, "")
	sendFrom(1_000_000)
	r.get("/", "X-Forwarded-For: 192.0.2.1").want(t, 429, "")
	growth := heap() - before
	if t.Logf("the heap grew by %d KiB", growth>>10); growth > 9<<20 {
		t.Error("the heap exceeds the bound")
	}
}
