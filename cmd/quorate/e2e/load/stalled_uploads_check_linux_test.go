//go:build check

package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// A thousand distant clients upload over HTTP/2 to a worker that reads long enough for the windows to
// grow, and then stops. The replica stays within the memory that docs/performance.md states, serves other
// requests, and gets its budget back when the clients leave.
func TestCheckStalledUploadsStayWithinTheWindowBudget(t *testing.T) {
	testenv.SkipIfShort(t)
	const (
		uploads   = 1000
		budget    = 256 << 20 // the default of traffic.http2.window_budget
		maxUnread = budget + uploads*(64<<10+192<<10)
		maxMemory = 2 * maxUnread // the garbage collector can double it
		readFirst = 1 << 20       // without a budget, a window grows to several MiB within this much
		// A window grows only if the upload is fast, so few uploads share the CPUs at a time.
		maxGrowing = 25
		usedMetric = "quorate_http2_window_budget_used_bytes"
	)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{
		"traffic.listeners[0].protocols=h2,http/1.1", "upstream.response_timeout=10m",
	}})
	c.StartAll()
	addr := c.Replicas[0].Traffic
	stalled, release := make(chan error, uploads), make(chan struct{})
	defer close(release)
	sink := serveOrigin(t, "sink", listenWithSmallBuffers(t), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := io.CopyN(io.Discard, r.Body, readFirst)
		stalled <- err
		<-release
	}))
	c.RegisterWorker("sink", sink.port, "/sink")
	startOrigin(c, "shop", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		if n > 0 {
			fmt.Fprint(w, n)
			return
		}
		io.WriteString(w, "fast\n")
	}), "/shop")
	before := c.Memory(0)["RssAnon"] << 10

	clients := &distantUploaders{t: t, addr: addr}
	defer clients.close()
	for i := range uploads + maxGrowing {
		if i >= maxGrowing {
			select {
			case err := <-stalled:
				c.Must(err)
			case <-time.After(e2ekit.Timeout):
				t.Fatalf("only %d uploads have reached the worker", i-maxGrowing)
			}
		}
		if i < uploads {
			clients.start("/sink/", 1<<30)
		}
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the clients to fill their windows", func() error {
		if time.Since(time.Unix(0, clients.lastSent.Load())) < time.Second {
			return errors.New("they are still sending")
		}
		return nil
	})
	used := int(c.Metric(0, usedMetric))
	if used < budget*9/10 || used > budget {
		t.Errorf("the windows use %d MiB of the budget, want nearly all of its %d MiB", used>>20, budget>>20)
	}

	others := steadyHTTP2Load(t, addr, 200)
	samples := loadgen.Run(t, others, 2*time.Second)
	const size = 8 << 20
	began := time.Now()
	response := clients.start("/shop/", size).WaitResponse(1)
	took := time.Since(began)
	if response.Status != 200 || response.Body != fmt.Sprint(size) {
		t.Errorf("another upload: %d %q, want 200 and its size", response.Status, response.Body)
	}

	after := c.Memory(0)["RssAnon"] << 10
	t.Logf("figure: %d stalled uploads use %d MiB of the budget; RssAnon grew from %d to %d MiB, and may grow by %d MiB",
		uploads, used>>20, before>>20, after>>20, maxMemory>>20)
	t.Logf("figure: %d other requests: p99 %s; another upload: %.1f MB/s", len(samples), p99(samples.Durations()), size/took.Seconds()/1e6)
	if after-before > maxMemory {
		t.Errorf("the uploads take %d MiB, want at most %d MiB", (after-before)>>20, maxMemory>>20)
	}
	for i, client := range clients.all[:uploads] {
		if client.Done(1) {
			t.Fatalf("upload %d has ended, so its memory was not measured: %+v", i, client.WaitResponse(1))
		}
	}

	clients.close()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the budget to be returned", func() error {
		left := c.Metric(0, usedMetric)
		if left != 0 {
			return fmt.Errorf("%.0f bytes are in use", left)
		}
		return nil
	})
}

// listenWithSmallBuffers returns a listener with Ethernet's segment size and a fixed receive buffer. With
// the defaults of the loopback interface, the kernel would buffer several MB for each connection.
func listenWithSmallBuffers(t *testing.T) net.Listener {
	t.Helper()
	cfg := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var optionErr error
		err := raw.Control(func(fd uintptr) {
			optionErr = errors.Join(
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460),
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 32<<10))
		})
		return errors.Join(err, optionErr)
	}}
	l, err := cfg.Listen(context.Background(), "tcp", e2ekit.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// distantUploaders are HTTP/2 clients with one connection and one upload each, at a round-trip time of 50 ms.
type distantUploaders struct {
	t        *testing.T
	addr     string
	all      []*h2test.Client
	group    sync.WaitGroup
	lastSent atomic.Int64 // when any client last sent data, in Unix nanoseconds
}

// start uploads size bytes on stream 1 of a new connection, as fast as the stream's window allows.
func (u *distantUploaders) start(path string, size int) *h2test.Client {
	u.t.Helper()
	conn, err := net.Dial("tcp", u.addr)
	if err != nil {
		u.t.Fatal(err)
	}
	client := h2test.Start(u.t, delayReads(conn, 50*time.Millisecond, &u.group))
	u.all = append(u.all, client)
	client.Request(1, false, "POST", path, fmt.Sprint("content-length: ", size))
	u.group.Go(func() {
		frame := strings.Repeat("x", 16<<10)
		for sent := 0; sent < size; sent += len(frame) {
			err := client.SendWithinWindow(1, frame)
			if err != nil {
				return
			}
			u.lastSent.Store(time.Now().UnixNano())
		}
		client.SendData(1, true, "")
	})
	return client
}

func (u *distantUploaders) close() {
	for _, client := range u.all {
		client.Close()
	}
	u.group.Wait()
}

// A delayedConn delivers what it receives after a delay.
type delayedConn struct {
	net.Conn
	chunks chan delayedChunk
	unread []byte
}

type delayedChunk struct {
	data []byte
	due  time.Time
}

// delayReads wraps conn. It adds a goroutine to the group, which exits when conn is closed.
func delayReads(conn net.Conn, delay time.Duration, group *sync.WaitGroup) net.Conn {
	d := &delayedConn{Conn: conn, chunks: make(chan delayedChunk, 256)}
	group.Go(func() {
		defer close(d.chunks)
		for {
			data := make([]byte, 512)
			n, err := conn.Read(data)
			if err != nil {
				return
			}
			d.chunks <- delayedChunk{data[:n], time.Now().Add(delay)}
		}
	})
	return d
}

func (d *delayedConn) Read(to []byte) (int, error) {
	if len(d.unread) == 0 {
		chunk, open := <-d.chunks
		if !open {
			return 0, io.EOF
		}
		time.Sleep(time.Until(chunk.due))
		d.unread = chunk.data
	}
	n := copy(to, d.unread)
	d.unread = d.unread[n:]
	return n, nil
}
