//go:build e2e || soak

package footprint

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// BenchmarkRegistrations concurrently registers 1,000 workers with 50 contexts each through three
// replicas. Each of the 51,000 messages is acknowledged once it is on the disks of two replicas.
// One iteration does all of this, so use -benchtime 1x.
func BenchmarkRegistrations(b *testing.B) {
	const workers, contexts = 1000, 50
	for range b.N {
		b.StopTimer()
		c := e2ekit.NewCluster(b, localcluster.Config{Set: []string{
			"mcmp.rate.per_source=0",    // all messages come from one address
			"cluster.raft_multiplier=5", // longer Raft timeouts, so that a busy host causes no election
		}})
		c.StartAll()
		ports := startProbeResponders(b, workers)
		syncs := syncsPerSecond(b, filepath.Join(c.Dir, "sync"))
		before := totalCPUTime(c)
		b.Logf("pids of the replicas, for perf: %d %d %d", c.Replicas[0].PID(), c.Replicas[1].PID(), c.Replicas[2].PID())

		var again atomic.Int64
		var group sync.WaitGroup
		b.StartTimer()
		began := time.Now()
		for i := range workers {
			group.Go(func() {
				w := registrant{name: fmt.Sprintf("w%d", i), address: c.Replicas[i%len(c.Replicas)].MCMP, retries: &again}
				defer w.close()
				err := w.send("CONFIG", e2ekit.ConfigBody(w.name, ports[i]))
				for n := 0; n < contexts && err == nil; n++ {
					err = w.send("ENABLE-APP", e2ekit.AppBody(w.name, fmt.Sprintf("/app%d", n)))
				}
				if err != nil {
					b.Error(err)
				}
			})
		}
		group.Wait()
		took := time.Since(began)
		b.StopTimer()

		rate := workers * (contexts + 1) / took.Seconds()
		b.ReportMetric(rate, "registrations/s")
		b.ReportMetric(syncs, "fdatasync/s")
		b.ReportMetric(float64((totalCPUTime(c)-before).Microseconds())/(workers*(contexts+1)), "replicas'-cpu-µs/registration")
		b.ReportMetric(float64(again.Load()), "repeated")
		c.CheckSameState()
		for i, r := range c.Replicas {
			if s := c.Status(i).Workers; s.Total != workers || s.Contexts != workers*contexts {
				b.Errorf("%s has %d workers with %d contexts", r.Name, s.Total, s.Contexts)
			}
		}
		for i := range c.Replicas {
			c.StopReplica(i)
		}
		b.StartTimer()
	}
}

// startProbeResponders opens n ports that respond to health checks as cheaply as possible. Real
// workers run on other hosts and take no CPU time from the replicas.
func startProbeResponders(b *testing.B, n int) (ports []int) {
	b.Helper()
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { l.Close() })
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
		go func() {
			for asked := make([]byte, 1024); ; {
				c, err := l.Accept()
				if err != nil {
					return
				}
				_, _ = c.Read(asked)
				_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
				c.Close()
			}
		}()
	}
	return ports
}

// totalCPUTime returns the CPU time used by all replicas.
func totalCPUTime(c *e2ekit.Cluster) (sum time.Duration) {
	for i := range c.Replicas {
		sum += c.CPUTime(i)
	}
	return sum
}

// registrant is a minimal MCMP client. It uses little CPU time, so that the benchmark measures the
// replicas rather than the client.
type registrant struct {
	name, address string
	conn          net.Conn
	read          *bufio.Reader
	retries       *atomic.Int64
}

func (w *registrant) close() {
	if w.conn != nil {
		w.conn.Close()
	}
}

// send retries one message until it is acknowledged.
func (w *registrant) send(command, body string) error {
	for end := time.Now().Add(e2ekit.Timeout); ; w.retries.Add(1) {
		if w.conn == nil {
			conn, err := net.Dial("tcp", w.address)
			if err != nil {
				return err
			}
			w.conn, w.read = conn, bufio.NewReader(conn)
		}
		if _, err := fmt.Fprintf(w.conn, "%s / HTTP/1.1\r\nHost: lb\r\nContent-Length: %d\r\n\r\n%s", command, len(body), body); err != nil {
			return err
		}
		head, err := w.readReply()
		if err != nil || strings.HasPrefix(head, "HTTP/1.1 200 ") {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("%s %s: %s", command, body, head)
		}
		w.close()
		w.conn = nil
		time.Sleep(100 * time.Millisecond) // a real worker waits for its next status period
	}
}

// readReply reads a reply and returns its status line and headers.
func (w *registrant) readReply() (head string, err error) {
	body := 0
	for !strings.HasSuffix(head, "\r\n\r\n") {
		line, err := w.read.ReadSlice('\n')
		if err != nil {
			return head, err
		}
		head += string(line)
		if n, ok := strings.CutPrefix(string(line), "Content-Length: "); ok {
			if body, err = strconv.Atoi(strings.TrimSpace(n)); err != nil {
				return head, err
			}
		}
	}
	_, err = w.read.Discard(body)
	return head, err
}

// syncsPerSecond returns how many 4 KiB appends, each followed by fsync, the disk completes per
// second.
func syncsPerSecond(b *testing.B, path string) float64 {
	b.Helper()
	f, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	n, began := 0, time.Now()
	for ; time.Since(began) < 500*time.Millisecond; n++ {
		if _, err := f.Write(make([]byte, 4096)); err != nil {
			b.Fatal(err)
		}
		if err := f.Sync(); err != nil {
			b.Fatal(err)
		}
	}
	return float64(n) / time.Since(began).Seconds()
}
