package proxy

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// A slow but steady upload violates neither timeouts.body nor body_min_rate, even when it is
// spliced.
func TestSlowUpload(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.Timeouts.Body = 500 * time.Millisecond })
	r.register("w1", startWorker(t, respondWithName("w1")))
	const size, piece = 100 << 10, 2 << 10
	c := dial(t, r.addr)
	c.send(fmt.Sprintf("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", size))
	for sent := 0; sent < size; sent += piece {
		c.send(strings.Repeat("x", piece))
		time.Sleep(20 * time.Millisecond)
	}
	c.read("POST").want(t, 200, "w1")
}

// An upload below the minimum rate eventually times out, although it never pauses for long.
func TestDrippingUpload(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, protocol := range []string{"http", "ajp"} {
		for name, framing := range map[string]string{
			"short": "Content-Length: 5000\r\n", "long": "Content-Length: 5000000\r\n", "chunks": "Transfer-Encoding: chunked\r\n",
		} {
			t.Run(protocol+" "+name, func(t *testing.T) {
				t.Parallel()
				r := startProxy(t, func(c *Config) { c.BodyMinRate = 1000 })
				if protocol == "http" {
					r.register("w1", startWorker(t, respondWithName("w1")))
				} else {
					r.register("w1", startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
						_, ok := c.readBody(q)
						return ok
					}).worker, isAJP)
				}
				c := dial(t, r.addr)
				began := time.Now()
				c.send("POST / HTTP/1.1\r\nHost: localhost\r\n" + framing + "\r\n")
				over := make(chan bool)
				defer close(over)
				go func() {
					for {
						io.WriteString(c.Conn, "1\r\nx\r\n")
						select {
						case <-over:
							return
						case <-time.After(50 * time.Millisecond):
						}
					}
				}()
				c.read("POST").want(t, 408, "")
				if took := time.Since(began); took < rateGrace {
					t.Errorf("answered after %s", took)
				}
			})
		}
	}
}

// A tunnel with traffic in only one direction is not idle.
func TestTunnelStreams(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const idle = 300 * time.Millisecond
	r := startProxy(t, func(c *Config) { c.Upstream.Upgrade = Upgrade{Protocols: []string{"websocket"}, IdleTimeout: idle} })
	r.register("w1", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		b := make([]byte, 64<<10)
		for end := time.Now().Add(3 * idle); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			if _, err := c.Write(b); err != nil {
				return false
			}
		}
		return false
	}))
	c := dial(t, r.addr)
	began := time.Now()
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	n, err := io.Copy(io.Discard, c.r)
	if took := time.Since(began); took < 3*idle {
		t.Errorf("cut after %s and %d bytes: %v", took, n, err)
	}
}

// A request is not retried once its response has started, even with only a 1xx.
func TestNoRetryAfterEarlyHints(t *testing.T) {
	r := startProxy(t, nil)
	bad := func(c net.Conn, _ *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")
		return false
	}
	w1, w2 := startWorker(t, bad), startWorker(t, bad)
	r.register("w1", w1)
	r.register("w2", w2)
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	b, _ := io.ReadAll(c.r)
	if n := len(w1.requests()) + len(w2.requests()); n != 1 || strings.Count(string(b), " 103 ") != 1 || !strings.Contains(string(b), " 502 ") {
		t.Errorf("%d requests were sent, the client got %q", n, b)
	}
}

// A worker that closes every new connection is dialled only a few times.
func TestDialsAreBounded(t *testing.T) {
	r := startProxy(t, nil)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var made atomic.Int64
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			made.Add(1)
			c.Close()
		}
	}()
	r.register("w1", &worker{addr: l.Addr().String()})
	for range 100 {
		before := made.Load()
		if a := r.get("/"); a.StatusCode < 502 {
			t.Fatal(a.Status)
		}
		if n := made.Load() - before; n > 3 {
			t.Fatalf("%d connections for one request", n)
		}
	}
}

// max_request_time also aborts a response that is still making progress.
func TestLimitWhileBytesFlow(t *testing.T) {
	testenv.SkipIfShort(t)
	const limit = 300 * time.Millisecond
	for _, framing := range []string{"Transfer-Encoding: chunked\r\n", "Content-Length: 99999999999\r\n"} {
		r := startProxy(t, func(c *Config) { c.Upstream.MaxRequestTime = limit })
		r.register("w1", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
			io.WriteString(c, "HTTP/1.1 200 OK\r\n"+framing+"\r\n")
			b := fmt.Appendf(nil, "%x\r\n%s\r\n", 64<<10, strings.Repeat("x", 64<<10))
			for {
				if _, err := c.Write(b); err != nil {
					return false
				}
			}
		}))
		c := dial(t, r.addr)
		began := time.Now()
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		io.Copy(io.Discard, c.r)
		if took := time.Since(began); took < limit/2 || took > patience/2 {
			t.Errorf("%s ended after %s", framing, took)
		}
	}
}

// A client that has half-closed its connection still receives an immediate response.
func TestHalfClosedClientGetsResponse(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", closedPort(t))
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	c.Conn.(*net.TCPConn).CloseWrite()
	c.read("GET").want(t, 503, "")
}

// The response timeout limits each pause in a long body, not their sum.
func TestPausesInLongBodyDoNotAddUp(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const pauses, part = 7, 100
	body := numberedText(4 * minSplice)
	r := startProxy(t, func(c *Config) { c.Upstream.ResponseTimeout = 3 * time.Second })
	r.register("w1", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", len(body))
		for i := range pauses {
			io.WriteString(c, body[i*part:(i+1)*part])
			time.Sleep(800 * time.Millisecond) // longer than maxPollInterval, so that the request is parked
		}
		io.WriteString(c, body[pauses*part:])
		return true
	}))
	if a := r.get("/"); a.err != nil || a.text != body {
		t.Errorf("received %d of %d bytes: %v", len(a.text), len(body), a.err)
	}
}

func TestWorkerThatGivesUpOnAPausedClientIsNotBlamed(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, framing := range map[string]string{
		"length": "Content-Length: 1000000000\r\n\r\n",
		"chunks": "Transfer-Encoding: chunked\r\n\r\n40000000\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, gaveUp := startProxy(t, nil), make(chan struct{})
			r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
				if q.target() != "/download" {
					return respondWithName("w1")(c, q)
				}
				defer close(gaveUp)
				c.SetWriteDeadline(time.Now().Add(2 * minStallSeconds * time.Second))
				_, err := io.WriteString(c, "HTTP/1.1 200 OK\r\n"+framing)
				for err == nil {
					_, err = c.Write(make([]byte, 64<<10))
				}
				return false
			}))
			client, err := net.Dial("tcp", r.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			io.WriteString(client, "GET /download HTTP/1.1\r\nHost: localhost\r\n\r\n")
			<-gaveUp
			io.Copy(io.Discard, client)
			testenv.Eventually(t, "the request to end", func() bool { return r.Stats().InFlight == 0 })
			got := r.Requests(&requestlog.Query{Limit: 1}).Requests[0]
			if got.ClosedBy != "worker" || got.Kind != outcome.ClientLeft {
				t.Errorf("closed by %s, with the outcome %s", got.ClosedBy, got.Kind)
			}
		})
	}
}
