package proxy

import (
	"bufio"
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

// The owner of a listener can close it. That frees the address and does not affect existing
// connections.
func TestListenerClosedByOwner(t *testing.T) {
	testenv.SkipIfShort(t)
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	c := dial(t, r.addr)
	c.get().want(t, 200, "w1")
	if err := r.clients.listeners[0].Listener.Close(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the port to be free", func() bool {
		l, err := net.Listen("tcp", r.addr)
		if err == nil {
			l.Close()
		}
		return err == nil
	})
	c.get().want(t, 200, "w1")
}

// A client that connected before a shutdown can still send its first request afterwards.
func TestDrainSilentClient(t *testing.T) {
	testenv.SkipIfShort(t)
	r := startProxy(t, nil)
	r.shutdown.idleGrace = patience // a long grace period costs no time: it ends when the last connection closes
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.get("/", "Connection: close").want(t, 200, "w1") // proves that the proxy is accepting
	c := dial(t, r.addr)
	drained := make(chan error, 1)
	go func() { drained <- r.Drain(context.Background()) }()
	testenv.Eventually(t, "the kernel to give the client away", func() bool { return r.clients.acceptedInDrain.Load() == 1 })
	c.get().want(t, 200, "w1")
	if err := <-drained; err != nil {
		t.Error(err)
	}
}

// Connections that wait in the accept queue when a shutdown begins are served.
func TestDrainServesQueuedConnections(t *testing.T) {
	testenv.SkipUnlessLinux(t, "a way to read the length of the accept queue")
	r := startProxy(t, nil)
	r.shutdown.idleGrace = patience // a long grace period costs no time: it ends when the last connection closes
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.get("/", "Connection: close").want(t, 200, "w1") // proves that the proxy is accepting
	l := r.clients.listeners[0]
	l.mu.Lock() // stops the accept goroutine after one connection
	resumeAccepting := sync.OnceFunc(l.mu.Unlock)
	defer resumeAccepting()
	var clients []*rawClient
	for range 24 {
		c := dial(t, r.addr)
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		clients = append(clients, c)
	}
	drained := make(chan error, 1)
	go func() { drained <- r.Drain(t.Context()) }()
	testenv.Eventually(t, "the listeners to start closing", r.shutdown.closing.Load)
	resumeAccepting()
	for _, c := range clients {
		c.read("GET").want(t, 200, "w1")
		c.Close()
	}
	if err := <-drained; err != nil {
		t.Error(err)
	}
}

// During a shutdown under load, every request gets a response, and a client is told before its
// connection closes. The exception is beyond the proxy's control: the kernel resets a connection
// that arrives between the last look at the accept queue and the close of the listener. Such a
// connection is new, has received nothing, and its request has reached no worker.
func TestDrainUnderLoadLosesNoRequest(t *testing.T) {
	r := startProxy(t, nil)
	r.shutdown.idleGrace = patience // a long grace period costs no time: it ends when the last connection closes
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		time.Sleep(time.Millisecond)
		return respondWithName("ok")(c, q)
	})
	r.register("w1", w)
	var responses atomic.Int64
	var drainStarted atomic.Bool
	// useConnection sends up to limit requests on a new connection, and reports whether the listener
	// may still be open.
	useConnection := func(limit int) bool {
		c, err := net.Dial("tcp", r.addr)
		if err != nil {
			if !drainStarted.Load() || !oserr.Is(err, syscall.ECONNREFUSED, syscall.ECONNRESET) {
				t.Error(err)
			}
			return false
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(patience))
		in := bufio.NewReader(c)
		for n := range limit {
			_, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
			arrivedInDrain := n == 0 && drainStarted.Load()
			if err == nil {
				_, err = in.Peek(1)
			}
			isReset := oserr.Is(err, syscall.ECONNRESET) || (err == io.EOF && testenv.IsWine()) // see testenv.SkipWithoutReset
			if arrivedInDrain && isReset {
				return false
			}
			var resp *http.Response
			if err == nil {
				resp, err = http.ReadResponse(in, nil)
			}
			if err != nil {
				t.Errorf("request %d of a connection was lost: %v", n+1, err)
				return false
			}
			body, err := io.ReadAll(resp.Body)
			(&clientResponse{resp, string(body), err}).want(t, 200, "ok")
			responses.Add(1)
			if resp.Close {
				break
			}
		}
		return true
	}
	var clients sync.WaitGroup
	for i := range 24 {
		limit := []int{4, math.MaxInt}[i%2] // half of the clients reconnect regularly
		clients.Go(func() {
			for useConnection(limit) {
			}
		})
	}
	testenv.Eventually(t, "traffic", func() bool { return responses.Load() > 200 })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	drainStarted.Store(true)
	if err := r.Drain(ctx); err != nil {
		t.Error(err)
	}
	clients.Wait()
	if forwarded := len(w.requests()); int64(forwarded) != responses.Load() {
		t.Errorf("the worker got %d requests, but the clients got %d responses", forwarded, responses.Load())
	}
	if s := r.Stats(); s.InFlight != 0 || s.ClientConnections != 0 {
		t.Errorf("requests or connections remain after the drain: %+v", s)
	}
}

