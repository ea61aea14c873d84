//go:build e2e || check || soak

package load

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// controlPoller polls the admin and MCMP listeners in the background, each time on a new
// connection.
type controlPoller struct {
	t       *testing.T
	c       *e2ekit.Cluster
	stop    chan struct{}
	group   sync.WaitGroup
	asked   atomic.Int64
	slowest atomic.Int64 // longest response time in nanoseconds
}

func startControlPoller(c *e2ekit.Cluster, t *testing.T) *controlPoller {
	w := &controlPoller{t: t, c: c, stop: make(chan struct{})}
	r := c.Replicas[0]
	for _, ask := range []func(*http.Client) error{
		func(h *http.Client) error { return expectOK(h, http.MethodGet, "http://"+r.Admin+"/api/v1/status") },
		func(h *http.Client) error { return expectOK(h, "INFO", "http://"+r.MCMP+"/") },
	} {
		w.group.Go(func() {
			h := &http.Client{Timeout: e2ekit.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
			for {
				began := time.Now()
				if err := ask(h); err != nil {
					t.Errorf("after %s: %v", time.Since(began), err)
				}
				w.asked.Add(1)
				for took, old := int64(time.Since(began)), w.slowest.Load(); took > old && !w.slowest.CompareAndSwap(old, took); old = w.slowest.Load() {
				}
				select {
				case <-w.stop:
					return
				case <-time.After(50 * time.Millisecond):
				}
			}
		})
	}
	return w
}

func expectOK(h *http.Client, method, url string) error {
	r, err := http.NewRequest(method, url, nil)
	if err != nil {
		return err
	}
	resp, err := h.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s %v", method, url, resp.Status, err)
	}
	return nil
}

// finish stops the polling, checks the slowest response time and returns a summary.
func (w *controlPoller) finish() string {
	close(w.stop)
	w.group.Wait()
	slowest := time.Duration(w.slowest.Load())
	if slowest > 10*time.Second {
		w.t.Errorf("admin or MCMP took %s to answer", slowest)
	}
	return fmt.Sprintf("admin and MCMP asked %d times, slowest %s", w.asked.Load(), slowest.Round(time.Millisecond))
}

// burstResult counts the outcomes of a burst of connections.
type burstResult struct {
	served, refused, closed, waiting int // status 200; status 503; closed without a response; timed out
	other                            []string
}

func (y *burstResult) String() string {
	s := fmt.Sprintf("%d served, %d told 503, %d closed, %d still waiting", y.served, y.refused, y.closed, y.waiting)
	if len(y.other) > 0 {
		s += fmt.Sprintf(", %d others: %s", len(y.other), y.other[0])
	}
	return s
}

// connectBurst opens n connections and sends one request on each. Each response must arrive within
// the limit. Connections whose request was served stay open and are returned.
func connectBurst(t *testing.T, addr, path string, n int, limit time.Duration) (y burstResult, kept []*localcluster.User) {
	t.Helper()
	var mu sync.Mutex
	var group sync.WaitGroup
	places := make(chan bool, 64) // limits concurrent dials
	for range n {
		group.Go(func() {
			me := localcluster.NewUser(addr)
			places <- true
			conn, err := net.DialTimeout("tcp", addr, limit)
			<-places
			var status int
			if err == nil {
				me.Adopt(conn)
				conn.SetDeadline(time.Now().Add(limit))
				var resp *http.Response
				if resp, _, err = me.Exchange(http.MethodGet, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n"); err == nil {
					status = resp.StatusCode
				}
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case status == http.StatusOK:
				y.served++
				kept = append(kept, me)
				return
			case status == http.StatusServiceUnavailable:
				y.refused++
			case status != 0:
				y.other = append(y.other, fmt.Sprint(status))
			case localcluster.IsTimeout(err):
				y.waiting++
			case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, syscall.ECONNREFUSED):
				y.closed++
			default:
				y.other = append(y.other, err.Error())
			}
			me.HangUp()
		})
	}
	group.Wait()
	return y, kept
}

