package proxy

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// If a worker with many idle connections becomes unresponsive, a request tries only two of them.
func TestAJPPingTimeoutTriesTwoConnections(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const many = 8
	r := startProxy(t, nil) // by default, every connection is checked with CPING
	var together sync.WaitGroup
	together.Add(many)
	w := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
		together.Done()
		together.Wait()
		return c.writePackets(ajptest.Head(200, "Content-Length", "0"), ajptest.End)
	})
	var silent atomic.Bool
	var asked atomic.Int64
	w.setPingHandler(func(c *ajpConn) bool {
		if silent.Load() {
			asked.Add(1)
			return true
		}
		return c.writePackets(ajptest.Pong)
	})
	r.register("w1", w.worker, isAJP, func(n *fsm.NodeConfig) { n.Ping = 1000 })
	var clients sync.WaitGroup
	for range many {
		clients.Go(func() { r.get("/").want(t, 200, "") })
	}
	clients.Wait()
	testenv.Eventually(t, "all connections idle", func() bool { return r.workers.upstream(r.workers.targetOf("w1")).pool.Stats().Idle == many })
	silent.Store(true)
	began := time.Now()
	r.get("/").want(t, 503, msgNoWorker)
	if n := asked.Load(); n != 2 {
		t.Errorf("%d connections were asked, in %s", n, time.Since(began))
	}
	if r.table.Load().Node("w1").Suspect() {
		t.Error("the node is marked")
	}
}

// If a worker dies after the whole body but before END_RESPONSE, the response is complete and the
// client connection stays open.
func TestAJPWithoutLastPacket(t *testing.T) {
	r := startProxy(t, nil)
	answered := make(chan struct{})
	w := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
		c.writePackets(ajptest.Head(200, "Content-Length", "2"), ajptest.Body("ok"))
		<-answered
		return false
	})
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	for range 3 {
		if text := c.getEach(""); text != "ok" {
			t.Errorf("answer %q", text)
		}
		answered <- struct{}{}
	}
}
