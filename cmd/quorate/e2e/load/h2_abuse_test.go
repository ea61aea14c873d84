//go:build check || soak

package load

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/loadgen"
)

// testHTTP2Abuse compares the latency of fixed-rate clients at a replica with misbehaving clients
// and at a replica without.
func testHTTP2Abuse(t *testing.T, p workerProtocol, readers int, r latencyComparison, window time.Duration) {
	set := p.settings("traffic.listeners[0].protocols=h2,http/1.1", "traffic.timeouts.write=10m", "traffic.timeouts.idle=10m", "upstream.health.probe=none", "upstream.pool.max_connections=0")
	big := bytes.Repeat([]byte("0123456789abcdef"), largeResponseSize/16)
	var sending atomic.Int64
	var pair [2]*e2ekit.Cluster
	const rate = 250
	var users [2]loadgen.Config
	for i := range pair {
		pair[i] = e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: set})
		pair[i].StartAll()
		startOrigin(pair[i], "w1", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "fast\n") }), "/shop")
		startOrigin(pair[i], "w2", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sending.Add(1)
			defer sending.Add(-1)
			w.Header().Set("Content-Length", strconv.Itoa(len(big)))
			w.Write(big)
		}), "/big").smallBuffers.Store(true)
		users[i] = steadyHTTP2Load(t, pair[i].Replicas[0].Traffic, rate)
	}
	measure := func(i int) time.Duration {
		return p99(loadgen.Run(t, users[i], window).Durations())
	}
	measure(0) // warm up the connections
	measure(1)

	before := pair[0].Memory(0)["RssAnon"]
	f := &flooder{t: t}
	elsewhere := startFloodSink(t)
	var cost [2]time.Duration // CPU time of each replica while it is measured
	flooded := func(i int, target string) time.Duration {
		stop := f.start(target)
		defer stop()
		defer pair[i].MeasureCPU(&cost[i])()
		return measure(i)
	}
	// Generating the floods also costs CPU time, so they run during both measurements. During the
	// baseline measurement they go to a dummy server instead of a replica.
	r.compare(t, fmt.Sprintf("%d kinds of floods beside %d requests/s", len(floodKinds), rate),
		func() time.Duration { return flooded(0, pair[0].Replicas[0].Traffic) },
		func() time.Duration { return flooded(1, elsewhere) })
	after := pair[0].Memory(0)["RssAnon"]
	t.Logf("figure: %d connections flooded, %d frames; the replica needed %s of a processor, the other %s; RssAnon %.1f MiB, before %.1f MiB",
		f.conns.Load(), f.frames.Load(), cost[0], cost[1], float64(after)/1024, float64(before)/1024)
	const slack = 32 << 10 // KiB
	if after > before+slack {
		t.Errorf("floods take memory: %d KiB, before %d", after, before)
	}

	s := &h2SlowReaders{t: t}
	defer s.close()
	s.connect(readers, pair[0].Replicas[0].Traffic)
	e2ekit.WaitFor(t, e2ekit.Timeout, "all answers to be under way", func() error {
		if n := sending.Load(); int(n) < readers {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	first := pair[0].Memory(0)["RssAnon"]
	r.compare(t, fmt.Sprintf("%d slow readers beside %d requests/s", readers, rate),
		func() time.Duration {
			stop := s.startStepping()
			defer stop()
			return measure(0)
		},
		func() time.Duration { return measure(1) })
	last := pair[0].Memory(0)["RssAnon"]
	t.Logf("figure: %d slow readers: RssAnon %.1f MiB, at the end %.1f MiB", readers, float64(first)/1024, float64(last)/1024)
	if last > first*5/4+slack {
		t.Errorf("slow readers take more and more memory: %d KiB, then %d", first, last)
	}
	if n := sending.Load(); int(n) < readers {
		t.Errorf("%d of %d slow readers have lost their answers", readers-int(n), readers)
	}
}

// floodKinds lists the kinds of floods. Each function sends the frames for step n on a connection.
var floodKinds = []func(c *h2test.Conn, n int) error{
	func(c *h2test.Conn, n int) error { // requests that the client resets
		id, err := c.Open(true, "GET", "/big/")
		if err == nil {
			err = c.WriteRSTStream(id, http2.ErrCodeCancel)
		}
		return err
	},
	func(c *h2test.Conn, n int) error { // requests that quorate must reset
		id, err := c.Open(true, "GET", "/big/")
		if err == nil {
			err = c.WriteWindowUpdate(id, 0)
		}
		return err
	},
	func(c *h2test.Conn, n int) error { // an endless header block
		if n == 0 {
			return c.WriteHeaders(http2.HeadersFrameParam{StreamID: 1})
		}
		return c.WriteContinuation(1, false, []byte{0, 1, 'a', 1, 'b'})
	},
	func(c *h2test.Conn, n int) error {
		return c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(n)})
	},
	func(c *h2test.Conn, n int) error { return c.WritePing(false, [8]byte{}) },
	func(c *h2test.Conn, n int) error { // empty DATA frames
		if n == 0 {
			_, err := c.Open(false, "POST", "/shop/")
			return err
		}
		return c.WriteData(1, false, nil)
	},
	func(c *h2test.Conn, n int) error { // one-byte window updates for a large response
		if n == 0 {
			if err := c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1}); err != nil {
				return err
			}
			_, err := c.Open(true, "GET", "/big/")
			return err
		}
		return c.WriteWindowUpdate(1, 1)
	},
}