// checkNotSpinning fails the test if replica 0 uses more than a fifth of a CPU while nearly idle.
// Timers and the controlPoller need far less.
func checkNotSpinning(c *e2ekit.Cluster, t *testing.T, when string) {
	t.Helper()
	const window = time.Second
	best := window
	for range 3 {
		before := c.CPUTime(0)
		time.Sleep(window)
		best = min(best, c.CPUTime(0)-before)
		if best <= window/5 {
			break
		}
	}
	t.Logf("figure: %s: %s of a processor in %s", when, best, window)
	if best > window/5 {
		t.Errorf("%s: the process uses %s in %s: it spins", when, best, window)
	}
}

// waitServing waits until a new client is served again.
func waitServing(c *e2ekit.Cluster, t *testing.T) {
	t.Helper()
	began := time.Now()
	e2ekit.WaitFor(t, e2ekit.Timeout, "a new user to be served", func() error {
		status, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/shop/", "")
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("status %d", status)
		}
		return err
	})
	t.Logf("figure: served again %s later", time.Since(began).Round(time.Millisecond))
}

// Idle keep-alive connections make room for new clients, so limits.connections refuses none of them.
func TestIdleConnectionsMakeRoomAtTheLimit(t *testing.T) {
	const limit, comers = 100, 400
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{fmt.Sprintf("traffic.limits.connections=%d", limit)}})
	c.StartAll()
	startOrigin(c, "w1", helloHandler, "/shop")
	w := startControlPoller(c, t)
	for i := range comers {
		y, kept := connectBurst(t, c.Replicas[0].Traffic, "/shop/", 1, e2ekit.Timeout)
		if y.served != 1 {
			t.Fatalf("client %d: %s", i, &y)
		}
		defer kept[0].HangUp()
	}
	checkNotSpinning(c, t, "at the limit of connections")
	e2ekit.WaitFor(t, e2ekit.Timeout, "just enough connections to be closed", func() error {
		if s := c.Status(0); s.Traffic.ClientConnections > limit || s.Traffic.ClientConnections < limit*9/10 || len(s.Problems) > 0 {
			return fmt.Errorf("%d connections, and the problems %v", s.Traffic.ClientConnections, s.Problems)
		}
		return nil
	})
	t.Logf("figure: %s", w.finish())
}

// fileLimitWrapper writes a script that runs quorate with the given open-file limit, and returns
// its path.
func fileLimitWrapper(t *testing.T, files int) (script string) {
	t.Helper()
	script = filepath.Join(t.TempDir(), "limited")
	if err := os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nulimit -n %d || exit 1\nexec '%s' \"$@\"\n", files, e2ekit.Binary), 0o700); err != nil {
		t.Fatal(err)
	}
	return script
}

// A replica with a low open-file limit lowers its connection limit, so that descriptors remain for
// the admin API even if every client needs a worker connection. A client above the limit gets 503 or is
// disconnected, but is never queued, and the status reports that.
func TestLowFileLimitLowersConnectionLimit(t *testing.T) {
	const files, comers = 256, 400
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Program: fileLimitWrapper(t, files)})
	c.StartAll()
	release := make(chan struct{})
	startOrigin(c, "w1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-release:
		case <-r.Context().Done():
		}
		io.WriteString(w, "hello\n")
	}), "/shop")
	w := startControlPoller(c, t)
	var y burstResult
	var kept []*localcluster.User
	var group sync.WaitGroup
	group.Go(func() { y, kept = connectBurst(t, c.Replicas[0].Traffic, "/shop/", comers, e2ekit.Timeout) })
	limit := e2ekit.ConnectionsFor(files)
	e2ekit.WaitFor(t, e2ekit.Timeout, "a busy replica", func() error {
		if n := c.Status(0).Traffic.InFlight; int(n) < limit {
			return fmt.Errorf("%d in flight", n)
		}
		return nil
	})
	e2ekit.AwaitCLI(t, c, "status", 3, "traffic.limits.connections")
	most := c.OpenFDs(0)
	checkNotSpinning(c, t, fmt.Sprintf("with %d descriptors of %d, a worker's for each user", most, files))
	close(release)
	group.Wait()
	t.Logf("figure: %d connections with %d open files (%d connections): %s", comers, files, limit, &y)
	if y.served < limit || y.served > limit+limit/10+2 || y.refused == 0 || y.waiting > 0 || len(y.other) > 0 {
		t.Errorf("want about %d served, and the others refused: %s", limit, &y)
	}
	for _, me := range kept {
		me.HangUp()
	}
	waitServing(c, t)
	t.Logf("figure: %s", w.finish())
	if lines := c.LogLines(0, "cannot accept connections"); len(lines) > 0 {
		t.Errorf("it came to the limit of open files: %v", lines[0])
	}
}

