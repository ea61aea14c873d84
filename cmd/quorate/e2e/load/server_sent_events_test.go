//go:build check || soak

package load

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// testEventLatency measures event delays in turns, each with streams through the replica and
// streams directly from the worker. Other load on the host slows both, so it compares the best
// result of each kind. It stops after the given number of turns, or once both the direct latency
// and the latency added by the replica are within the limit.
func testEventLatency(t *testing.T, streams, turns int, limit, lasts time.Duration) {
	c, _, _ := e2ekit.StartStandalone(t)
	o := c.StartRawWorker("w1", "/app")
	var added time.Duration
	least := [2]time.Duration{e2ekit.Timeout, e2ekit.Timeout}
	for range turns {
		direct := measureEventDelays(o, t, o.Address, streams, lasts)
		via := measureEventDelays(o, t, c.Replicas[0].Traffic, streams, lasts)
		t.Logf("%d events: p50 %s, p99 %s; from the worker itself %s, %s", len(via),
			quantile(via, 0.5).Round(time.Microsecond), p99(via).Round(time.Microsecond),
			quantile(direct, 0.5).Round(time.Microsecond), p99(direct).Round(time.Microsecond))
		least[0], least[1] = min(least[0], p99(direct)), min(least[1], p99(via))
		if added = least[1] - least[0]; added <= limit && least[0] <= limit {
			break
		}
	}
	t.Logf("figure: %d streams of events: flush to client p99 %s, from the worker itself %s: %s added", streams,
		least[1].Round(time.Microsecond), least[0].Round(time.Microsecond), added.Round(time.Microsecond))
	if added > limit {
		t.Errorf("p99 of %s added, want at most %s", added, limit)
	}
}

// measureEventDelays opens streams and, once all have started, measures the delay of each event.
func measureEventDelays(o *e2ekit.RawWorker, t testing.TB, addr string, streams int, lasts time.Duration) []time.Duration {
	t.Helper()
	all := e2ekit.DialMany(t, streams, addr, nil)
	var began, group sync.WaitGroup
	var mu sync.Mutex
	var delays []time.Duration
	var from time.Time // when all streams had started
	ready := make(chan struct{})
	for _, p := range all {
		began.Add(1)
		group.Go(func() {
			begin := sync.OnceFunc(began.Done)
			defer begin()
			next, err := openEventStream(p)
			if err == nil {
				_, err = next()
			}
			if err != nil {
				t.Error(err)
				return
			}
			begin()
			var mine []time.Duration
			<-ready
			for time.Since(from) < lasts {
				sent, err := next()
				if err != nil {
					t.Error(err)
					return
				}
				// Ignore events sent before all streams had started, because nothing was reading
				// them.
				if sent >= from.Sub(o.Started).Nanoseconds() {
					mine = append(mine, time.Duration(o.Clock()-sent))
				}
			}
			mu.Lock()
			delays = append(delays, mine...)
			mu.Unlock()
		})
	}
	began.Wait()
	from = time.Now()
	close(ready)
	group.Wait()
	all.Close()
	if len(delays) < streams {
		t.Fatalf("%d events of %d streams", len(delays), streams)
	}
	return delays
}

// openEventStream requests an event stream. The returned function reads the next event and returns
// its send time according to the worker's clock.
func openEventStream(p *e2ekit.RawClient) (next func() (int64, error), err error) {
	if _, err := p.Conn.Write(e2ekit.Request("GET", "/app/events/250ms", nil)); err != nil {
		return nil, err
	}
	resp, err := http.ReadResponse(p.Reader, nil)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s", resp.Status)
	}
	in := bufio.NewReaderSize(resp.Body, 256)
	return func() (int64, error) {
		for {
			line, err := in.ReadSlice('\n')
			if err != nil {
				return 0, err
			}
			if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok {
				return strconv.ParseInt(string(bytes.TrimSpace(data)), 10, 64)
			}
		}
	}, nil
}
