package e2e

// This file holds the helpers for tests with misbehaving clients and workers: origin, a worker with
// a custom handler; pacer, an open-loop load generator; and latencyComparison, which compares the
// latency with and without a fault.

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// origin is a web server with a handler supplied by the test.
type origin struct {
	name   string
	port   int
	server *http.Server
	made   atomic.Int64 // connections accepted
	group  sync.WaitGroup
	hole   hole

	silent  atomic.Bool // never respond, not even to health checks
	thrifty atomic.Bool // use a small socket send buffer instead of megabytes

	mu    sync.Mutex
	conns map[net.Conn]bool
}

// startOrigin starts a web server and registers it with every running replica. Its load factor is
// sent only once, because it has no mod_cluster client.
func (c *cluster) origin(name string, h http.Handler, contexts ...string) *origin {
	c.t.Helper()
	l, err := net.Listen("tcp", reserve(c.t)) // outside the ephemeral range, so the port is still free for a restart
	if err != nil {
		c.t.Fatal(err)
	}
	o := serveOrigin(c.t, name, l, h)
	c.enlist(name, o.port, contexts...)
	return o
}

func serveOrigin(t testing.TB, name string, l net.Listener, h http.Handler) *origin {
	o := &origin{name: name, port: l.Addr().(*net.TCPAddr).Port, conns: map[net.Conn]bool{}}
	o.hole = hole{Listener: l, fell: make(chan struct{}), over: make(chan struct{})}
	o.server = &http.Server{
		DisableGeneralOptionsHandler: true,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case o.silent.Load():
				<-r.Context().Done()
			case r.RequestURI == "*":
			default:
				w.Header().Set("X-Worker", name)
				h.ServeHTTP(w, r)
			}
		}),
		ConnState: o.track,
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	o.group.Go(func() { o.server.Serve(&o.hole) })
	t.Cleanup(o.stop)
	return o
}

func (o *origin) track(c net.Conn, s http.ConnState) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch s {
	case http.StateNew:
		o.made.Add(1)
		o.conns[c] = true
		if o.thrifty.Load() {
			c.(*net.TCPConn).SetWriteBuffer(32 << 10)
		}
		select {
		case <-o.hole.over:
			// This connection arrived after the server closed the others. It would read a request
			// and drop it, which cannot happen when a real process exits.
			c.Close()
		default:
		}
	case http.StateClosed:
		delete(o.conns, c)
	}
}

// resetOnClose makes the open connections end with a TCP reset when they are closed.
func (o *origin) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for c := range o.conns {
		c.(*net.TCPConn).SetLinger(0)
	}
}

// stop closes the listener and all connections immediately. It is idempotent.
func (o *origin) stop() {
	o.hole.once.Do(func() { close(o.hole.over) })
	o.server.Close()
	o.group.Wait()
}

// blockingListener is a listener that can stop accepting connections.
type hole struct {
	net.Listener
	black atomic.Bool
	fell  chan struct{} // closed once Accept has blocked
	over  chan struct{}
	once  sync.Once
}

func (h *hole) Accept() (net.Conn, error) {
	c, err := h.Listener.Accept()
	if err == nil && h.black.Load() {
		close(h.fell)
		<-h.over
		c.Close()
		return nil, net.ErrClosed
	}
	return c, err
}

