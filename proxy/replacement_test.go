//go:build unix

package proxy

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/metrictest"
	"github.com/quorate/quorate/test/testenv"
)

// shareListener returns a change of Config that makes a second proxy wait on the listener of the first.
func shareListener(t *testing.T, first *rig) func(*Config) {
	file, err := first.clients.listeners[0].Listener.(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	shared, err := net.FileListener(file)
	if err != nil {
		t.Fatal(err)
	}
	return func(c *Config) {
		c.Listeners[0].Listener.Close()
		c.Listeners[0].Listener = shared
		c.Paused = true
	}
}

// A front end's health check can use a connection that the old process has accepted.
func TestReplacedProxyIsStillReady(t *testing.T) {
	old := startProxy(t, func(c *Config) {
		c.ReadyPath = "/ready"
		c.NotReady = func() []string { return nil }
	})
	c := dial(t, old.addr)
	c.send("GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n")
	first, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, first.Body)
	old.ReleaseListeners()
	c.send("GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if second, err := http.ReadResponse(c.r, nil); err != nil || second.StatusCode != http.StatusOK || !second.Close {
		t.Errorf("got %+v and %v", second, err)
	}
}

func TestReplacedProxyKeepsOnlyItsStreams(t *testing.T) {
	old := startStreams(t, "WebSocket", nil)
	tunnel, _ := openStream(t, old, "WebSocket")
	next := startProxy(t, shareListener(t, old))
	next.register("w2", startWorker(t, respondWithName("new")))
	for range 10 {
		old.get("/").want(t, 200, "page")
	}
	idle := dial(t, old.addr)
	idle.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	expectBytes(t, idle.r, []byte("HTTP/1.1 200"))

	// Clients that connect between the two wait in the listener's queue, which keeps its length.
	old.ReleaseListeners()
	var early []*rawClient
	for range 20 {
		c := dial(t, old.addr)
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		early = append(early, c)
	}
	next.Resume()
	for _, c := range early {
		expectBytes(t, c.r, []byte("HTTP/1.1 200"))
	}
	old.get("/").want(t, 200, "new")

	lingered, end := context.WithCancel(t.Context())
	go func() {
		defer end()
		old.Linger(t.Context())
	}()
	if _, err := io.ReadAll(idle.r); err != nil {
		t.Errorf("the idle connection: %v", err)
	}
	if n := old.InFlight("w1", "/"); n != 1 || lingered.Err() != nil {
		t.Errorf("%d tunnels remain, and Linger has returned: %v", n, lingered.Err())
	}
	tunnel.Close()
	<-lingered.Done()
	startDrain(t, old)()
	old.get("/").want(t, 200, "new")
}

func TestConnectionsOfOldProcessesCount(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) { c.Limits.TCPConnections = 3 })
	r.addWorker("w1", greetAs("w1"))
	r.Inherit(Clients{Requests: 6, Upgraded: 4, Connections: map[string]int64{r.tcpAddr: 2, "removed:80": 4}})
	r.connect()
	series := metrictest.Series(t, r.Collect)
	for _, want := range []string{"client_connections " + r.tcpAddr + " 3", "client_connections removed:80 4", "http_requests_in_flight 7", "http_upgraded_connections 4"} {
		if !slices.Contains(series, "quorate_"+want) {
			t.Errorf("%s is missing from %q", want, series)
		}
	}
	r.wantRefused()
	r.Inherit(Clients{})
	r.connect()
}

// stayingProcess is an old process that ends only when its TCP connections are reset.
type stayingProcess struct{ isReset atomic.Bool }

func (p *stayingProcess) AreRunning() bool { return !p.isReset.Load() }
func (p *stayingProcess) ResetTCP()        { p.isReset.Store(true) }

func TestOnlyTheLastReplicaAcceptsWhileAnOldProcessRuns(t *testing.T) {
	for _, isLast := range []bool{true, false} {
		old := new(stayingProcess)
		r := startProxy(t, func(c *Config) {
			c.LastReplica = func() bool { return isLast }
			c.OldProcesses = old
		})
		r.register("w1", startWorker(t, respondWithName("page")))
		ctx, expire := context.WithCancel(t.Context())
		drained := make(chan error, 1)
		go func() { drained <- r.Drain(ctx) }()
		testenv.Eventually(t, "the shutdown has started", r.shutdown.draining.Load)
		if isLast {
			time.Sleep(50 * time.Millisecond) // without an old process, the listeners would close now
			if r.shutdown.closing.Load() {
				t.Fatal("the listeners are closing")
			}
			r.get("/").want(t, 200, "page")
			expire()
		}
		<-drained
		expire()
		if old.isReset.Load() != isLast {
			t.Errorf("last replica: %t, but the TCP connections are reset: %t", isLast, !isLast)
		}
	}
}
