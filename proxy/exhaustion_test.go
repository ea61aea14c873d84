package proxy

import (
	"io"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/testenv"
)

func TestLongestIdleConnectionMakesRoom(t *testing.T) {
	t.Parallel()
	const limit = 3
	r := startProxy(t, func(c *Config) { c.Limits.Connections = limit })
	r.register("w1", startWorker(t, respondWithName("w1")))
	var clients []*rawClient
	for i := range 3 * limit {
		clients = append(clients, dial(t, r.addr))
		clients[i].get().want(t, 200, "w1")
		testenv.Eventually(t, "all to be idle", func() bool { return len(r.longestIdle(99)) == min(i+1, limit) })
		if i < limit {
			continue
		}
		if _, err := clients[i-limit].Read(make([]byte, 1)); err != io.EOF {
			t.Fatalf("after client %d, reading from the oldest connection returns %v", i, err)
		}
		testenv.Eventually(t, "it to be closed", func() bool { return r.exhaustion.closing.Load() == 0 })
	}
	if refusals, _ := r.Refusals(); refusals.Count > 0 {
		t.Errorf("got %+v", refusals)
	}
}

func TestIdleHTTP2ConnectionMakesRoom(t *testing.T) {
	t.Parallel()
	r := startForCalls(t, func(c *Config) { c.Limits.Connections = 1 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	finish(r.send(t.Context(), "text/plain", "/", nil))
	testenv.Eventually(t, "it to be idle", func() bool { return len(r.longestIdle(1)) == 1 })
	r.get("/").want(t, 200, "w1")
	testenv.Eventually(t, "it to be closed", func() bool { return r.clients.h2.Load() == 0 })
}

func TestBusyConnectionsStayAndRefusalsAreReported(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Limits.Connections = 1 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	busy := dial(t, r.addr)
	busy.get().want(t, 200, "w1")
	busy.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n")
	testenv.Eventually(t, "the upload", func() bool { return r.Stats().Requests == 1 && r.Stats().InFlight == 1 })
	for i := 1; i <= minRefusals; i++ {
		dial(t, r.addr).send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		testenv.Eventually(t, "the refusal", func() bool {
			refusals, isReported := r.Refusals()
			return refusals.Count == i && isReported == (i == minRefusals) && refusals.Cause == errTooManyConns
		})
	}
	busy.send("x")
	busy.read("POST").want(t, 200, "w1")
	r.exhaustion.lastRefusal = time.Now().Add(-refusalMemory - time.Second)
	if _, isReported := r.Refusals(); isReported {
		t.Error("old refusals are reported")
	}
}

func TestConnectionInActiveUseIsNotClosed(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.Limits.Connections = 1 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	active := dial(t, r.addr)
	active.get().want(t, 200, "w1")
	testenv.Eventually(t, "it to be idle", func() bool { return len(r.longestIdle(1)) == 1 })
	r.longestIdle(1)[0].lastUsed.Add(int64(time.Hour)) // whenever the proxy looks, it has just been used
	if got := r.get("/"); got.StatusCode != 503 {
		t.Errorf("the new client got %d, want 503", got.StatusCode)
	}
	active.get().want(t, 200, "w1")
}
