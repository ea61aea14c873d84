package proxy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	proxyproto "github.com/pires/go-proxyproto"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// wantEnd checks that a connection ends without further data, and returns how.
func wantEnd(t testing.TB, c net.Conn) error {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(patience))
	n, err := c.Read(make([]byte, 100))
	if n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("read %d bytes (%v), want the end of the connection", n, err)
	}
	return err
}

func wantReset(t testing.TB, c net.Conn) {
	t.Helper()
	if err := wantEnd(t, c); !oserr.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ends with %v, want a reset", err)
	}
}

func TestTCPWorkerCanSpeakFirst(t *testing.T) {
	r := startTCP(t, nil)
	r.addWorker("w1", greetAs("w1"))
	c, _ := r.connect()
	c.wantEcho("ping")
	c.Close()
	wantLogged(t, r.access, `"protocol":"TCP"`, `"status":200`, `"bytes_in":4,`, `"bytes_out":7,`, `"balancer":"db"`, `"worker":"w1"`)
	if strings.Contains(r.access.String(), "closed_by") {
		t.Errorf("the connection was not aborted: %s", r.access)
	}
	testenv.Eventually(t, "the connection has ended", func() bool { return r.Stats().InFlight == 0 })
	for series, value := range gatherSeries(t, r.Proxy) {
		isForwarded := series == "quorate_tcp_connections_total{balancer=db,result=forwarded}"
		isCounter := strings.HasPrefix(series, "quorate_tcp_") || strings.HasPrefix(series, "quorate_http_requests_total")
		if isCounter && isForwarded != (value == 1) {
			t.Errorf("%s is %v", series, value)
		}
	}
}

func TestTCPConnectionIsNoLatencyOfItsWorker(t *testing.T) {
	r := startTCP(t, nil)
	r.addWorker("w1", greetAs("w1"))
	c, _ := r.connect()
	c.Close()
	testenv.Eventually(t, "the connection has ended", func() bool { return r.Stats().InFlight == 0 })
	r.stats.hour.Tick(time.Now().Add(time.Minute), time.Minute)
	var requests uint32
	for _, p := range r.stats.hour.Series("", "w1") {
		requests += p.Requests
		if p.P99 != 0 {
			t.Errorf("got %+v", p)
		}
	}
	if requests != 1 {
		t.Errorf("the worker has counted %d connections", requests)
	}
}

func TestTCPForwardsAHalfCloseInEachDirection(t *testing.T) {
	data := make([]byte, 3<<20)
	rand.Read(data)
	t.Run("client", func(t *testing.T) {
		r := startTCP(t, nil)
		r.addWorker("w1", func(c *net.TCPConn) {
			all, _ := io.ReadAll(c)
			c.Write(all)
		})
		c := dial(t, r.tcpAddr)
		c.Write(data)
		c.Conn.(*net.TCPConn).CloseWrite()
		if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, data) {
			t.Errorf("received %d bytes, %v", len(got), err)
		}
	})
	t.Run("worker", func(t *testing.T) {
		r := startTCP(t, nil)
		received := make(chan []byte, 1)
		r.addWorker("w1", func(c *net.TCPConn) {
			c.CloseWrite()
			all, _ := io.ReadAll(c)
			received <- all
		})
		c := dial(t, r.tcpAddr)
		if err := wantEnd(t, c); err != io.EOF {
			t.Fatal(err)
		}
		c.Write(data)
		c.Close()
		if got := <-received; !bytes.Equal(got, data) {
			t.Errorf("the worker has received %d bytes", len(got))
		}
	})
}

