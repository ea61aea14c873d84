//go:build e2e || soak

package load

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/loadgen"
)

// Multiplexes all kinds of requests over HTTP/2 while a worker and two of three replicas are killed
// repeatedly. No client gets a wrong response, and clients of the surviving replica are barely
// delayed.
func TestHTTP2MixedLoadGetsCorrectResponses(t *testing.T) {
	eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
		testHTTP2MixedLoad(t, p, latencyComparison{minRounds: 2, maxRounds: 8, limit: 3, slack: 50 * time.Millisecond}, 700*time.Millisecond)
	})
}

// testHTTP2MixedLoad compares the latency of fixed-rate clients in windows with and without kills.
// The mixed load runs throughout.
func testHTTP2MixedLoad(t *testing.T, p workerProtocol, r latencyComparison, window time.Duration) {
	m := &mixedLoad{t: t, posts: newArrivalCounter(), done: map[string]int{}}
	m.c = e2ekit.NewCluster(t, localcluster.Config{Set: p.settings(
		"traffic.listeners[0].protocols=h2,http/1.1",
		"traffic.timeouts.idle=10m",      // the fixed-rate clients' connections can be idle for long
		"upstream.health.interval=200ms", // detect a returning worker quickly
	)})
	m.c.StartAll()
	startOrigin(m.c, "steady", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "fast\n") }), "/shop")
	startOrigin(m.c, "w1", m.workerHandler(0), "/mix")
	startOrigin(m.c, "w2", m.workerHandler(50*time.Millisecond), "/mix")
	m.dying = startOrigin(m.c, "w3", m.workerHandler(0), "/mix")
	steady := steadyHTTP2Load(t, m.c.Replicas[0].Traffic, 100)
	measure := func() time.Duration {
		return p99(loadgen.Run(t, steady, window).Durations())
	}
	measure() // warm up the connections

	over := make(chan struct{})
	var group sync.WaitGroup
	const together = 4 // clients per connection
	for home, n := range []int{3 * together, together, together} {
		for k := range n / together {
			group.Go(func() { m.runH2Connection(home, 10*home+k, together, over) })
		}
	}
	falls := 0
	var cost [2]time.Duration // CPU time of the surviving replica, with and without kills
	var memory []int
	r.compare(t, "kills of a worker and of two replicas, with mixed load",
		func() time.Duration {
			stop := make(chan struct{})
			var kills sync.WaitGroup
			kills.Go(func() { m.killWorkerRepeatedly(stop, window/3) })
			kills.Go(func() { falls += m.killReplicasRepeatedly(stop) })
			defer kills.Wait()
			defer close(stop)
			defer m.c.MeasureCPU(&cost[0])()
			return measure()
		},
		func() time.Duration {
			memory = append(memory, m.c.Memory(0)["RssAnon"])
			defer m.c.MeasureCPU(&cost[1])()
			return measure()
		})
	close(over)
	group.Wait()

	sum, kinds := m.correctResponses()
	half := len(memory) / 2
	first, last := median(memory[:half]), median(memory[half:])
	t.Logf("figure: mixed load over HTTP/2: %d requests answered and compared (%s), %d cancelled, %d kills of a worker, %d of replicas: %d wrong answers, %d without an answer; the replica that lives needed %s of a processor with kills, %s without; RssAnon %.1f -> %.1f MiB (medians of the halves)",
		sum, strings.Join(kinds, ", "), m.left, m.kills, falls, len(m.wrong), len(m.failed), cost[0], cost[1], float64(first)/1024, float64(last)/1024)
	for _, w := range m.wrong[:min(10, len(m.wrong))] {
		t.Errorf("wrong: %s", w)
	}
	// A killed worker loses its in-flight requests, at most one per client.
	if len(m.failed) > m.kills*3*together {
		t.Errorf("%d requests failed, with %d kills: %v", len(m.failed), m.kills, m.failed[:min(10, len(m.failed))])
	}
	if len(m.done) < len(h2Kinds)-1 || m.left == 0 || m.kills == 0 || falls == 0 {
		t.Errorf("kinds answered: %v, %d cancelled, kills %d and %d: not all was tried", kinds, m.left, m.kills, falls)
	}
	const slack = 16 << 10 // KiB
	if last > first*5/4+slack {
		t.Errorf("memory grows: %d -> %d KiB", first, last)
	}
}

func median(list []int) int {
	list = slices.Sorted(slices.Values(list))
	return list[len(list)/2]
}

