//go:build check

package proxy

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// The body timeout counts from the last byte, also for a body that is long enough to be spliced.
func TestCheckLatencyStalledUploadTimesOutOnce(t *testing.T) {
	const timeout = 4 * time.Second
	r := startProxy(t, func(c *Config) { c.Timeouts.Body = timeout })
	r.register("w1", startWorker(t, respondWithName("w1")))
	c := dial(t, r.addr)
	c.send("PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9000000\r\n\r\n" + numberedText(4*minSplice))
	began := time.Now()
	c.read("PUT").want(t, 408, "")
	if took := time.Since(began); took >= 2*timeout {
		t.Errorf("got 408 after %s, want it after %s", took, timeout)
	}
}

// Each request of the burst needs a new connection to the worker.
func TestCheckLatencyOfBurstToHTTP2Worker(t *testing.T) {
	r := startProxy(t, nil)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	w := r.startH2Worker("w1", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
	burst := func(addr string, via *http.Transport) time.Duration {
		defer via.CloseIdleConnections()
		began := time.Now()
		var clients sync.WaitGroup
		for range 100 {
			clients.Go(func() {
				req, _ := http.NewRequestWithContext(t.Context(), "POST", "http://"+addr, nil)
				req.Host = "localhost"
				if got := finish(via.RoundTrip(req)); got != "200  [|] <nil>" {
					t.Errorf("%s: got %q", addr, got)
				}
			})
		}
		clients.Wait()
		return time.Since(began)
	}
	direct := burst(w.Addr, &http.Transport{Protocols: onlyHTTP2()})
	proxied := burst(r.addr, &http.Transport{})
	t.Logf("figure: 100 concurrent one-second requests took %s, and %s without the proxy", proxied, direct)
	if proxied > direct*3/2 {
		t.Error("want at most 1.5 times as long")
	}
}