// A FIN would make a truncated transfer look complete.
func TestTCPForwardsAReset(t *testing.T) {
	testenv.SkipWithoutReset(t)
	t.Run("of the worker", func(t *testing.T) {
		r := startTCP(t, nil)
		kill := r.addWorker("w1", greetAs("w1"))
		c, _ := r.connect()
		kill()
		wantReset(t, c)
		wantLogged(t, r.access, `"closed_by":"worker"`)
	})
	t.Run("of the client", func(t *testing.T) {
		r := startTCP(t, nil)
		ended := make(chan error, 1)
		r.addWorker("w1", func(c *net.TCPConn) {
			io.WriteString(c, "w1\n")
			_, err := io.ReadAll(c)
			ended <- err
		})
		c, _ := r.connect()
		c.Conn.(*net.TCPConn).SetLinger(0)
		c.Close()
		if err := <-ended; !oserr.Is(err, syscall.ECONNRESET) {
			t.Errorf("the worker's connection ends with %v", err)
		}
	})
}

func TestTCPConnectionsAvoidAWorkerThatIsOut(t *testing.T) {
	for name, op := range map[string]fsm.Op{"drained": fsm.OpDrain, "held": fsm.OpHold, "killed": 0} {
		t.Run(name, func(t *testing.T) {
			r := startTCP(t, nil)
			kill := r.addWorker("w1", greetAs("w1"))
			open, _ := r.connect()
			r.addWorker("w2", greetAs("w2"))
			if op == 0 {
				kill()
			} else {
				r.apply(fsm.Command{Op: op, Origin: fsm.FromOperator, Route: "w1"})
			}
			for range 6 {
				if _, worker := r.connect(); worker != "w2" {
					t.Fatalf("a new connection reaches %s", worker)
				}
			}
			if op == 0 {
				return
			}
			open.wantEcho("still open")
			if n := r.InFlight("w1", fsm.TCPPath("db")); n != 1 {
				t.Errorf("%d connections are in flight", n)
			}
			open.Close()
			testenv.Eventually(t, "the worker is idle", func() bool { return r.InFlight("w1", fsm.TCPPath("db")) == 0 })
		})
	}
}

// No connection waits, because a client that has disconnected looks like one that has only closed its sending side.
func TestTCPConnectionWithoutAWorkerEndsAtOnce(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) { c.DefaultWait = time.Hour })
	r.wantRefused()
	wantLogged(t, r.access, `"status":503`, `"bytes_out":0,`, `"balancer":"db"`)
	r.addWorker("w1", greetAs("w1"))()
	r.wantRefused()
	r.wantRefused()
	testenv.Eventually(t, "all have failed", func() bool {
		return gatherSeries(t, r.Proxy)["quorate_tcp_connections_total{balancer=db,result=failed}"] == 3
	})
}

func TestTCPAndHTTPWorkersOfOneBalancerStayApart(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) {
		c.Upstream.Health = Health{Probe: "get", Interval: 10 * time.Millisecond}
	})
	r.register("web", startWorker(t, respondWithName("page")), func(c *fsm.NodeConfig) { c.Balancer = "db" })
	r.wantRefused()
	received := make(chan string, 1000)
	r.addWorker("w1", func(c *net.TCPConn) {
		io.WriteString(c, "w1\n")
		all, _ := io.ReadAll(c)
		select {
		case received <- string(all):
		default:
		}
	})
	for _, path := range []string{"/", "/tcp:db", "/tcp:db/", "/tcp%3Adb/x"} {
		r.get(path, "Cookie: JSESSIONID=x.w1").want(t, 200, "page")
		if c, worker := r.connect(); worker != "w1" || c.Close() != nil {
			t.Errorf("a connection reaches %q", worker)
		}
	}
	for range 4 {
		if text := <-received; text != "" {
			t.Fatalf("the TCP worker has received %q", text)
		}
	}
}

func TestTCPListenerRestrictsClients(t *testing.T) {
	r := startTCP(t, func(c *Config, l *Listener) {
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		l.ProxyProtocol = true
		l.TCP.AllowedCIDRs = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	})
	r.addWorker("w1", greetAs("w1"))
	refused := dial(t, r.tcpAddr)
	refused.send("PROXY TCP4 198.51.100.1 192.0.2.9 1000 22\r\n")
	wantEnd(t, refused)
	wantLogged(t, r.access, `"status":403`, `"client":"198.51.100.1"`, "allowed_cidrs")

	allowed := dial(t, r.tcpAddr)
	allowed.send("PROXY TCP4 192.0.2.1 192.0.2.9 1000 22\r\nearly")
	expectBytes(t, allowed.r, []byte("w1\nearly"))
}

