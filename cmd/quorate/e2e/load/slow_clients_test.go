//go:build check || soak

package load

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// testSlowClients compares the latency at a replica that has three kinds of slow clients with that
// at a replica without any. The slow clients are active only while the first replica is measured,
// so that their cost is attributed to it.
func testSlowClients(t *testing.T, p workerProtocol, each int, r latencyComparison, window time.Duration) {
	// No timeout may disconnect the slow clients, and each slow reader needs its own worker
	// connection.
	set := p.settings("traffic.timeouts.header=10m", "traffic.timeouts.body=10m", "traffic.body_min_rate=0B/s", "traffic.timeouts.write=10m", "upstream.health.probe=none", "upstream.pool.max_connections=0")
	var pair [2]*e2ekit.Cluster
	for i := range pair {
		pair[i] = e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: set})
		pair[i].StartAll()
		startOrigin(pair[i], "w1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "fast\n") }), "/shop")
	}
	c := pair[0]
	uploads := startOrigin(c, "w2", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, err := io.ReadAll(r.Body)
		if err == nil {
			fmt.Fprintf(w, "%s\n", b)
		}
	}), "/upload")
	var sending atomic.Int64
	big := bytes.Repeat([]byte("0123456789abcdef"), largeResponseSize/16)
	startOrigin(c, "w3", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sending.Add(1)
		defer sending.Add(-1)
		w.Header().Set("Content-Length", strconv.Itoa(len(big)))
		w.Write(big)
	}), "/big").smallBuffers.Store(true)

	s := &slowClients{t: t, addr: c.Replicas[0].Traffic}
	defer s.close()
	began := time.Now()
	s.connect(each, slowHeader, slowBody, slowReader)
	t.Logf("figure: %d slow clients of each of 3 kinds came within %s", each, time.Since(began).Round(time.Millisecond))
	e2ekit.WaitFor(t, e2ekit.Timeout, "all to be there", func() error {
		if n := c.Status(0).Traffic.ClientConnections; int(n) < 3*each {
			return fmt.Errorf("%d connections", n)
		}
		if n := sending.Load(); int(n) < each {
			return fmt.Errorf("%d answers under way", n)
		}
		return nil
	})

	const rate = 250
	users := map[*e2ekit.Cluster]loadgen.Config{}
	measure := func(c *e2ekit.Cluster) time.Duration {
		return p99(loadgen.Run(t, users[c], window).Durations())
	}
	for _, c := range pair {
		users[c] = steadyLoad(t, c.Replicas[0].Traffic, rate)
		measure(c) // warm up the connections
	}
	r.compare(t, fmt.Sprintf("%d slow headers, %d slow bodies, %d slow readers beside %d requests/s", each, each, each, rate),
		func() time.Duration {
			stop := s.startStepping()
			defer stop()
			return measure(pair[0])
		},
		func() time.Duration { return measure(pair[1]) })

	if n := sending.Load(); int(n) < each {
		t.Errorf("%d of %d slow readers have got all they asked for: they were not slow", each-int(n), each)
	}
	const asked = 1 // the replica connects once to check whether the worker is itself a replica
	if n := uploads.accepted.Load() - asked; n > 0 {
		t.Errorf("%d slow bodies: the worker sees %d connections for them, want 0", each, n)
	}
	// Every slow sender must eventually get its response.
	s.finish()
	if n := uploads.accepted.Load() - asked; n <= 0 {
		t.Error("no body came to the worker in the end")
	}
	m, without := c.Memory(0)["RssAnon"], pair[1].Memory(0)["RssAnon"]
	t.Logf("figure: %d slow clients: RssAnon %.0f MiB, without %.0f MiB", 3*each, float64(m)/1024, float64(without)/1024)
}

// largeResponseSize exceeds what the kernel buffers for a slow reader that uses a realistic packet
// size.
const largeResponseSize = 4 << 20

const (
	slowHeader = iota
	slowBody
	slowReader
)

// slowClient is a client that sends or reads a tiny amount at a time.
type slowClient struct {
	kind int
	id   int
	conn *net.TCPConn
	left string // the part of the body not yet sent
}

// slowClients is a group of slow clients of one replica.
type slowClients struct {
	t    *testing.T
	addr string
	all  []*slowClient
}

const slowBodyLength = 4000

