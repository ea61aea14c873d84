package health

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout is long enough for any expected event on a loaded host.
const testTimeout = 20 * time.Second

func anyType(string) bool { return true }

// newChecker returns a Checker that is shut down when the test ends.
func newChecker(t *testing.T, s Settings) *Checker {
	life, end := context.WithCancel(context.Background())
	c, err := New(life, Config{
		Settings:        s,
		ConnectTimeout:  func(*fsm.NodeConfig) time.Duration { return testTimeout },
		ResponseTimeout: func(*fsm.NodeConfig) time.Duration { return testTimeout },
		TLS:             func(string) *tls.Config { return &tls.Config{InsecureSkipVerify: true} },
		Carries:         anyType,
		Cluster:         func() string { return "" },
		Log:             slog.New(slog.DiscardHandler),
		Now:             time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { end(); c.Stop(); c.Wait() })
	return c
}

// register returns the health state of a new worker at address.
func register(t *testing.T, c *Checker, scheme, address string) *Worker {
	t.Helper()
	host, port := split(address)
	s, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1, Commands: []fsm.Command{
		{Op: fsm.OpConfig, Route: "w1", Origin: fsm.FromWorker, Config: &fsm.NodeConfig{Type: scheme, Host: host, Port: port}}}})
	if err != nil || results[0].Code != fsm.OK {
		t.Fatal(err, results)
	}
	return c.Worker(route.Compile(s, route.Options{Carries: anyType}).Node("w1"))
}

func split(address string) (host string, port int) {
	host, text, _ := net.SplitHostPort(address)
	port, _ = strconv.Atoi(text)
	return host, port
}

// listen serves each connection until the test ends, and returns the address.
func listen(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l := testenv.Listen(t)
	ended := make(chan bool)
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			conn.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-ended })
	return l.Addr().String()
}

func TestProbeRequestAndVerdict(t *testing.T) {
	for _, c := range []struct {
		name, probe, path, scheme string
		answer                    string
		sent                      string // the request that the worker must receive
		problem                   string // expected error text; "" if healthy
	}{
		{"options", "", "*", "http", "HTTP/1.1 405 No\r\n\r\n", "OPTIONS * HTTP/1.1\r\nHost: ADDR\r\nUser-Agent: quorate\r\nConnection: close\r\n\r\n", ""},
		{"options, HTTP/1.0", "auto", "*", "http", "HTTP/1.0 500 No\r\n\r\n", "", ""},
		{"options, malformed", "options", "*", "http", "HTTP/1.1 400 No\r\n\r\n", "", ""},
		{"not HTTP", "options", "*", "http", "SSH-2.0-OpenSSH\r\n", "", "not HTTP"},
		{"silence", "options", "*", "http", "", "", "no response"},
		{"get", "get", "/up", "http", "HTTP/1.1 200 OK\r\n\r\n", "GET /up HTTP/1.1\r\n", ""},
		{"get fails", "get", "/up", "http", "HTTP/1.1 503 No\r\n\r\n", "", "status 503"},
		{"get finds nothing", "get", "/up", "http", "HTTP/1.1 404 No\r\n\r\n", "", "status 404"},
		{"head, an error", "head", "/up", "http", "HTTP/1.1 401 No\r\n\r\n", "", "status 401"},
		{"head without a path", "head", "*", "http", "HTTP/1.1 302 x\r\n\r\n", "HEAD / HTTP/1.1\r\n", ""},
		{"tcp", "tcp", "*", "http", "", "", ""},
		{"ajp", "", "*", "ajp", "\x41\x42\x00\x01\x09", "\x12\x34\x00\x01\x0a", ""},
		{"ajp, rubbish", "", "*", "ajp", "HTTP/", "", "not AJP"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := make(chan string, 1)
			address := listen(t, func(conn net.Conn) {
				b := make([]byte, 1024)
				n, _ := conn.Read(b)
				io.WriteString(conn, c.answer)
				got <- string(b[:n])
			})
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			host, port := split(address)
			err := newChecker(t, Settings{Probe: c.probe, Path: c.path}).CheckAddress(ctx, c.scheme, host, port)
			if (err == nil) != (c.problem == "") || (err != nil && !strings.Contains(err.Error(), c.problem)) {
				t.Errorf("%v, want %q", err, c.problem)
			}
			if sent := <-got; !strings.HasPrefix(sent, strings.ReplaceAll(c.sent, "ADDR", address)) {
				t.Errorf("the worker got %q", sent)
			}
		})
	}
	if _, err := New(t.Context(), Config{Probe: "ping"}); err == nil {
		t.Error("the probe ping is accepted")
	}
}

// A TLS port is detected whether it responds to plain HTTP with 400 or by closing the connection.
func TestNeedsTLS(t *testing.T) {
	c := newChecker(t, Settings{})
	answer := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	quiet := log.New(io.Discard, "", 0)
	plain, secure := httptest.NewUnstartedServer(answer), httptest.NewUnstartedServer(answer)
	plain.Start()
	defer plain.Close()
	secure.Config.ErrorLog = quiet
	secure.StartTLS()
	defer secure.Close()
	nobody := testenv.Listen(t)
	nobody.Close()
	for address, want := range map[string]bool{plain.Listener.Addr().String(): false, secure.Listener.Addr().String(): true, nobody.Addr().String(): false} {
		host, port := split(address)
		if got := c.NeedsTLS(t.Context(), host, port); got != want {
			t.Errorf("%s: %t", address, got)
		}
	}
}