func TestTCPWorkerReceivesAPROXYHeader(t *testing.T) {
	for _, version := range []int{1, 2} {
		r := startTCP(t, func(c *Config, l *Listener) {
			c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			l.ProxyProtocol = true
			l.TCP.SendProxyProtocol = version
		})
		r.addWorker("w1", func(c *net.TCPConn) {
			in := bufio.NewReader(c)
			if h, err := proxyproto.Read(in); err == nil {
				fmt.Fprintln(c, h.Version, h.SourceAddr, h.DestinationAddr)
				io.Copy(c, in)
			}
		})
		for header, addresses := range map[string]string{
			"TCP4 192.0.2.1 192.0.2.9 1000 22":     "192.0.2.1:1000 192.0.2.9:22",
			"TCP6 2001:db8::1 2001:db8::9 1000 22": "[2001:db8::1]:1000 [2001:db8::9]:22",
		} {
			c := dial(t, r.tcpAddr)
			c.send("PROXY " + header + "\r\nearly")
			expectBytes(t, c.r, fmt.Appendf(nil, "%d %s\nearly", version, addresses))
		}
	}
}

func TestTCPListenerTerminatesTLS(t *testing.T) {
	cert := testcert.New("127.0.0.1")
	r := startTCP(t, func(_ *Config, l *Listener) { l.TLS = &tls.Config{Certificates: []tls.Certificate{cert.TLS}} })
	ended := make(chan string, 1)
	r.addWorker("w1", func(c *net.TCPConn) {
		io.WriteString(c, "w1\n")
		all, err := io.ReadAll(c)
		ended <- fmt.Sprint(string(all), " ", err)
	})
	plain := dial(t, r.tcpAddr)
	c := tls.Client(plain, &tls.Config{RootCAs: cert.Pool(), ServerName: "127.0.0.1", NextProtos: []string{"mqtt"}})
	expectBytes(t, c, []byte("w1\n"))
	io.WriteString(c, "secret")
	plain.Close() // without close_notify, like many clients
	if got := <-ended; got != "secret <nil>" {
		t.Errorf("the worker has received %s", got)
	}

	browser := dial(t, r.tcpAddr)
	browser.send("GET / HTTP/1.1\r\n\r\n")
	wantEnd(t, browser)
}

func TestTCPLimitLeavesHTTPAlone(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) {
		c.Limits.Connections = 2
		c.Limits.TCPConnections = 5
	})
	r.register("web", startWorker(t, respondWithName("page")))
	r.addWorker("w1", greetAs("w1"))
	var open []*rawClient
	for range 5 {
		c, _ := r.connect()
		open = append(open, c)
	}
	for range minRefusals {
		r.wantRefused()
	}
	r.get("/").want(t, 200, "page")
	if refusals, isReported := r.Refusals(); !isReported || refusals.Cause != (tcpLimitError{r.tcpAddr, 5}) {
		t.Errorf("refusals: %+v", refusals)
	}
	open[0].wantEcho("still open")
	open[0].Close()
	testenv.Eventually(t, "there is room again", func() bool { return r.clients.tcp.Load() == 4 })
	r.connect()
}

func TestTCPCountsTowardsTheLimitOfItsClient(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) { c.Limits.ConnectionsPerClient = 1 })
	r.addWorker("w1", greetAs("w1"))
	r.connect()
	r.wantRefused()
	wantLogged(t, r.access, `"status":429`)
}

func TestTCPIdleTimeout(t *testing.T) {
	r := startTCP(t, func(_ *Config, l *Listener) { l.TCP.IdleTimeout = 100 * time.Millisecond })
	r.addWorker("w1", func(c *net.TCPConn) { io.Copy(io.Discard, c) })
	wantEnd(t, dial(t, r.tcpAddr))
	wantLogged(t, r.access, `"closed_by":"quorate"`, "the listener's idle_timeout")
}