// Requests and tunnels that are still open at the drain deadline are aborted.
func TestDrainDeadline(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r, _ := startTunnels(t, nil, func(c net.Conn, q *receivedRequest) {
		if strings.Contains(q.line, "/ws") {
			io.WriteString(c, switched+"\x82\x7e\xff\xff") // a long frame, which is never completed
			io.Copy(c, q.r)
			return
		}
		io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")
		q.r.ReadByte()
	})
	tunnel := openTunnel(t, r, "")
	tunnel.r.Discard(4)
	slow := dial(t, r.addr)
	slow.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if _, err := slow.r.ReadString('f'); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 700*time.Millisecond)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- r.Drain(ctx) }()
	tunnel.send("x")
	if b, err := tunnel.r.ReadByte(); b != 'x' {
		t.Errorf("while draining: %q %v", b, err)
	}
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "2 requests in flight") {
		t.Errorf("Drain: %v", err)
	}
	if _, err := io.ReadAll(tunnel.r); err != nil && !oserr.Is(err, syscall.ECONNRESET) {
		t.Error(err)
	}
	if b, err := io.ReadAll(slow.r); err == nil && strings.HasSuffix(string(b), "0\r\n\r\n") {
		t.Errorf("looks whole: %q", b)
	}
	r.stop()
}

// A connection that is idle when the drain starts can send one more request.
func TestDrainServesIdleConnectionOnce(t *testing.T) {
	r := startProxy(t, nil)
	r.shutdown.idleGrace = patience
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	c := dial(t, r.addr)
	if a := c.get(); a.Close {
		t.Error("closes too early")
	}
	ended := make(chan error, 1)
	go func() { ended <- r.Drain(t.Context()) }()
	testenv.Eventually(t, "it drains", r.shutdown.draining.Load)
	a := c.get()
	a.want(t, 200, "w1")
	if !a.Close {
		t.Error("does not say that it closes")
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// If Run was never called, Drain only closes the listeners.
func TestDrainWithoutRun(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p, err := New(Config{Listeners: []Listener{{Listener: l}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Drain(t.Context()); err != nil {
		t.Error(err)
	}
	if c, err := net.Dial("tcp", l.Addr().String()); err == nil {
		c.Close()
		t.Error("still listens")
	}
}

// A shutdown ends a request that is waiting for a worker (WaitWorker), even if its body is still
// pending.
func TestStopEndsWaiting(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")), func(n *fsm.NodeConfig) { n.WaitWorker = 600 })
	r.setLoad("w1", -1)
	c := dial(t, r.addr)
	c.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n")
	testenv.Eventually(t, "the request waits", func() bool { return r.Stats().InFlight == 1 })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Drain(ctx); err == nil {
		t.Error("nothing was left to drain")
	}
	r.stop()
}