// Many clients send a TLS ClientHello at the same time and then stall.
func TestStalledTLSHandshakesAreClosed(t *testing.T) { testStalledHandshakes(t, 1000, 2*time.Second) }

// clientHello returns the first TLS record that a client sends.
func clientHello(t *testing.T) []byte {
	t.Helper()
	a, b := net.Pipe()
	defer b.Close()
	go tls.Client(a, &tls.Config{ServerName: "lb.example", NextProtos: []string{"h2", "http/1.1"}}).Handshake()
	b.SetDeadline(time.Now().Add(e2ekit.Timeout))
	head := make([]byte, 5)
	if _, err := io.ReadFull(b, head); err != nil {
		t.Fatal(err)
	}
	rest := make([]byte, int(head[3])<<8|int(head[4]))
	if _, err := io.ReadFull(b, rest); err != nil {
		t.Fatal(err)
	}
	return append(head, rest...)
}

func testStalledHandshakes(t *testing.T, n int, header time.Duration) {
	cert, key := e2ekit.WriteCertificate(t, "lb.example")
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{
		"traffic.listeners[0].tls.cert_file=" + cert, "traffic.listeners[0].tls.key_file=" + key,
		"traffic.timeouts.header=" + header.String(),
	}})
	if files := e2ekit.OpenFileLimit(t); files < n+1000 {
		t.Logf("figure: the limit of open files, %d, allows fewer than %d hellos", files, n)
		n = files / 2
	}
	c.StartAll()
	startOrigin(c, "w1", helloHandler, "/shop")
	first := clientHello(t)
	w := startControlPoller(c, t)
	before := c.CPUTime(0)
	began := time.Now()
	var mu sync.Mutex
	var conns []net.Conn
	var group sync.WaitGroup
	queue := make(chan bool)
	for range 16 {
		group.Go(func() {
			for range queue {
				conn, err := net.DialTimeout("tcp", c.Replicas[0].Traffic, e2ekit.Timeout)
				if err != nil {
					t.Error(err)
					continue
				}
				conn.Write(first)
				mu.Lock()
				conns = append(conns, conn)
				mu.Unlock()
			}
		})
	}
	for range n {
		queue <- true
	}
	close(queue)
	group.Wait()
	came := time.Since(began)

	// Each client gets a ServerHello or is disconnected.
	var shaken, closed, silent atomic.Int64
	for i := range 64 {
		group.Go(func() {
			head := make([]byte, 1)
			for k := i; k < len(conns); k += 64 {
				conns[k].SetDeadline(time.Now().Add(e2ekit.Timeout))
				switch _, err := io.ReadFull(conns[k], head); {
				case err == nil && head[0] == 22:
					shaken.Add(1)
				case localcluster.IsTimeout(err):
					silent.Add(1)
				default:
					closed.Add(1)
				}
			}
		})
	}
	group.Wait()
	t.Logf("figure: %d TLS hellos came within %s: %d answered, %d closed, %d got nothing, after %s; %s of processors each",
		n, came.Round(time.Millisecond), shaken.Load(), closed.Load(), silent.Load(), time.Since(began).Round(time.Millisecond),
		((c.CPUTime(0) - before) / time.Duration(n)).Round(time.Microsecond))
	if silent.Load() > 0 || shaken.Load() == 0 {
		t.Errorf("%d hellos got nothing", silent.Load())
	}
	// The clients send nothing more, so they are disconnected when the header timeout expires.
	e2ekit.WaitFor(t, e2ekit.Timeout, "clients that go no further to be closed", func() error {
		if n := c.Status(0).Traffic.ClientConnections; n > 0 {
			return fmt.Errorf("%d connections", n)
		}
		return nil
	})
	checkNotSpinning(c, t, "after the hellos")
	t.Logf("figure: %s", w.finish())
	for _, conn := range conns {
		conn.Close()
	}
	conn, err := tls.Dial("tcp", c.Replicas[0].Traffic, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
	io.WriteString(conn, "GET /shop/ HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	if b, err := io.ReadAll(conn); err != nil || !bytes.HasSuffix(b, []byte("hello\n")) {
		t.Errorf("afterwards: %q %v", b, err)
	}
}
