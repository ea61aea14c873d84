package proxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	proxyproto "github.com/pires/go-proxyproto"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/testenv"
)

func checkOften(c *Config, _ *Listener) { c.Upstream.Health = Health{Interval: 5 * time.Millisecond} }

// countingGreeter is greetAs, but also counts its connections.
func countingGreeter(name string, count *atomic.Int64) func(*net.TCPConn) {
	return func(c *net.TCPConn) {
		count.Add(1)
		greetAs(name)(c)
	}
}

// awaitChecks waits until an HTTP worker has had twenty periodic checks.
func (r *tcpRig) awaitChecks() (again func()) {
	var checks atomic.Int64
	web := startWorker(r.t, func(c net.Conn, q *receivedRequest) bool {
		checks.Add(1)
		return respondWithName("web")(c, q)
	})
	r.register("web", web, func(c *fsm.NodeConfig) { c.Balancer = "web" })
	again = func() {
		before := checks.Load()
		testenv.Eventually(r.t, "twenty checks", func() bool { return checks.Load() >= before+20 })
	}
	again()
	return again
}

func TestHealthyTCPWorkerGetsOnlyTheConnectionsThatSomeoneAsksFor(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) { c.Upstream.Health = Health{Probe: "get", Interval: 5 * time.Millisecond} })
	var count atomic.Int64
	r.addWorker("w1", countingGreeter("w1", &count))
	r.addWorker("w2", greetAs("w2"))
	awaitChecks := r.awaitChecks()
	wantCount := func(after string, want int64) {
		t.Helper()
		testenv.Eventually(t, after, func() bool { return count.Load() >= want })
		awaitChecks()
		if isReachable, _ := r.Reachable("w1"); count.Load() != want || !isReachable || !r.Checked("w1") {
			t.Fatalf("after %s: %d connections, want %d; reachable: %t", after, count.Load(), want, isReachable)
		}
	}
	health := r.HealthOf(r.Table().Node("w1"))
	r.CheckAfterStatus(t.Context(), "w1")
	r.HungUp("w1")
	health.TryConnect(func(bool) {})
	health.SlowDial(time.Now().Add(-5 * time.Second))
	wantCount("the replica's own checks", 0)

	health.Suspect(io.EOF)
	wantCount("a failure", 1)
	for range 3 {
		r.DoubtWorkers(func(fsm.JVMRoute) bool { return true })
		wantCount("a peer's report", 2)
	}
	r.VerifySubstitutes("w2")
	wantCount("a command about another worker", 3)
	r.Responds(t.Context(), "w1")
	wantCount("a command about the worker", 4)
}

// A release or a roll asks twice a second, for as long as another replica waits for the worker or the worker must stay ready.
func TestWaitingForReadinessDoesNotKeepConnectingToAHealthyTCPWorker(t *testing.T) {
	r := startTCP(t, checkOften)
	var count atomic.Int64
	r.addWorker("w1", greetAs("w1"))
	kill := r.addWorker("w2", countingGreeter("w2", &count))
	awaitChecks := r.awaitChecks()
	for range 50 {
		if why := r.UnreadyOf(t.Context(), "w2", appid.ID{Path: ""}, false); why != "" || !r.Responds(t.Context(), "w2") {
			t.Fatalf("the worker is not ready: %q", why)
		}
	}
	awaitChecks()
	if got := count.Load(); got == 0 || got > 11 {
		t.Errorf("%d connections, want at most a burst", got)
	}

	kill()
	r.VerifySubstitutes("w1")
	testenv.Eventually(t, "a drain of another worker still finds it dead", r.Table().Node("w2").Suspect)
}

func TestCommandsAndPeersFindADeadIdleTCPWorker(t *testing.T) {
	for name, ask := range map[string]func(*tcpRig){
		"command": func(r *tcpRig) { r.VerifySubstitutes("w1") },
		"peer":    func(r *tcpRig) { r.DoubtWorkers(func(w fsm.JVMRoute) bool { return w == "w2" }) },
	} {
		r := startTCP(t, checkOften)
		r.addWorker("w1", greetAs("w1"))
		r.addWorker("w2", greetAs("w2"))()
		ask(r)
		testenv.Eventually(t, "a "+name+" finds it", r.Table().Node("w2").Suspect)
	}
}