// A worker that accepts connections but does not respond is slow at first, and becomes suspect
// after the response timeout.
func TestUnresponsiveWorkerBecomesSuspect(t *testing.T) {
	for _, scheme := range []string{"http", "https", "ajp"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			l, err := net.Listen("tcp", "127.0.0.1:0") // the kernel completes the handshake, but nothing responds
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			// The timeout also limits the connection attempt, which must succeed even on a busy host.
			w := register(t, newChecker(t, Settings{Timeout: 500 * time.Millisecond}), scheme, l.Addr().String())
			if w.Checked() || !w.SilentSince().IsZero() {
				t.Errorf("before a probe: checked %t, silent since %v", w.Checked(), w.SilentSince())
			}
			if err := w.Check(t.Context()); err != nil || w.node.Suspect() || !w.node.Slow() {
				t.Errorf("%v, suspect %t, slow %t", err, w.node.Suspect(), w.node.Slow())
			}
			if !w.Checked() || w.SilentSince().IsZero() {
				t.Errorf("after a probe: checked %t, silent since %v", w.Checked(), w.SilentSince())
			}
			w.responded.Store(int64(-time.Minute))
			w.node.SilentSince.Store(new(time.Now().Add(-time.Minute)))
			if err := w.Check(t.Context()); err == nil || !w.node.Suspect() {
				t.Errorf("silent for a minute: %v, suspect %t", err, w.node.Suspect())
			}
			// Simulate a worker restart. The worker must stay suspect until it responds.
			w.node.SilentSince.Store(nil)
			if err := w.Check(t.Context()); err == nil || !w.node.Suspect() {
				t.Errorf("still silent: %v, suspect %t", err, w.node.Suspect())
			}
			if w.Answered(); w.node.Suspect() {
				t.Error("it has answered a request, and is suspect")
			}
		})
	}
}