// flooder sends each kind of flood until the connection is closed, then reconnects.
type flooder struct {
	t             *testing.T
	conns, frames atomic.Int64
}

// maxFloodFrames is the number of flood steps after which quorate must have closed the connection.
// It includes a margin for frames still in flight.
const maxFloodFrames = 3000

func (f *flooder) start(addr string) (stop func()) {
	done := make(chan struct{})
	var group sync.WaitGroup
	for _, kind := range floodKinds {
		group.Go(func() {
			for e2ekit.SleepUnlessStopped(done, rand.N(400*time.Millisecond)) {
				f.floodConnection(addr, kind)
			}
		})
	}
	return func() {
		close(done)
		group.Wait()
	}
}

func (f *flooder) floodConnection(addr string, kind func(*h2test.Conn, int) error) {
	c, err := dialH2(addr, nil)
	if err != nil {
		f.t.Error(err)
		return
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(e2ekit.Timeout))
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, c.Conn)
		ended <- err
		c.Close()
	}()
	out := bufio.NewWriterSize(c.Conn, 4<<10)
	c.Framer = http2.NewFramer(out, nil)
	c.AllowIllegalWrites = true
	n := 0
	for ; n < maxFloodFrames && err == nil; n++ {
		err = kind(c, n)
	}
	out.Flush()
	if err := <-ended; localcluster.IsTimeout(err) {
		f.t.Errorf("a flood of %d frames goes on", n)
	}
	f.conns.Add(1)
	f.frames.Add(int64(n))
}

// startFloodSink starts a server that only reads 1000 frames from each connection and closes it a
// second later, as quorate does with a flood.
func startFloodSink(t *testing.T) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	over := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			group.Go(func() {
				defer conn.Close()
				r := bufio.NewReader(conn)
				r.Discard(len(http2.ClientPreface))
				for range 1000 {
					head, err := r.Peek(9)
					if err != nil {
						return
					}
					r.Discard(9 + int(head[0])<<16 + int(head[1])<<8 + int(head[2]))
				}
				e2ekit.SleepUnlessStopped(over, time.Second)
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		close(over)
		group.Wait()
	})
	return l.Addr().String()
}

// h2SlowReaders are HTTP/2 clients that request a large response. Half of them read one byte per
// second, and the others read nothing.
type h2SlowReaders struct {
	t   *testing.T
	all []*h2test.Conn
}

func (s *h2SlowReaders) connect(n int, addr string) {
	s.t.Helper()
	for range n {
		c, err := dialH2(addr, nil, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1000})
		if err == nil {
			s.all = append(s.all, c)
			_, err = c.Open(true, "GET", "/big/")
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// startStepping makes every second client read one byte about once a second, until stop is called.
// The reads are spread evenly over time.
func (s *h2SlowReaders) startStepping() (stop func()) {
	done := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		for i := 0; e2ekit.SleepUnlessStopped(done, 2*time.Second/time.Duration(len(s.all))); i = (i + 2) % len(s.all) {
			if err := s.all[i].WriteWindowUpdate(1, 1); err != nil {
				s.t.Errorf("a slow reader: %v", err)
				return
			}
		}
	})
	return func() {
		close(done)
		group.Wait()
	}
}

func (s *h2SlowReaders) close() {
	for _, c := range s.all {
		c.Conn.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
}