// The user of a pager stops reading for longer than any timeout of HTTP.
func TestTCPClientCanPause(t *testing.T) {
	const size = 32 << 20
	r := startTCP(t, func(c *Config, _ *Listener) { c.Timeouts.Write = 20 * time.Millisecond })
	stalled := make(chan bool)
	r.addWorker("w1", func(c *net.TCPConn) {
		c.SetWriteDeadline(time.Now().Add(500 * time.Millisecond))
		n, _ := c.Write(make([]byte, size))
		close(stalled)
		c.SetWriteDeadline(time.Time{})
		c.Write(make([]byte, size-n))
	})
	c := dial(t, r.tcpAddr)
	waitForSignal(t, stalled, "the transfer stalls")
	if n, err := io.Copy(io.Discard, c); n != size || err != nil {
		t.Errorf("received %d bytes, %v", n, err)
	}
}

func TestTCPWorkerWithTheListenersAddressCausesNoLoop(t *testing.T) {
	r := startTCP(t, nil)
	r.registerTCP("self", r.clients.listeners[1].Addr())
	r.wantRefused()
	wantLogged(t, r.access, "quorate's own listener")
	if n := strings.Count(r.access.String(), "\n"); n != 1 {
		t.Errorf("%d connections, want one", n)
	}
}

func TestTCPWorkerCannotPublishAControlPort(t *testing.T) {
	admin, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	own := netip.MustParseAddrPort(admin.Addr().String())
	for _, bound := range []netip.Addr{own.Addr(), netip.IPv6Unspecified()} {
		r := startTCP(t, func(c *Config, _ *Listener) {
			c.ControlPorts = func() []netip.AddrPort { return []netip.AddrPort{netip.AddrPortFrom(bound, own.Port())} }
		})
		r.registerTCP("admin", admin.Addr())
		r.wantRefused()
		wantLogged(t, r.access, "quorate's own listener")
	}
}

func TestTCPConnectionSurvivesTheReplacementOfItsProxy(t *testing.T) {
	r := startTCP(t, nil)
	r.addWorker("w1", greetAs("w1"))
	c, _ := r.connect()
	r.ReleaseListeners()
	lingered, end := context.WithCancel(t.Context())
	go func() {
		defer end()
		r.Linger(t.Context())
	}()
	testenv.Eventually(t, "idle HTTP connections are closed", r.shutdown.graceOver.Load)
	c.wantEcho("still open")
	if lingered.Err() != nil {
		t.Error("Linger has returned")
	}
	c.Close()
	<-lingered.Done()
}

func TestTCPConnectionThatOutlastsAShutdownIsNoFailure(t *testing.T) {
	r := startTCP(t, nil)
	r.addWorker("w1", greetAs("w1"))
	c, _ := r.connect()
	ctx, expire := context.WithCancel(t.Context())
	drained := make(chan error, 1)
	go func() { drained <- r.Drain(ctx) }()
	testenv.Eventually(t, "the grace period is over", r.shutdown.graceOver.Load)
	c.wantEcho("still open")
	expire()
	if err := <-drained; err != nil {
		t.Error(err)
	}
	wantEnd(t, c)
	wantLogged(t, r.access, `"closed_by":"quorate"`)
}

// The worker resets the connection while its explanation is still waiting for the client, who has not stopped sending.
func TestTCPForwardsTheLastWordsOfAWorker(t *testing.T) {
	testenv.SkipUnlessLinux(t, "reading data that precedes a reset")
	r := startTCP(t, nil)
	r.addWorker("w1", func(c *net.TCPConn) {
		io.CopyN(io.Discard, c, 100_000)
		io.WriteString(c, "too large")
	})
	for range 100 {
		c := dial(t, r.tcpAddr)
		for err := error(nil); err == nil; {
			_, err = c.Write(make([]byte, 8<<10))
		}
		expectBytes(t, c.r, []byte("too large"))
		c.Close()
	}
}

