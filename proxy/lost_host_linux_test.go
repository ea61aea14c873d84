package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/wire/wiretest"
	"github.com/quorate/quorate/test/testenv"
)

func quickPing(n *fsm.NodeConfig) { n.Ping = 400 }

// A worker that stops reading for much longer than its ping timeout still receives the whole
// upload. The pause does not count against the client's minimum rate.
func TestSlowToRead(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	slow := func() { time.Sleep(rateGrace + time.Second) }
	for _, protocol := range []string{"http", "ajp"} {
		for _, framing := range []string{"length", "chunks"} {
			t.Run(protocol+" "+framing, func(t *testing.T) {
				t.Parallel()
				r := startProxy(t, func(c *Config) { c.BodyMinRate = 1 << 30 })
				size := 32 << 20
				if protocol == "http" {
					w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
						slow()
						return q.readBody() && respondWithName(fmt.Sprint(len(q.body)))(c, q)
					})
					w.early, w.quiet = true, true
					r.register("w1", w, quickPing)
				} else {
					size = 1 << 20
					w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
						got := 0
						if framing == "length" {
							first, _ := ajptest.ReadBody(c.r)
							got = len(first)
						}
						for n := 0; ; n++ {
							if n == 4 { // pause only now: earlier packets hold bytes that the proxy had already buffered
								slow()
							}
							piece, ok := c.requestBodyChunk(8186)
							if got += len(piece); !ok || piece == "" {
								return ok && c.writePackets(ajptest.Head(200), ajptest.Body(fmt.Sprint(got)), ajptest.End)
							}
						}
					})
					r.register("w1", w.worker, isAJP, quickPing)
				}
				head, tail := fmt.Sprintf("Content-Length: %d\r\n\r\n", size), ""
				if framing == "chunks" {
					head, tail = fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n", size), "\r\n0\r\n\r\n"
				}
				// With a session, the first CPING is not limited by the short ping timeout.
				r.do("POST / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\n"+head+strings.Repeat("x", size)+tail).want(t, 200, fmt.Sprint(size))
			})
		}
	}
}

// A worker's host vanishes after its second response. The next GET soon fails over to another
// worker, and a POST soon fails.
func TestLostHost(t *testing.T) { testSilentConnection(t, true, "w2") }

// A firewall forgets a pooled connection, but lets new ones through. The session stays on its worker.
func TestForgottenConnection(t *testing.T) { testSilentConnection(t, false, "w1") }

func testSilentConnection(t *testing.T, hostIsLost bool, wantWorker string) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, protocol := range []string{"http", "ajp"} {
		for _, name := range []string{"GET", "POST", "GET without parking"} {
			t.Run(protocol+" "+name, func(t *testing.T) {
				t.Parallel()
				method, withoutParking := strings.CutSuffix(name, " without parking")
				request := func() *clientResponse {
					r := startProxy(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
					if withoutParking {
						r.clients.slowResponseTime = time.Hour
					}
					vanished := make(chan bool, 1)
					gone := func(c net.Conn, nth int) bool {
						if nth == 2 {
							wiretest.Vanish(t, c)
							vanished <- true
						}
						return true
					}
					var w1 *worker
					if protocol == "http" {
						w1 = startWorker(t, func(c net.Conn, q *receivedRequest) bool { return respondWithName("w1")(c, q) && gone(c, q.nth) })
						r.register("w1", w1, quickPing)
					} else {
						w := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
							return c.writePackets(ajptest.Head(200), ajptest.Body("w1"), ajptest.End) && gone(c.Conn, c.nth)
						})
						w1 = w.worker
						r.register("w1", w1, isAJP, quickPing)
					}
					r.warmKeepAlive("w1")
					waitForSignal(t, vanished, "w1 is gone")
					if hostIsLost {
						dropConnectionAttempts(t, w1)
					}
					testenv.Eventually(t, "its connection is idle", func() bool { return r.Stats().InFlight == 0 })
					r.register("w2", startWorker(t, respondWithName("w2")))
					return r.do(method + " / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\nContent-Length: 0\r\n\r\n")
				}
				// If the host is so busy that the connection has been idle for 250 ms, the pool does not
				// trust it with a POST. The request then uses a new connection, which loses nothing.
				a := request()
				for attempt := 1; attempt < 10 && method == "POST" && a.text == wantWorker; attempt++ {
					a = request()
				}
				if method == "GET" {
					a.want(t, 200, wantWorker)
				} else {
					a.want(t, 502, msgInvalidResponse)
				}
			})
		}
	}
}

