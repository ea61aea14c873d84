package pool

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// worker is an echo server. It closes the connection when it reads "c", and sends an extra byte
// when it reads "x".
type worker struct {
	listener net.Listener
	all      sync.WaitGroup

	mu       sync.Mutex
	conns    map[net.Conn]bool
	accepted int
	over     bool
}

func newWorker(t testing.TB, address string, conf *tls.Config) *worker {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, l, conf)
}

// newTwins starts two workers on the same port of 127.0.0.1 and 127.0.0.2.
func newTwins(t testing.TB) (one, two *worker) {
	t.Helper()
	for range 20 { // retry, because the port may be in use on 127.0.0.2
		a, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		b, err := net.Listen("tcp", net.JoinHostPort("127.0.0.2", portOf(a.Addr().String())))
		if err == nil {
			return serveOn(t, a, nil), serveOn(t, b, nil)
		}
		a.Close()
	}
	t.Fatal("no port is free on both addresses")
	return nil, nil
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func serveOn(t testing.TB, l net.Listener, conf *tls.Config) *worker {
	w := &worker{listener: l, conns: map[net.Conn]bool{}}
	w.all.Go(func() {
		for {
			raw, err := l.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil {
				continue // a test has temporarily exhausted the file descriptors
			}
			w.all.Go(func() { w.serve(raw, conf) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		w.end()
		w.all.Wait()
	})
	return w
}

func (w *worker) serve(raw net.Conn, conf *tls.Config) {
	w.mu.Lock()
	w.conns[raw] = true
	w.accepted++
	if w.over {
		raw.Close()
	}
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		delete(w.conns, raw)
		w.mu.Unlock()
		raw.Close()
	}()
	c := raw
	if conf != nil {
		c = tls.Server(raw, conf)
	}
	b := make([]byte, 1)
	for {
		if _, err := c.Read(b); err != nil || b[0] == 'c' {
			return
		}
		out := b
		if b[0] == 'x' {
			out = []byte("xx")
		}
		if _, err := c.Write(out); err != nil {
			return
		}
	}
}

func (w *worker) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
	for c := range w.conns {
		c.Close()
	}
}

func (w *worker) open() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.conns)
}

// count returns the number of connections accepted so far.
func (w *worker) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.accepted
}

func (w *worker) address() string { return w.listener.Addr().String() }

func (w *worker) port() string { return portOf(w.address()) }

// newPool returns a pool that is shut down when the test ends.
func newPool(t testing.TB, c Config) *Pool {
	p := New(c)
	t.Cleanup(func() {
		p.Close()
		p.Wait()
	})
	return p
}

func open(t testing.TB, p *Pool) *Conn {
	t.Helper()
	c, err := p.Open(Criteria{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// echoByte sends one byte and checks that it is echoed.
func echoByte(t testing.TB, c *Conn, what string) {
	t.Helper()
	c.SetDeadline(time.Now().Add(10 * time.Second))
	defer c.SetDeadline(time.Time{})
	in := make([]byte, 1)
	if _, n, err := c.WriteRead([]byte(what), in); err != nil || n != 1 || string(in) != what {
		t.Fatalf("sent %q, got %q, %v", what, in[:n], err)
	}
}

func wantStats(t testing.TB, p *Pool, want Stats) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%+v", want), func() bool { return p.Stats() == want })
}

// advanceClock moves the pool's clock forward by d.
func (p *Pool) advanceClock(d time.Duration) { p.epoch = p.epoch.Add(-d) }

type opened struct {
	c   *Conn
	err error
}

// openAsync calls Open in a goroutine and returns once that call is waiting.
func openAsync(t testing.TB, p *Pool, cancel <-chan struct{}, gone func() bool) <-chan opened {
	t.Helper()
	before := p.Stats().Waiting
	done := make(chan opened, 1)
	go func() {
		c, err := p.Open(Criteria{}, cancel, gone)
		done <- opened{c, err}
	}()
	testenv.Eventually(t, "somebody waiting", func() bool { return p.Stats().Waiting > before })
	return done
}

func receive(t testing.TB, from <-chan opened) (*Conn, error) {
	t.Helper()
	select {
	case o := <-from:
		return o.c, o.err
	case <-time.After(10 * time.Second):
		t.Fatal("Open does not return")
		return nil, nil
	}
}

// gatedResolver is a Config.Lookup that blocks each query until the test supplies a result. It
// delays the dials for a name that has not been resolved yet.
type gatedResolver struct {
	asked   chan struct{}
	answers chan lookupResult
}

type lookupResult struct {
	list []netip.Addr
	err  error
}

func newGatedResolver() *gatedResolver {
	return &gatedResolver{make(chan struct{}, 1000), make(chan lookupResult)}
}

func (g *gatedResolver) lookup(ctx context.Context, _ string) ([]netip.Addr, error) {
	g.asked <- struct{}{}
	select {
	case a := <-g.answers:
		return a.list, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

var (
	loopback  = []netip.Addr{netip.MustParseAddr("127.0.0.1")}
	errNoName = &net.DNSError{Err: "no such host", Name: "worker", IsNotFound: true}
)

// certificate returns matching server and client TLS configurations for a name.
func certificate(name string) (server, client *tls.Config) {
	cert := testcert.New(name)
	return &tls.Config{Certificates: []tls.Certificate{cert.TLS}}, &tls.Config{RootCAs: cert.Pool(), ServerName: name}
}

// isDialError returns err as a *DialError, and fails the test if it is not one.
func isDialError(t testing.TB, err error) *DialError {
	t.Helper()
	var d *DialError
	if !errors.As(err, &d) {
		t.Fatalf("%v (%T) is not a *DialError", err, err)
	}
	return d
}