// The drain timeout expires while the proxy is connecting to the worker.
func TestTCPConnectionWhoseTunnelNeverStartsIsReset(t *testing.T) {
	testenv.SkipUnlessLinux(t, "reading data that precedes a reset")
	r := startTCP(t, func(_ *Config, l *Listener) { l.TCP.SendProxyProtocol = 1 })
	ended := make(chan error, 1)
	r.addWorker("w1", func(c *net.TCPConn) {
		received, err := io.ReadAll(c)
		if len(received) > 0 { // a health check sends nothing
			ended <- err
		}
	})
	r.shutdown.aborting.Store(true)
	r.wantRefused()
	err := <-ended
	if !oserr.Is(err, syscall.ECONNRESET) {
		t.Errorf("the worker's connection ends with %v, want a reset", err)
	}
}

func TestTCPListenersShareALimit(t *testing.T) {
	second := testenv.Listen(t)
	r := startTCP(t, func(c *Config, _ *Listener) {
		c.Limits.AllTCPConnections = 1
		c.Listeners = append(c.Listeners, Listener{Listener: second, TCP: &TCP{Balancer: "db"}})
	})
	r.addWorker("w1", greetAs("w1"))
	expectBytes(t, dial(t, second.Addr().String()).r, []byte("w1"))
	r.wantRefused()
}

// A server that crashes on every connection must not pass a rollout.
func TestTCPConnectionFailsIfItsWorkerClosesAtOnceAndInSilence(t *testing.T) {
	for name, c := range map[string]struct {
		serve    func(*net.TCPConn)
		hasEnded bool // the client closes its sending side
		status   string
	}{
		"reset":                {serve: func(c *net.TCPConn) { c.Read(make([]byte, 1)); c.SetLinger(0) }, status: "502"},
		"closed after reading": {serve: func(c *net.TCPConn) { c.Read(make([]byte, 1)) }, status: "200"},
		"with a message":       {serve: func(c *net.TCPConn) { c.Read(make([]byte, 1)); io.WriteString(c, "no") }, status: "200"},
		"after the client":     {serve: func(c *net.TCPConn) { io.ReadAll(c) }, hasEnded: true, status: "200"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startTCP(t, nil)
			r.addWorker("w1", c.serve)
			client := dial(t, r.tcpAddr)
			client.send("x")
			if c.hasEnded {
				client.Conn.(*net.TCPConn).CloseWrite()
			}
			io.ReadAll(client)
			client.Close()
			wantLogged(t, r.access, `"status":`+c.status)
			failures := r.stats.outcomesOf(appid.ID{Path: fsm.TCPPath("db")}).Sum(outcome.Kind.BlamesWorker)
			if (failures == 1) != (c.status == "502") {
				t.Errorf("%d failures", failures)
			}
		})
	}
}

// A server can close a connection on which it never sends anything, for example after an idle timeout.
func TestTCPConnectionThatHasLastedIsServed(t *testing.T) {
	r := startTCP(t, nil)
	timedOut := make(chan bool)
	r.addWorker("w1", func(*net.TCPConn) { <-timedOut })
	c := dial(t, r.tcpAddr)
	testenv.Eventually(t, "the open connection is counted", func() bool { return r.workers.targetOf("w1").hour.Answers(2) == 1 })
	close(timedOut)
	wantEnd(t, c)
	c.Close()
	wantLogged(t, r.access, `"status":200`)
	if n := r.workers.targetOf("w1").hour.Answers(2); n != 1 {
		t.Errorf("it is counted %d times", n)
	}
}

// The clients of the only replica would otherwise wait for the next process until the drain timeout.
func TestLastReplicaResetsTCPConnectionsWhenItStopsAccepting(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) { c.LastReplica = func() bool { return true } })
	r.addWorker("w1", greetAs("w1"))
	before, _ := r.connect()
	awaitDrain := startDrain(t, r.rig)
	testenv.Eventually(t, "the shutdown has started", r.shutdown.draining.Load)
	during, _ := r.connect()
	before.wantEcho("still open")
	before.Close()
	awaitDrain()
	wantEnd(t, during)
}