// A long poll times out while the worker is briefly silent. Its last response limits the silence.
func TestTimeoutOfOneRequestDoesNotMakeAWorkerSuspect(t *testing.T) {
	address := listen(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	w := register(t, newChecker(t, Settings{Timeout: 500 * time.Millisecond}), "http", address)
	longAgo := time.Now().Add(-time.Hour)
	w.responded.Store(int64(-time.Hour))
	if w.TimedOut(longAgo); w.node.Suspect() || w.node.Slow() {
		t.Error("a timeout alone has marked the worker")
	}
	w.Answered()
	w.Check(t.Context())
	if w.TimedOut(longAgo); w.node.Suspect() {
		t.Error("the worker is suspect, although it has just responded")
	}
}

func TestResetAfterSilenceDoesNotProveDeath(t *testing.T) {
	reset := make(chan bool)
	address := listen(t, func(net.Conn) { <-reset })
	c := newChecker(t, Settings{})
	c.slowAfter = time.Second
	w := register(t, c, "http", address)
	result := make(chan error)
	go func() { result <- w.Check(t.Context()) }()
	testenv.Eventually(t, "the worker to be slow", w.node.Slow)
	close(reset)
	if err := <-result; !isClosedByPeer(err) || !w.node.Suspect() || !w.node.Failure.Latest().Is(failure.LateReset) {
		t.Errorf("after a late reset: %v, %+v", err, w.node.Failure.Latest())
	}
	if w.node.Failure.Latest().YieldsTo(failure.Record{}) {
		t.Error("its sessions leave before the other workers' probes can have failed too")
	}
	if w.SilentSince().IsZero() {
		t.Error("the late reset has ended the silence")
	}
	if w.Check(t.Context()); !w.IsDown() {
		t.Error("the worker closes new connections immediately, but is not down")
	}
}

// A tunnel resets the connections from before an outage only after its link has returned.
func TestResetOfAnOldProbeDoesNotProveDeath(t *testing.T) {
	reset := make(chan bool)
	address := listen(t, func(net.Conn) { <-reset })
	c := newChecker(t, Settings{})
	c.slowAfter = time.Second
	w := register(t, c, "http", address)
	result := make(chan error)
	go func() { result <- w.Check(t.Context()) }()
	testenv.Eventually(t, "the worker to be slow", w.node.Slow)
	w.Answered()
	close(reset)
	if err := <-result; w.IsDown() || w.node.Failure.Latest().YieldsTo(failure.Record{}) {
		t.Errorf("the sessions leave a worker that has just responded: %v, %+v", err, w.node.Failure.Latest())
	}
}

func TestSilentWorkerBecomesSuspectBeforeItsProbeEnds(t *testing.T) {
	address := listen(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	c := newChecker(t, Settings{Timeout: time.Hour})
	c.slowAfter, c.ResponseTimeout = time.Second, func(*fsm.NodeConfig) time.Duration { return 1200 * time.Millisecond }
	w := register(t, c, "http", address)
	go w.Check(t.Context())
	testenv.Eventually(t, "the worker to be suspect", w.node.Suspect)
}

// A caller of Check can time out before the probe does. The worker then stays reachable, but is
// marked as slow until it responds to a probe in time.
func TestSlowWorkerStaysReachable(t *testing.T) {
	answer := make(chan bool)
	c := newChecker(t, Settings{})
	c.slowAfter = 20 * time.Millisecond
	w := register(t, c, "http", listen(t, func(conn net.Conn) {
		<-answer
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
	}))
	first := make(chan error, 1)
	go func() { first <- w.Check(t.Context()) }()
	testenv.Eventually(t, "the worker is slow", w.node.Slow)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := w.Check(ctx); err != nil || w.node.Suspect() {
		t.Errorf("%v, suspect %t", err, w.node.Suspect())
	}
	answer <- true
	if err := <-first; err != nil || !w.node.Slow() {
		t.Errorf("after a late answer: %v, slow %t", err, w.node.Slow())
	}
	c.Wait()
	c.slowAfter = time.Hour
	close(answer)
	if err := w.Check(t.Context()); err != nil || w.node.Slow() {
		t.Errorf("%v, slow %t", err, w.node.Slow())
	}
}

func TestWorkerIsProbedUntilRetired(t *testing.T) {
	c := newChecker(t, Settings{Interval: time.Millisecond})
	var probes atomic.Int64
	w := register(t, c, "http", listen(t, func(net.Conn) { probes.Add(1) }))
	w.Watch()
	probed := func() bool { return probes.Load() > 0 }
	if time.Sleep(10 * time.Millisecond); probed() {
		t.Error("probed before Start")
	}
	c.Start()
	testenv.Eventually(t, "a probe", probed)
	testenv.Eventually(t, "the worker is suspect", w.node.Suspect)
	if ok, err := w.Reachable(); ok || err == nil || w.Since().IsZero() {
		t.Errorf("reachable %t: %v, since %v", ok, err, w.Since())
	}
	w.Retire()
	c.Wait()
}

// Requests whose dials time out share one probe, and the worker becomes suspect only if that probe
// fails.
func TestDialTimesOut(t *testing.T) {
	c := newChecker(t, Settings{})
	var probes atomic.Int64
	alive := register(t, c, "http", listen(t, func(conn net.Conn) {
		probes.Add(1)
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		io.Copy(io.Discard, conn)
	}))
	l := testenv.Listen(t)
	l.Close()
	gone := register(t, c, "http", l.Addr().String())
	for _, w := range []*Worker{alive, gone} {
		for range 20 {
			w.DialFailed(ReasonOf(context.DeadlineExceeded), context.DeadlineExceeded)
		}
		if n := w.ConnectFailures(); n != 20 {
			t.Errorf("%d failures", n)
		}
	}
	c.Wait()
	if !gone.node.Suspect() || alive.node.Suspect() {
		t.Errorf("gone is suspect: %t, alive is: %t", gone.node.Suspect(), alive.node.Suspect())
	}
	if n := probes.Load(); n == 0 || n > 20 {
		t.Errorf("%d probes", n)
	}
}

func TestReasonOf(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Reason
	}{
		{syscall.ECONNREFUSED, Refused},
		{&net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}, Refused},
		{&net.DNSError{IsNotFound: true}, Refused},
		{&net.DNSError{IsTimeout: true}, Late},
		{context.DeadlineExceeded, Late},
		{syscall.ETIMEDOUT, Late},
		{syscall.EMFILE, Local},
		{syscall.EADDRNOTAVAIL, Local},
		{syscall.ENOBUFS, Local},
		{context.Canceled, Local},
		{syscall.ECONNRESET, Broken},
		{io.EOF, Broken},
	} {
		if got := ReasonOf(c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

// refusingAddress returns an address that refuses connections. It is the client's end of an open
// connection, so its port stays in use until the test ends.
func refusingAddress(t *testing.T) string {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	conn, err := dialer.Dial("tcp", listen(t, staySilent))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}

func staySilent(c net.Conn) { io.Copy(io.Discard, c) }

func TestApplicationsChooseTheVerificationOfHTTPSWorkers(t *testing.T) {
	verified := func(_, virtualHost, verify string) *tls.Config {
		return &tls.Config{ServerName: verify + "." + virtualHost}
	}
	for _, x := range []struct {
		scheme      string
		verifiedTLS func(host, virtualHost, verify string) *tls.Config
		want        string
	}{{"https", verified, "ca.shop.example"}, {"https", nil, ""}, {"http", verified, ""}} {
		c := newChecker(t, Settings{})
		c.Verification, c.VerifiedTLS = func(*route.Node) string { return "ca" }, x.verifiedTLS
		w := register(t, c, x.scheme, listen(t, staySilent))
		if got := c.tlsConfig(endpoint{virtualHost: "shop.example:8443", verify: w.verification()}).ServerName; got != x.want {
			t.Errorf("%s: got %q, want %q", x.scheme, got, x.want)
		}
	}
}
