//go:build e2e || check || soak

package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

type workerFault string

const (
	faultSlow         workerFault = "slow"
	faultUnresponsive workerFault = "silent"
)

// helloHandler is a trivial worker application.
var helloHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "hello\n") })

// testFaultyWorker sends the same traffic to two replicas concurrently. One has a faulty worker
// among its four, and the other has four healthy workers.
func testFaultyWorker(t *testing.T, p workerProtocol, kind workerFault, slow, window time.Duration, r latencyComparison) {
	var pair [2]*e2ekit.Cluster
	for i := range pair {
		// By default, new sessions would avoid the slow worker, so that it could delay nobody.
		settings := p.settings("upstream.response_timeout="+(2*slow).String(), "shared.applications[0].balancing=round_robin")
		pair[i] = e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: settings})
		pair[i].StartAll()
		for _, name := range []string{"w1", "w2", "w3"} {
			startOrigin(pair[i], name, helloHandler, "/shop")
		}
	}
	switch kind {
	case faultSlow:
		startOrigin(pair[0], "w4", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-time.After(slow):
				io.WriteString(w, "at last\n")
			case <-r.Context().Done():
			}
		}), "/shop")
	case faultUnresponsive:
		startOrigin(pair[0], "w4", helloHandler, "/shop").unresponsive.Store(true)
	}
	startOrigin(pair[1], "w4", helloHandler, "/shop")

	const rate = 150
	var sick loadgen.Records // requests to the replica with the faulty worker, from all windows
	measure := func(i int) func() time.Duration {
		users := steadyLoad(t, pair[i].Replicas[0].Traffic, rate)
		users.MayFail = i == 0
		return func() time.Duration {
			got := loadgen.Run(t, users, window)
			if i == 0 {
				sick = append(sick, got...)
			}
			well := func(s loadgen.Record) bool { return s.IsServed() && s.Worker != "" && (i == 1 || s.Worker != "w4") }
			return p99(got.Where(well).Durations())
		}
	}
	r.concurrent = true
	r.compare(t, fmt.Sprintf("one %s worker of four (%s), requests sent to the others, %d/s", kind, slow, rate), measure(0), measure(1))

	there, failed := 0, 0
	for _, s := range sick {
		switch {
		case s.Err == nil && s.Worker != "w4":
			continue
		case s.Err != nil && kind == faultSlow:
			t.Errorf("a slow worker is no failure: %v", s.Err)
		case s.Err != nil:
			failed++
		}
		there++
		if s.Took < slow {
			t.Errorf("answered by %q after %s: %v", s.Worker, s.Took, s.Err)
		}
	}
	// Only a slow worker must keep getting a share of the requests. An unresponsive worker gets no
	// more once a health check has detected it.
	if there == 0 || (kind == faultSlow && there < len(sick)/8) {
		t.Errorf("the sick worker got %d of %d requests: nothing was measured", there, len(sick))
	}
	t.Logf("figure: %d of %d requests were sent to the %s worker, %d ended without its answer", there, len(sick), kind, failed)
}

// testBlackHole registers an unreachable worker alongside three healthy ones, under load.
func testBlackHole(t *testing.T, p workerProtocol, connect, lasts time.Duration) {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: p.settings("upstream.connect_timeout=" + connect.String())})
	c.StartAll()
	for _, name := range []string{"w1", "w2", "w3"} {
		startOrigin(c, name, helloHandler, "/shop")
	}
	const rate = 100
	addr := c.Replicas[0].Traffic
	users := steadyLoad(t, addr, rate)
	before := loadgen.Run(t, users, time.Second)
	w4 := startOrigin(c, "w4", helloHandler, "/shop")
	e2ekit.WaitFor(t, e2ekit.Timeout, "w4 to receive requests", func() error { // with h2, only after its first check
		if name := e2ekit.Fetch(t, addr, "/shop/").Header.Get("X-Worker"); name != "w4" {
			return fmt.Errorf("%s responded", name)
		}
		return nil
	})
	w4.becomeBlackHole(t)
	got := loadgen.Run(t, users, lasts)

	// Requests that were routed to the black hole show two attempts in the access log.
	lines := readAccessLog(c, 0, len(before)+len(got))
	sent := 0
	var first, last time.Time
	var slowest time.Duration
	for _, l := range lines {
		if l.Attempts < 2 {
			continue
		}
		if sent++; sent == 1 || l.Time.Before(first) {
			first = l.Time
		}
		if l.Time.After(last) {
			last = l.Time
		}
		slowest = max(slowest, time.Duration(l.Duration*float64(time.Second)))
	}
	well := func(s loadgen.Record) bool { return s.Took < connect*9/10 }
	a, b := p99(got.Where(well).Durations()), p99(before.Durations())
	t.Logf("figure: a black hole beside three workers, dials end after %s: %d of %d requests were sent to it, the slowest answered after %s, the last of them came %s after the first; p99 of the others %s, before %s",
		connect, sent, len(got), slowest.Round(time.Millisecond), last.Sub(first).Round(time.Millisecond), a.Round(10*time.Microsecond), b.Round(10*time.Microsecond))
	if sent == 0 {
		t.Error("the black hole got no request: nothing was measured")
	}
	if slowest > connect+500*time.Millisecond {
		t.Errorf("the slowest answer took %s, want at most %s", slowest, connect+500*time.Millisecond)
	}
	if d := last.Sub(first); d > connect+500*time.Millisecond {
		t.Errorf("requests were sent there for %s, want at most %s", d, connect+500*time.Millisecond)
	}
}

// accessLogEntry holds the access log fields that the tests need.
type accessLogEntry struct {
	Time     time.Time
	Duration float64 // seconds
	Attempts int
	Worker   string
	Status   int
}

// readAccessLog waits until replica i's access log has at least n entries, and returns them.
func readAccessLog(c *e2ekit.Cluster, i, n int) (lines []accessLogEntry) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "lines of the access log", func() error {
		b, err := os.ReadFile(filepath.Join(c.Dir, c.Replicas[i].Name+"-access.log"))
		if err != nil {
			return err
		}
		lines = lines[:0]
		for line := range bytes.Lines(b) {
			var l accessLogEntry
			if err := json.Unmarshal(line, &l); err != nil {
				return fmt.Errorf("%s: %w", line, err)
			}
			lines = append(lines, l)
		}
		if len(lines) < n {
			return fmt.Errorf("%d lines, want %d", len(lines), n)
		}
		return nil
	})
	return lines
}