// connect connects n clients of each kind and sends the start of their requests.
func (s *slowClients) connect(n int, kinds ...int) {
	s.t.Helper()
	d := net.Dialer{Timeout: e2ekit.Timeout, Control: limitSocket}
	queue := make(chan *slowClient)
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for x := range queue {
				c, err := d.Dial("tcp", s.addr)
				if err != nil {
					s.t.Error(err)
					continue
				}
				x.conn = c.(*net.TCPConn)
				if err := x.startRequest(); err != nil {
					s.t.Error(err)
				}
			}
		})
	}
	for i := range n {
		for _, kind := range kinds {
			x := &slowClient{kind: kind, id: i}
			s.all = append(s.all, x)
			queue <- x
		}
	}
	close(queue)
	group.Wait()
}

// limitSocket makes a loopback connection resemble a real network, with 1,400-byte segments and a
// small receive buffer.
func limitSocket(_, _ string, raw syscall.RawConn) (err error) {
	const maxSegment = 2 // TCP_MAXSEG, which package syscall does not define for Windows
	e := raw.Control(func(fd uintptr) {
		if err = syscall.SetsockoptInt(testenv.Socket(fd), syscall.IPPROTO_TCP, maxSegment, 1400); err == nil {
			err = syscall.SetsockoptInt(testenv.Socket(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10)
		}
	})
	return cmp.Or(err, e)
}

func (x *slowClient) startRequest() error {
	var text string
	switch x.kind {
	case slowHeader:
		text = "GET /upload/ HTTP/1.1\r\nHost: localhost\r\nX-Slow: "
	case slowBody:
		text = fmt.Sprintf("POST /upload/ HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\nsnail %d ", slowBodyLength, x.id)
		x.left = strings.Repeat("b", slowBodyLength-len(fmt.Sprintf("snail %d ", x.id)))
	case slowReader:
		text = "GET /big/ HTTP/1.1\r\nHost: localhost\r\n\r\n"
	}
	_, err := io.WriteString(x.conn, text)
	return err
}

// step sends one byte or reads a small piece.
func (x *slowClient) step() error {
	switch x.kind {
	case slowHeader:
		_, err := io.WriteString(x.conn, "h")
		return err
	case slowBody:
		_, err := io.WriteString(x.conn, x.left[:1])
		x.left = x.left[1:]
		return err
	}
	_, err := x.conn.Read(make([]byte, 512))
	return err
}

// startStepping calls slowClient.step once for each client, spreading the calls evenly over one
// second. Calling stop skips the remaining steps.
func (s *slowClients) startStepping() (stop func()) {
	done := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		begin := time.Now()
		for i, x := range s.all {
			at := begin.Add(time.Duration(i) * time.Second / time.Duration(len(s.all)))
			if wait := time.Until(at); wait > 0 {
				select {
				case <-done:
					return
				case <-time.After(wait):
				}
			}
			select {
			case <-done:
				return
			default:
			}
			if err := x.step(); err != nil {
				s.t.Errorf("slow client of kind %d: %v", x.kind, err)
				return
			}
		}
	})
	return func() {
		close(done)
		group.Wait()
	}
}

// finish completes the requests of the slow senders and reads their responses.
func (s *slowClients) finish() {
	s.t.Helper()
	queue := make(chan *slowClient)
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for x := range queue {
				if err := x.finishRequest(); err != nil {
					s.t.Errorf("slow client %d of kind %d: %v", x.id, x.kind, err)
				}
			}
		})
	}
	for _, x := range s.all {
		if x.kind != slowReader {
			queue <- x
		}
	}
	close(queue)
	group.Wait()
}

func (x *slowClient) finishRequest() error {
	x.conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
	text := x.left
	if x.kind == slowHeader {
		text = "\r\n\r\n"
	}
	if _, err := io.WriteString(x.conn, text); err != nil {
		return err
	}
	v := &localcluster.User{}
	v.Adopt(x.conn)
	resp, err := http.ReadResponse(v.Reader, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != 200 {
		return fmt.Errorf("%s %.100q %v", resp.Status, body, err)
	}
	if begins := fmt.Sprintf("snail %d b", x.id); x.kind == slowBody && (!strings.HasPrefix(string(body), begins) || len(body) != slowBodyLength+1) {
		return fmt.Errorf("the worker got %d bytes: %.40q", len(body), body)
	}
	return nil
}

func (s *slowClients) close() {
	for _, x := range s.all {
		if x.conn != nil {
			x.conn.SetLinger(0)
			x.conn.Close()
		}
	}
}
