//go:build e2e || check || soak

package footprint

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// A replica's memory does not grow with the size of the bodies, even if there are many slow
// transfers.
func TestLargeBodiesUseConstantMemory(t *testing.T) { testLargeBodies(t, 50, 10<<20, 2*time.Second) }

// testLargeBodies runs n concurrent uploads of the given size, followed by n downloads whose
// clients read 100 KB/s. The slow argument is how long these clients read.
func testLargeBodies(t *testing.T, n int, size int64, slow time.Duration) {
	limit := 10_000 // maximum RSS growth in KB
	if testenv.Race {
		limit *= 3 // the race detector has its own memory overhead
	}
	c, _, _ := e2ekit.StartStandalone(t)
	o := c.StartRawWorker("w1", "/app")
	addr := c.Replicas[0].Traffic
	warm := e2ekit.DialMany(t, n, addr, nil)
	warm.Do(t, 10*n, e2ekit.Request("GET", "/app/bytes/102400", nil), 102400)
	warm.Do(t, 10*n, e2ekit.Request("POST", "/app/bytes/1024", o.Body, fmt.Sprintf("Content-Length: %d", len(o.Body))), 1024)
	warm.Close()

	for _, framing := range []string{"a length", "chunks"} {
		o.BytesReceived.Store(0)
		grown := measureRSSGrowth(c, 0, func() {
			var group sync.WaitGroup
			for range n {
				p := e2ekit.Dial(t, addr, nil)
				group.Go(func() {
					defer p.Conn.Close()
					if err := upload(p, o.Body, size, framing == "chunks"); err != nil {
						t.Error(err)
					}
				})
			}
			group.Wait()
		})
		t.Logf("figure: %d uploads of %d MB at once, with %s: %s", n, size>>20, framing, grown)
		if got := o.BytesReceived.Load(); got != int64(n)*size {
			t.Errorf("the worker has got %d bytes of %d", got, int64(n)*size)
		}
		if grown.kb > limit {
			t.Errorf("RSS has grown by %d KB, want at most %d", grown.kb, limit)
		}
	}

	var mu sync.Mutex
	var read int64
	grown := measureRSSGrowth(c, 0, func() {
		var group sync.WaitGroup
		for range n {
			p := e2ekit.Dial(t, addr, nil)
			group.Go(func() {
				defer p.Conn.Close()
				k, err := readSlowly(p, e2ekit.Request("GET", "/app/bytes/1000000000", nil), 100_000, slow)
				mu.Lock()
				read += k
				mu.Unlock()
				if err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
	})
	t.Logf("figure: %d downloads at 100 KB/s: %s; %d KB/s each", n, grown, read/int64(n)/1000*int64(time.Second)/int64(slow))
	if grown.kb > limit {
		t.Errorf("RSS has grown by %d KB, want at most %d", grown.kb, limit)
	}
}

// upload sends a body of size bytes that consists of repetitions of text.
func upload(p *e2ekit.RawClient, text []byte, size int64, chunked bool) error {
	framing := fmt.Sprintf("Content-Length: %d", size)
	if chunked {
		framing = "Transfer-Encoding: chunked"
	}
	if _, err := p.Conn.Write(e2ekit.Request("POST", "/app/bytes/1024", nil, framing)); err != nil {
		return err
	}
	for left := size; left > 0; {
		piece := text[:min(left, int64(len(text)))]
		left -= int64(len(piece))
		if chunked {
			piece = fmt.Appendf(nil, "%x\r\n%s\r\n", len(piece), piece)
		}
		if _, err := p.Conn.Write(piece); err != nil {
			return fmt.Errorf("%d bytes before the end: %w", left, err)
		}
	}
	if chunked {
		if _, err := io.WriteString(p.Conn, "0\r\n\r\n"); err != nil {
			return err
		}
	}
	_, err := p.ReadResponse()
	return err
}

// readSlowly sends a request and reads the response at rate bytes per second for the given
// duration.
func readSlowly(p *e2ekit.RawClient, visit []byte, rate int, lasts time.Duration) (read int64, err error) {
	if _, err := p.Conn.Write(visit); err != nil {
		return 0, err
	}
	resp, err := http.ReadResponse(p.Reader, nil)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for time.Since(began) < lasts {
		<-tick.C
		due := int64(time.Since(began).Seconds() * float64(rate))
		n, err := io.CopyN(io.Discard, resp.Body, due-read)
		read += n
		if err != nil {
			return read, err
		}
	}
	return read, nil
}

// rssGrowth is the peak increase of a replica's RSS during a measurement.
type rssGrowth struct {
	from, kb int
	took     time.Duration
}

func (g rssGrowth) String() string {
	return fmt.Sprintf("RSS %.1f MB, at most %.1f MB more, in %.1fs", float64(g.from)/1000, float64(g.kb)/1000, g.took.Seconds())
}

func measureRSSGrowth(c *e2ekit.Cluster, i int, do func()) rssGrowth {
	c.T.Helper()
	began := time.Now()
	from := c.Memory(i)["VmRSS"]
	most := from
	stop := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for {
			most = max(most, c.Memory(i)["VmRSS"])
			select {
			case <-stop:
				return
			case <-tick.C:
			}
		}
	})
	do()
	close(stop)
	group.Wait()
	return rssGrowth{from: from, kb: (most - from) * 1024 / 1000, took: time.Since(began)}
}