// killReplicasRepeatedly alternately kills and restarts the second and third replica, and returns
// the number of kills. It pauses between kills, because starting a process takes CPU time away from
// the clients.
func (m *mixedLoad) killReplicasRepeatedly(stop <-chan struct{}) (n int) {
	for n == 0 || e2ekit.SleepUnlessStopped(stop, 3*time.Second) {
		r := m.c.Replicas[1+n%2]
		n++
		err := r.Kill()
		e2ekit.SleepUnlessStopped(stop, 300*time.Millisecond)
		if err == nil {
			err = r.Start()
		}
		if err == nil {
			ctx, cancel := e2ekit.TimeoutContext()
			err = m.c.WaitHealthy(ctx, r)
			cancel()
		}
		if err != nil {
			m.t.Errorf("replica %s: %v", r.Name, err)
			return n
		}
	}
	return n
}

// h2Kinds lists the kinds of HTTP/2 requests. Each function returns nil if the response is correct.
var h2Kinds = []struct {
	name string
	make func(*mixedClient) error
}{
	{"get", func(u *mixedClient) error { return u.sendHTTP2(http.MethodGet, 0, rand.IntN(2000)) }},
	{"get long", func(u *mixedClient) error { return u.sendHTTP2(http.MethodGet, 0, 30_000+rand.IntN(400_000)) }},
	{"post", func(u *mixedClient) error { return u.sendHTTP2(http.MethodPost, rand.IntN(12_000), rand.IntN(2000)) }},
	{"post long", func(u *mixedClient) error {
		return u.sendHTTP2(http.MethodPost, 20_000+rand.IntN(300_000), rand.IntN(50_000))
	}},
	{"cancel", (*mixedClient).cancelStream},
	{"websocket", (*mixedClient).sendH2WebSocket},
}

// runH2Connection runs n clients that share one connection to the replica whose index is home.
func (m *mixedLoad) runH2Connection(home, k, n int, stop <-chan struct{}) {
	transport := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() {
			u := &mixedClient{m: m, h2: &http.Client{Transport: transport, Timeout: e2ekit.Timeout}, site: "http://" + m.c.Replicas[home].Traffic}
			for x := 0; e2ekit.SleepUnlessStopped(stop, rand.N(100*time.Millisecond)); x++ {
				kind := h2Kinds[rand.IntN(len(h2Kinds))]
				u.id = fmt.Sprintf("%s-%d-%d-%d", strings.ReplaceAll(kind.name, " ", ""), k, i, x)
				phase := m.phase.Load()
				err := kind.make(u)
				if _, wrong := err.(wrongResponse); err != nil && err != errDisconnected && !wrong && home > 0 {
					continue // the replica has just been killed
				}
				m.recordResult(kind.name, phase, err)
			}
		})
	}
	group.Wait()
}

// cancelStream sends a request and cancels it before the response is complete.
func (u *mixedClient) cancelStream() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.site+"/mix/"+u.id, nil)
	if err != nil {
		return err
	}
	r.Header.Set("X-Id", u.id)
	r.Header.Set("X-Digest", digest(nil))
	r.Header.Set("X-Size", "300000")
	if rand.IntN(2) == 0 {
		time.AfterFunc(rand.N(5*time.Millisecond), cancel)
	}
	resp, err := u.h2.Do(r)
	if err != nil {
		return errDisconnected
	}
	defer resp.Body.Close()
	io.CopyN(io.Discard, resp.Body, rand.Int64N(300_000))
	return errDisconnected
}

// sendH2WebSocket sends bytes through a WebSocket tunnel (RFC 8441) and expects them back.
func (u *mixedClient) sendH2WebSocket() error {
	c, err := dialH2(strings.TrimPrefix(u.site, "http://"), nil)
	if err != nil {
		return err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(e2ekit.Timeout))
	id, err := c.Open(false, http.MethodConnect, "/mix/"+u.id, ":protocol: websocket", "sec-websocket-version: 13", "x-id: "+u.id)
	if err != nil {
		return err
	}
	a := &h2test.Response{}
	if err := c.ReadResponse(id, a, func() bool { return a.Status > 0 }); err != nil {
		return err
	}
	if a.Status == http.StatusBadGateway || a.Status == http.StatusServiceUnavailable {
		return fmt.Errorf("%s: %d", u.id, a.Status)
	}
	if a.Status != http.StatusOK || a.Fields["x-id"] != u.id {
		return wrongResponse(fmt.Sprintf("%s: %d for %q", u.id, a.Status, a.Fields["x-id"]))
	}
	var said []byte
	for i := range 3 {
		text := bodyFor(fmt.Sprintf("%s-%d", u.id, i), 1+rand.IntN(3000))
		said = append(said, text...)
		if err := c.WriteData(id, i == 2, text); err != nil {
			return err
		}
		if err := c.ReadResponse(id, a, func() bool { return len(a.Body) >= len(said) }); err != nil {
			return err
		}
	}
	if err := c.ReadResponse(id, a, nil); err != nil {
		return err
	}
	if a.Body != string(said) {
		return wrongResponse(u.id + ": the tunnel says something else")
	}
	return nil
}
