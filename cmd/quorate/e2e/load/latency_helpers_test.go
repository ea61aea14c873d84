//go:build e2e || check || soak

package load

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// This file holds the helpers for tests with misbehaving clients and workers: origin, a worker with
// a custom handler; steadyLoad, an open-loop load; and latencyComparison, which compares the
// latency with and without a fault.

// workerProtocol is a value of shared.applications[].protocol.
type workerProtocol string

// settings returns the settings in more, and those that select p for the applications of these tests.
func (p workerProtocol) settings(more ...string) []string {
	for i, path := range []string{"/shop", "/mix", "/big"} {
		more = append(more, fmt.Sprintf("shared.applications[%d].context=%s", i, path), fmt.Sprintf("shared.applications[%d].protocol=%s", i, p))
	}
	return more
}

// http2Requests counts the requests that have arrived at any origin with HTTP/2.
var http2Requests atomic.Int64

// eachWorkerProtocol runs a test with HTTP/1.1 and with HTTP/2 to its origins.
func eachWorkerProtocol(t *testing.T, test func(*testing.T, workerProtocol)) {
	t.Run("http1", func(t *testing.T) { test(t, "auto") })
	t.Run("h2", func(t *testing.T) {
		before := http2Requests.Load()
		if test(t, "h2"); http2Requests.Load() == before {
			t.Error("no request used HTTP/2")
		}
	})
}

// origin is a web server with a handler supplied by the test.
type origin struct {
	name     string
	port     int
	server   *http.Server
	accepted atomic.Int64 // connections accepted
	group    sync.WaitGroup
	listener blockingListener

	unresponsive atomic.Bool // never respond, not even to health checks
	smallBuffers atomic.Bool // use a small socket send buffer instead of megabytes

	mu    sync.Mutex
	conns map[net.Conn]bool
}

// startOrigin starts a web server and registers it with every running replica. Its load factor is
// sent only once, because it has no mod_cluster client.
func startOrigin(c *e2ekit.Cluster, name string, h http.Handler, contexts ...string) *origin {
	c.T.Helper()
	// Use a port outside the ephemeral range, so that it is still free when the server restarts.
	l, err := net.Listen("tcp", e2ekit.FreeAddress(c.T))
	if err != nil {
		c.T.Fatal(err)
	}
	o := serveOrigin(c.T, name, l, h)
	c.RegisterWorker(name, o.port, contexts...)
	return o
}

func serveOrigin(t testing.TB, name string, l net.Listener, h http.Handler) *origin {
	o := &origin{name: name, port: l.Addr().(*net.TCPAddr).Port, conns: map[net.Conn]bool{}}
	o.listener = blockingListener{Listener: l, blocked: make(chan struct{}), closed: make(chan struct{})}
	o.server = &http.Server{
		DisableGeneralOptionsHandler: true,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ProtoMajor == 2 {
				http2Requests.Add(1)
			}
			switch {
			case o.unresponsive.Load():
				<-r.Context().Done()
			case r.RequestURI == "*":
			default:
				w.Header().Set("X-Worker", name)
				h.ServeHTTP(w, r)
			}
		}),
		ConnState: o.trackConn,
		Protocols: localcluster.BothProtocols(),
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	o.group.Go(func() { o.server.Serve(&o.listener) })
	t.Cleanup(o.stop)
	return o
}

func (o *origin) trackConn(c net.Conn, s http.ConnState) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch s {
	case http.StateNew:
		o.accepted.Add(1)
		o.conns[c] = true
		if o.smallBuffers.Load() {
			c.(*net.TCPConn).SetWriteBuffer(32 << 10)
		}
		select {
		case <-o.listener.closed:
			// This connection arrived after the server closed the others. Close it too, because
			// otherwise the server would read a request and drop it, which an exited process cannot
			// do.
			c.Close()
		default:
		}
	case http.StateClosed:
		select {
		case <-o.listener.closed: // see lastConns
		default:
			delete(o.conns, c)
		}
	}
}

// resetOnClose makes the open connections end with a TCP reset when they are closed.
func (o *origin) resetOnClose() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for c := range o.conns {
		c.(*net.TCPConn).SetLinger(0)
	}
}

// lastConns returns the connections that stop has closed, including any that arrived meanwhile.
func (o *origin) lastConns() []net.Conn {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.conns))
}