// becomeBlackHole fills the accept queue, so that the kernel drops every SYN, and closes the open
// connections.
func (o *origin) vanish(t testing.TB) {
	t.Helper()
	o.hole.black.Store(true)
	raw, err := o.hole.Listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if e := raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }); err != nil || e != nil {
		t.Fatal(err, e)
	}
	for n := range 8 {
		c, err := net.DialTimeout("tcp", o.hole.Addr().String(), 300*time.Millisecond)
		if n == 0 {
			<-o.hole.fell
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

// registerWorker registers a worker with every running replica, as mod_cluster would.
func (c *cluster) enlist(name string, port int, contexts ...string) {
	c.t.Helper()
	for _, r := range c.Replicas {
		if !r.Running() {
			continue
		}
		mustSend(c.t, r.MCMP, "CONFIG", "/", configOf(name, port))
		for _, path := range contexts {
			mustSend(c.t, r.MCMP, "ENABLE-APP", "/", appOf(name, path))
		}
		mustSend(c.t, r.MCMP, "STATUS", "/", loadOf(name, 100))
	}
}

// paceConfig describes one measurement window. Each request starts on schedule, regardless of
// earlier requests, on an idle keep-alive connection or a new one.
type paceConfig struct {
	Target, Path string
	Rate         float64 // requests per second
	For          time.Duration
}

// sample is the result of one request.
type sample struct {
	at     time.Duration // since the start of the window
	took   time.Duration
	worker string
	err    error
}

// pacer sends requests at a fixed rate and keeps its connections between windows.
type pacer struct {
	mu   sync.Mutex
	free []*visitor
}

func (p *pacer) take(target string) *visitor {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, v := range slices.Backward(p.free) {
		if v.Target() == target {
			p.free = slices.Delete(p.free, i, i+1)
			return v
		}
	}
	return localcluster.NewUser(target)
}

func (p *pacer) give(v *visitor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, v)
}

func (p *pacer) close() {
	for _, v := range p.free {
		v.HangUp()
	}
}

// runWindow sends the requests of one window and waits for the last response.
func (p *pacer) window(c paceConfig) []sample {
	return steadily(c.Rate, c.For, func(s *sample) {
		v := p.take(c.Target)
		got, err := v.Ask(c.Path)
		s.err = err
		for w := range got.Workers {
			s.worker = w
		}
		p.give(v)
	})
}

// runAtRate calls visit rate times per second without waiting for earlier calls, then waits for all
// of them. visit sets the sample's worker and err fields.
func steadily(rate float64, lasts time.Duration, visit func(*sample)) []sample {
	n := int(rate * lasts.Seconds())
	samples := make([]sample, n)
	var group sync.WaitGroup
	begin := time.Now()
	for i := range n {
		time.Sleep(time.Until(begin.Add(time.Duration(float64(i) / rate * float64(time.Second)))))
		group.Go(func() {
			s := &samples[i]
			began := time.Now()
			visit(s)
			s.at, s.took = began.Sub(begin), time.Since(began)
		})
	}
	group.Wait()
	return samples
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

// latencies returns the durations of the samples for which ok returns true. A nil ok selects all.
func took(samples []sample, ok func(*sample) bool) []time.Duration {
	var list []time.Duration
	for i := range samples {
		if ok == nil || ok(&samples[i]) {
			list = append(list, samples[i].took)
		}
	}
	return list
}

// latencyComparison compares the latency with and without a fault in alternating windows, so that a
// busy host affects both. While the medians differ by more than the limit, it adds rounds: noise
// averages out, but slow code stays slow.
type rounds struct {
	least, most int
	limit       float64
	slack       time.Duration // allowance for scheduling delays
	together    bool          // run both windows concurrently
}

func (r rounds) compare(t testing.TB, what string, with, without func() time.Duration) {
	t.Helper()
	var a, b []time.Duration
	for n := 0; ; n++ {
		var group sync.WaitGroup
		var x, y time.Duration
		group.Go(func() { x = with() })
		if !r.together {
			group.Wait()
		}
		group.Go(func() { y = without() })
		group.Wait()
		a, b = append(a, x), append(b, y)
		x, y = quantile(slices.Clone(a), 0.5), quantile(slices.Clone(b), 0.5)
		good := float64(x) <= r.limit*float64(y)+float64(r.slack)*slowdown
		if n+1 < r.least || n+1 < r.most && !good {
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

// checkNoFailures fails the test if any of the requests failed.
func noFailures(t testing.TB, what string, samples []sample) {
	t.Helper()
	var bad []string
	for i := range samples {
		if s := &samples[i]; s.err != nil {
			bad = append(bad, fmt.Sprintf("at %s after %s: %v", s.at.Round(time.Millisecond), s.took.Round(time.Millisecond), s.err))
		}
	}
	if len(bad) > 0 {
		t.Errorf("%s: %d of %d failed: %v", what, len(bad), len(samples), bad[:min(5, len(bad))])
	}
}
