//go:build check

package proxy

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/javatest"
)

// Tomcat 7 has 200 threads and dedicates one to each open AJP connection. Bursts through three replicas
// in turn succeed only if each replica closes its surplus idle connections promptly.
func TestCheckTomcat7Bursts(t *testing.T) {
	t.Parallel()
	const burst, rounds = 110, 2
	tomcat := javatest.Start(t, javatest.Build(t, "testdata/tomcat7"), nil, "quorate.BlockingAjp")
	address := "127.0.0.1:" + tomcat.Expect("listening")[0]
	var replicas []*rig
	for range 3 {
		r := startProxy(t, func(c *Config) {
			c.Upstream.MaxConnections, c.Upstream.AJP.CPingAfterIdle, c.Upstream.Health = 1024, time.Second, Health{}
		})
		r.register("w1", &worker{addr: address}, isAJP)
		r.get("/").want(t, 200, "done")
		replicas = append(replicas, r)
	}
	for i := range rounds * len(replicas) {
		r, began := replicas[i%len(replicas)], time.Now()
		clients := make([]*rawClient, burst)
		for k := range clients {
			clients[k] = dial(t, r.addr)
			clients[k].send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		}
		statuses := map[int]int{}
		for _, c := range clients {
			statuses[c.read("GET").StatusCode]++
			c.Close()
		}
		t.Logf("figure: burst %d of %d requests took %s; statuses %v", i+1, burst, time.Since(began).Round(10*time.Millisecond), statuses)
		if statuses[200] != burst {
			t.Errorf("burst %d: %d requests failed", i+1, burst-statuses[200])
		}
	}
	for _, r := range replicas {
		if err := r.Check(t.Context(), "w1"); err != nil {
			t.Errorf("the idle Tomcat fails its health check: %v", err)
		}
	}
}