func TestConnectCheckSendsThePROXYHeader(t *testing.T) {
	r := startTCP(t, func(c *Config, l *Listener) {
		checkOften(c, l)
		l.TCP.SendProxyProtocol = 2
	})
	r.setApplicationList(fsm.Application{Context: "/tcp:db", ConnectCheck: true})
	var headers atomic.Int64
	kill := r.addWorker("w1", func(c *net.TCPConn) {
		if h, err := proxyproto.Read(bufio.NewReader(c)); err == nil && h.Version == 2 {
			headers.Add(1)
		}
	})
	testenv.Eventually(t, "three checks with a header", func() bool { return headers.Load() >= 3 })
	kill()
	testenv.Eventually(t, "a check finds the worker dead", r.Table().Node("w1").Suspect)
}

// startRoleCheck gives the workers a health check that only the primary passes. It distinguishes them by their host, so
// it registers w2 again as localhost.
func (r *tcpRig) startRoleCheck(primary *atomic.Value) {
	roles := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if isSecond := strings.HasPrefix(q.Host, "localhost"); isSecond != (primary.Load() == "w2") {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	r.t.Cleanup(roles.Close)
	second := r.Table().Record("w2").Config
	second.Host = "localhost"
	r.apply(fsm.Command{Op: fsm.OpConfig, Route: "w2", Config: &second, Gone: []fsm.JVMRoute{"w2"}},
		fsm.Command{Op: fsm.OpEnable, Route: "w2", Aliases: []string{fsm.TCPAlias}, Contexts: []fsm.Path{fsm.TCPPath("db")}},
		fsm.Command{Op: fsm.OpStatus, Route: "w2", Load: 100})
	check := fsm.HealthCheck{Path: "/primary", Port: roles.Listener.Addr().(*net.TCPAddr).Port, Interval: 20, Timeout: 20_000, Rise: 1, Fall: 1}
	r.setApplicationList(fsm.Application{Context: "/tcp:db", HealthCheck: check})
}

func TestTCPConnectionsFollowTheWorkerThatPassesItsCheck(t *testing.T) {
	var closings atomic.Pointer[[]Closing]
	r := startTCP(t, func(c *Config, _ *Listener) { c.OnClosing = func(list []Closing) { closings.Store(&list) } })
	r.addWorker("w1", greetAs("w1"))
	r.addWorker("w2", greetAs("w2"))
	var primary atomic.Value
	primary.Store("w1")
	r.startRoleCheck(&primary)
	var pool []*rawClient
	for range 4 { // the first waits for the checks
		c, worker := r.connect()
		if pool = append(pool, c); worker != "w1" {
			t.Fatalf("a connection reaches %s", worker)
		}
	}
	testenv.Eventually(t, "w2 fails", func() bool { return len(r.HealthFindings()) == 1 })

	primary.Store("w2")
	for _, c := range pool {
		wantEnd(t, c)
	}
	c, worker := r.connect()
	r.sweepConnections()
	if c.wantEcho("still open"); worker != "w2" {
		t.Errorf("a connection reaches %s", worker)
	}
	wantLogged(t, r.access, `"status":200`, `"closed_by":"quorate"`, "another passes it")
	testenv.Eventually(t, "the closing is passed on", func() bool { return closings.Load() != nil && (*closings.Load())[0].Worker == "w1" })
}

func TestNewHealthCheckThatFailsEverywhereLeavesTheWorkersThatHaveServed(t *testing.T) {
	r := startTCP(t, nil)
	r.addWorker("w1", greetAs("w1"))
	open, _ := r.connect()
	r.addWorker("w2", greetAs("w2"))
	notFound := httptest.NewServer(http.NotFoundHandler())
	defer notFound.Close()
	check := fsm.HealthCheck{Path: "/typo", Port: notFound.Listener.Addr().(*net.TCPAddr).Port, Interval: 20, Timeout: 20_000, Rise: 1, Fall: 1}
	r.setApplicationList(fsm.Application{Context: "/tcp:db", HealthCheck: check})
	testenv.Eventually(t, "both fail", func() bool { return len(r.HealthFindings()) == 2 })
	for range 4 {
		if _, worker := r.connect(); worker != "w1" {
			t.Errorf("a connection reaches %s", worker)
		}
	}
	open.wantEcho("still open")
}

func TestOnlyAHoldResetsTCPConnectionsAfterItsGracePeriod(t *testing.T) {
	for name, command := range map[string]fsm.Command{
		"worker":      {Op: fsm.OpHold, Route: "w1"},
		"context":     {Op: fsm.OpHold, Route: "w1", Context: "/tcp:db"},
		"application": {Op: fsm.OpHold, Context: "/tcp:db"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startTCP(t, nil)
			r.addWorker("w1", greetAs("w1"))
			c, _ := r.connect()
			sweepAfter := func(op fsm.Op, elapsed time.Duration) {
				command.Op, command.Origin = op, fsm.FromOperator
				r.apply(command)
				r.sweepConnections()
				if held := &r.workers.targetOf("w1").heldSince; held.Load() != nil {
					held.Store(new(held.Load().Add(-elapsed)))
				}
				r.sweepConnections()
			}
			sweepAfter(fsm.OpDrain, time.Hour)
			sweepAfter(fsm.OpHold, TCPHoldGrace/2)
			sweepAfter(fsm.OpRelease, time.Hour)
			sweepAfter(fsm.OpHold, TCPHoldGrace/2)
			c.wantEcho("still open")
			sweepAfter(fsm.OpHold, TCPHoldGrace/2)
			wantEnd(t, c)
			wantLogged(t, r.access, `"status":200`, "the worker is held")
		})
	}
}

