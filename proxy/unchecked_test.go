package proxy

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestUncheckedUntilTheFirstHealthCheck(t *testing.T) {
	r := startProxy(t, func(c *Config) {
		c.Upstream.Health = Health{Probe: "get", Interval: 50 * time.Millisecond, Timeout: patience}
	})
	release := make(chan struct{})
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		<-release
		return respondWithName("w1")(c, q)
	}))
	for range 2 {
		if got := r.Unchecked(); !slices.Equal(got, []fsm.JVMRoute{"w1"}) {
			t.Errorf("unchecked before the worker has responded: %v", got)
		}
	}
	close(release)
	testenv.Eventually(t, "the worker is checked", func() bool { return len(r.Unchecked()) == 0 })
	if !r.Checked("w1") {
		t.Error("Unchecked omits a worker for which Checked is false")
	}
}
