package proxy

import (
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// fullQueue returns a worker whose accept queue is full, so that the kernel drops every SYN as if
// the host had vanished.
func fullQueue(t *testing.T) *worker {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	raw, err := l.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if e := raw.Control(func(fd uintptr) { err = syscall.Listen(testenv.Socket(fd), 0) }); err != nil || e != nil {
		t.Fatal(err, e)
	}
	for range 8 {
		c, err := net.DialTimeout("tcp", l.Addr().String(), 200*time.Millisecond)
		if isTimeout(err) {
			return &worker{addr: l.Addr().String()}
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
	}
	t.Skip("this kernel does not drop a SYN when the queue is full")
	return nil
}

// A worker whose host has vanished is marked unreachable when the first dial times out, however
// long the health check timeout is.
func TestVanishedHost(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) {
		c.Upstream.Health = Health{Interval: time.Hour, Timeout: time.Hour}
		c.Upstream.ConnectTimeout = 900 * time.Millisecond
	})
	r.register("w1", fullQueue(t))
	r.register("w2", startWorker(t, respondWithName("w2")))
	began := time.Now()
	r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 200, "w2")
	if d := time.Since(began); d < 900*time.Millisecond {
		t.Errorf("answered after %s: w1 was not tried", d)
	}
	testenv.Eventually(t, "w1 is suspect", r.table.Load().Node("w1").Suspect)
	r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 200, "w2")
	if n := r.Counters("w1").Elected; n != 1 {
		t.Errorf("w1 was selected %d times, want once", n)
	}
}

// A worker whose connections are all busy is probed, but not marked unreachable.
func TestBusyIsNotVanished(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) {
		c.Upstream.Health = Health{Interval: time.Hour, Timeout: time.Millisecond}
		c.Upstream.MaxConnections = 1
		c.Upstream.ConnectTimeout = 900 * time.Millisecond
	})
	release := make(chan bool)
	arrived := make(chan bool, 1)
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		io.WriteString(c, okHead) // a request without any response would have its worker checked after a second
		arrived <- true
		<-release
		return respondWith("ok")(c, q)
	})
	r.register("w1", w)
	first := dial(t, r.addr)
	first.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	waitForSignal(t, arrived, "the first request is there")
	r.get("/").want(t, 503, msgNoWorker)
	if n := w.connections(); n != 2 {
		t.Errorf("%d connections, want that of the request and that of the look", n)
	}
	r.workers.health.Wait()
	if r.table.Load().Node("w1").Suspect() {
		t.Error("w1 accepts connections, and is suspect")
	}
	close(release)
	first.read("GET").want(t, 200, "ok")
}