// stop closes the listener and all connections immediately. It is idempotent.
func (o *origin) stop() {
	o.listener.once.Do(func() { close(o.listener.closed) })
	o.server.Close()
	o.group.Wait()
}

// blockingListener is a listener that can stop accepting connections.
type blockingListener struct {
	net.Listener
	blocking atomic.Bool
	blocked  chan struct{} // closed once Accept has blocked
	closed   chan struct{}
	once     sync.Once
}

func (h *blockingListener) Accept() (net.Conn, error) {
	c, err := h.Listener.Accept()
	if err == nil && h.blocking.Load() {
		close(h.blocked)
		<-h.closed
		c.Close()
		return nil, net.ErrClosed
	}
	return c, err
}

// becomeBlackHole fills the accept queue, so that the kernel drops every SYN, and closes the open
// connections.
func (o *origin) becomeBlackHole(t testing.TB) {
	t.Helper()
	o.listener.blocking.Store(true)
	raw, err := o.listener.Listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if e := raw.Control(func(fd uintptr) { err = syscall.Listen(testenv.Socket(fd), 0) }); err != nil || e != nil {
		t.Fatal(err, e)
	}
	for n := range 8 {
		c, err := net.DialTimeout("tcp", o.listener.Addr().String(), 300*time.Millisecond)
		if n == 0 {
			<-o.listener.blocked
		}
		if localcluster.IsTimeout(err) {
			o.server.SetKeepAlivesEnabled(false)
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
	}
	t.Skip("this kernel does not drop a SYN when the queue is full")
}

// steadyLoad describes requests that start on schedule, on an idle connection or a new one. Each run
// reuses the connections of earlier runs.
func steadyLoad(t testing.TB, target string, rate float64) loadgen.Config {
	pool := new(loadgen.Pool)
	t.Cleanup(pool.Close)
	return loadgen.Config{Targets: []string{target}, Rate: rate, Pool: pool, Visit: loadgen.Get("/shop/")}
}

// steadyHTTP2Load is like steadyLoad with HTTP/2, for a worker that responds with "fast".
func steadyHTTP2Load(t testing.TB, target string, rate float64) loadgen.Config {
	cfg := steadyLoad(t, target, rate)
	cfg.HTTP2 = true
	cfg.Visit = loadgen.Browse(loadgen.Request{Path: "/shop/", Check: loadgen.WantBody("fast\n")})
	return cfg
}

// p99 sorts d and returns its 99th percentile, or 0 if d is empty.
func p99(d []time.Duration) time.Duration { return quantile(d, 0.99) }

func quantile(d []time.Duration, q float64) time.Duration {
	if len(d) == 0 {
		return 0
	}
	slices.Sort(d)
	return d[min(len(d)-1, int(q*float64(len(d))))]
}

// latencyComparison compares the latency with and without a fault. It alternates between the two
// measurements, so that a busy host affects both. As long as the medians differ by more than the
// limit, it adds rounds, up to maxRounds: noise averages out, but a real slowdown does not.
type latencyComparison struct {
	minRounds, maxRounds int
	limit                float64
	slack                time.Duration // allowance for scheduling delays
	concurrent           bool          // measure with and without the fault at the same time
}

func (r latencyComparison) compare(t testing.TB, what string, with, without func() time.Duration) {
	t.Helper()
	var a, b []time.Duration
	for n := 0; ; n++ {
		var group sync.WaitGroup
		var x, y time.Duration
		group.Go(func() { x = with() })
		if !r.concurrent {
			group.Wait()
		}
		group.Go(func() { y = without() })
		group.Wait()
		a, b = append(a, x), append(b, y)
		x, y = quantile(slices.Clone(a), 0.5), quantile(slices.Clone(b), 0.5)
		good := float64(x) <= r.limit*float64(y)+float64(e2ekit.Scale(r.slack))
		if n+1 < r.minRounds || (n+1 < r.maxRounds && !good) {
			continue
		}
		t.Logf("figure: %s: p99 %s, without %s: %.2f times (medians of %d windows each)", what,
			x.Round(10*time.Microsecond), y.Round(10*time.Microsecond), float64(x)/float64(y), n+1)
		if !good {
			t.Errorf("%s: p99 %s with, %s without: want at most %.1f times\nwith %v\nwithout %v", what, x, y, r.limit, a, b)
		}
		return
	}
}