// A WebSocket stays open while its worker is not reading.
func TestTunnelToSlowReader(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const size = 16 << 20
	got := make(chan int64, 1)
	r := startProxy(t, func(c *Config) { c.Upstream.Upgrade.Protocols = []string{"websocket"} })
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		io.WriteString(c, switched)
		time.Sleep(2 * time.Second)
		n, _ := io.Copy(io.Discard, q.r)
		got <- n
		return false
	}), quickPing)
	c := openTunnel(t, r, "")
	c.send(strings.Repeat("x", size))
	c.Conn.(*net.TCPConn).CloseWrite()
	if n := <-got; n != size {
		t.Errorf("the worker got %d of %d bytes", n, size)
	}
}

// A WebSocket closes soon after one end's host has vanished and the other end sends data.
func TestTunnelToLostHost(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, lost := range []string{"worker", "client"} {
		t.Run(lost, func(t *testing.T) {
			t.Parallel()
			r := startProxy(t, func(c *Config) {
				c.Upstream.Upgrade.Protocols = []string{"websocket"}
				c.Timeouts.Write = 500 * time.Millisecond
			})
			workers, over := make(chan net.Conn, 1), make(chan bool)
			defer close(over)
			r.register("w1", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
				io.WriteString(c, switched)
				workers <- c
				<-over
				return false
			}), quickPing)
			left := openTunnel(t, r, "").Conn
			gone := <-workers
			if lost == "client" {
				gone, left = left, gone
			}
			wiretest.Vanish(t, gone)
			left.SetDeadline(time.Now().Add(patience))
			io.WriteString(left, "x")
			if _, err := io.Copy(io.Discard, left); isTimeout(err) {
				t.Error("it is still open")
			}
		})
	}
}

// dropConnectionAttempts replaces a worker's listener by one that ignores every SYN, as wiretest.Vanish
// does with the packets of a connection.
func dropConnectionAttempts(t *testing.T, w *worker) {
	t.Helper()
	deaf := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var optionErr error
		err := raw.Control(func(fd uintptr) {
			optionErr = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_MINTTL, 255)
		})
		return errors.Join(err, optionErr)
	}}
	deaf.SetMultipathTCP(false) // such a socket lacks the option
	w.l.Close()
	testenv.Eventually(t, "the worker's port to be free", func() bool { // another connection can borrow it
		l, err := deaf.Listen(t.Context(), "tcp4", w.addr)
		if err == nil {
			t.Cleanup(func() { l.Close() })
		}
		return err == nil
	})
}

// All workers of a domain go silent. Sessions prefer their domain, but have only one retry.
func TestRetrySkipsWorkersThatAreSilentToo(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) {
		c.Upstream.Health = Health{Interval: time.Hour, Timeout: time.Hour}
		c.Upstream.ConnectTimeout = 2 * time.Second
	})
	for _, name := range []string{"b1", "b2", "b3", "b4"} {
		w := startWorker(t, respondWithName(name))
		dropConnectionAttempts(t, w)
		r.register(name, w, func(n *fsm.NodeConfig) { n.Domain = "b" })
	}
	r.register("a1", startWorker(t, respondWithName("a1")))
	r.get("/", "Cookie: JSESSIONID=x.b1").want(t, 200, "a1")
	for _, name := range []string{"b2", "b3", "b4"} {
		testenv.Eventually(t, name+" is suspect", r.table.Load().Node(name).Suspect)
	}
}