func TestTCPWorkerThatClosesWithoutReadingHasFailed(t *testing.T) {
	testenv.SkipWithoutReset(t)
	for _, lateData := range []string{"", "x"} {
		r := startTCP(t, nil)
		r.addWorker("w1", func(*net.TCPConn) {})
		c := dial(t, r.tcpAddr)
		wantEnd(t, c)
		c.Write([]byte(lateData))
		c.Close()
		wantLogged(t, r.access, `"status":502`)
	}
}

func TestFrontEndsOwnCheckReachesNoWorkerUnlessItWaitsForOne(t *testing.T) {
	r := startTCP(t, func(c *Config, l *Listener) {
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		l.ProxyProtocol = true
	})
	var count atomic.Int64
	r.addWorker("w1", countingGreeter("w1", &count))
	const local = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
	check := dial(t, r.tcpAddr)
	check.send(local)
	check.Conn.(*net.TCPConn).CloseWrite()
	wantEnd(t, check)
	if count.Load() != 0 || r.access.String() != "" {
		t.Errorf("%d connections, and the log %q", count.Load(), r.access)
	}

	listening, speaking := dial(t, r.tcpAddr), dial(t, r.tcpAddr)
	listening.send(local)
	speaking.send(local)
	expectBytes(t, listening.r, []byte("w1\n"))
	speaking.send("ping")
	expectBytes(t, speaking.r, []byte("w1\nping"))
}

func TestTCPClientThatHasSentEverythingWaitsForItsReply(t *testing.T) {
	r := startTCP(t, func(c *Config, _ *Listener) { c.Upstream.Upgrade.HalfClosedTimeout = time.Millisecond })
	asked, mayReply := make(chan bool, 2), make(chan bool)
	r.addWorker("w1", func(c *net.TCPConn) {
		io.ReadAll(c)
		asked <- true
		<-mayReply
		io.WriteString(c, "reply")
	})
	patient, gone := dial(t, r.tcpAddr), dial(t, r.tcpAddr)
	for _, c := range []*rawClient{patient, gone} {
		c.send("query")
		c.Conn.(*net.TCPConn).CloseWrite()
		<-asked
	}
	gone.Conn.(*net.TCPConn).SetLinger(0) // the reset that a keepalive probe would get
	gone.Close()
	wantLogged(t, r.access, "half_closed_timeout")
	close(mayReply)
	expectBytes(t, patient.r, []byte("reply"))
}
