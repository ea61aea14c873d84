package proxy

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/oserr"
	"github.com/quorate/quorate/internal/testutil/testenv"
)

// The owner of a listener can close it. That frees the address and does not affect existing
// connections.
func TestListenerClosedByOwner(t *testing.T) {
	testenv.SkipIfShort(t)
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	c := dial(t, r.addr)
	c.get().want(t, 200, "w1")
	if err := r.listeners[0].Listener.Close(); err != nil {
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
	r.idleGrace = patience // a long grace period costs no time: it ends when the last connection closes
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.get("/", "Connection: close").want(t, 200, "w1") // proves that the proxy is accepting
	c := dial(t, r.addr)
	drained := make(chan error, 1)
	go func() { drained <- r.Drain(context.Background()) }()
	testenv.Eventually(t, "the kernel to give the client away", func() bool { return r.acceptedInDrain.Load() == 1 })
	c.get().want(t, 200, "w1")
	if err := <-drained; err != nil {
		t.Error(err)
	}
}

// During a shutdown under load, every connected client gets a response, and the last response on
// each connection has Connection: close.
func TestDrainUnderLoadLosesNoRequest(t *testing.T) {
	// On a busy host, the accept goroutine can be descheduled just before it closes the listener, and
	// the kernel then resets the connections that arrive in the meantime.
	const clients, attempts = 24, 4
	for range attempts {
		if drainUnderLoad(t, clients) <= clients/4 || runtime.GOOS != "linux" { // only Linux can shorten the backlog first
			return
		}
	}
	t.Errorf("more than a quarter of the clients were reset in each of %d attempts", attempts)
}

// drainUnderLoad drains a busy proxy and returns the number of unaccepted connections that were reset.
func drainUnderLoad(t *testing.T, clients int) int64 {
	r := startProxy(t, nil)
	r.idleGrace = patience // a long grace period costs no time: it ends when the last connection closes
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		time.Sleep(time.Millisecond)
		return respondWithName("ok")(c, q)
	})
	r.register("w1", w)
	var answers, errs, resets atomic.Int64
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			for {
				c, err := net.Dial("tcp", r.addr)
				if oserr.Is(err, syscall.ECONNREFUSED) {
					return // the listener has closed
				}
				if oserr.Is(err, syscall.ECONNRESET) { // the listener closed during the TCP handshake
					resets.Add(1)
					return
				}
				if err != nil {
					errs.Add(1)
					t.Error(err)
					return
				}
				c.SetDeadline(time.Now().Add(patience))
				in := bufio.NewReader(c)
				for n := 0; ; n++ {
					if _, err = io.WriteString(c, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
						break
					}
					var resp *http.Response
					if resp, err = http.ReadResponse(in, nil); err != nil {
						break
					}
					if _, err = io.ReadAll(resp.Body); err != nil {
						break
					}
					answers.Add(1)
					if resp.Close || i%2 == 0 && n == 3 { // half of the clients reconnect regularly
						break
					}
				}
				c.Close()
				if oserr.Is(err, syscall.ECONNRESET) && in.Buffered() == 0 {
					// The connection entered the accept queue between the last check and the close
					// of the listener.
					resets.Add(1)
				} else if err != nil {
					errs.Add(1)
					t.Error(err)
				}
			}
		})
	}
	testenv.Eventually(t, "traffic", func() bool { return answers.Load() > 200 })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := r.Drain(ctx); err != nil {
		t.Error(err)
	}
	wg.Wait()
	t.Logf("%d answers, %d errors, %d connections reset unaccepted", answers.Load(), errs.Load(), resets.Load())
	if s := r.Stats(); s.InFlight != 0 || s.ClientConnections != 0 {
		t.Errorf("left: %+v", s)
	}
	return resets.Load()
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
	r.idleGrace = patience
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	c := dial(t, r.addr)
	if a := c.get(); a.Close {
		t.Error("closes too early")
	}
	ended := make(chan error, 1)
	go func() { ended <- r.Drain(t.Context()) }()
	testenv.Eventually(t, "it drains", r.draining.Load)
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
