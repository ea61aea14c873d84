//go:build soak

package history

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/otlptest"
)

func TestSoakOneFailureAmongMillion(t *testing.T) {
	c := e2ekit.StartCluster(t)
	c.StartWorker("w2", "/shop")
	c.StartRawWorker("raw", "/raw")
	id, r := failOnce(c), c.Replicas[2]
	e2ekit.DialMany(t, 16, r.Traffic, nil).Do(t, 1_000_000, e2ekit.Request("GET", "/raw/bytes/10", nil), 10)
	timed := func(limit time.Duration, command string, texts ...string) {
		start := time.Now()
		c.WantOutput(command, 0, texts...)
		took := time.Since(start)
		if t.Logf("figure: %s: %s", command, took.Round(time.Millisecond)); took > limit {
			t.Errorf("%s took %s, want at most %s", command, took, limit)
		}
	}
	timed(time.Second, "why "+id, timedOutOnW2...)
	timed(time.Second, "requests --status 5xx", id, " w2 ", "timed out")

	// Surround the real lines with 1 GB of others: an hour before them, and an hour after them.
	c.StopReplica(2)
	real, err := os.ReadFile(r.AccessLog)
	c.Must(err)
	f, err := os.Create(r.AccessLog)
	c.Must(err)
	w := bufio.NewWriter(f)
	pad := func(from time.Time) {
		for i := range 1_300_000 {
			fmt.Fprintf(w, `{"time":%q,"path":"/%0200d","status":200,"duration":0.001,"request_id":"%026d"}`+"\n", from.Add(time.Duration(i)*time.Millisecond).Format(time.RFC3339Nano), i, i)
		}
	}
	pad(time.Now().Add(-time.Hour))
	w.Write(real)
	pad(time.Now())
	c.Must(errors.Join(w.Flush(), f.Sync()))
	size, _ := f.Seek(0, io.SeekCurrent)
	f.Close()
	if t.Logf("figure: the access log has %d bytes", size); size < 1e9 {
		t.Error("the access log is too small")
	}
	c.StartReplica(2)
	c.AwaitHealthy(0, 1, 2)
	timed(2*time.Second, "why "+id, append(timedOutOnW2[:5:5], "access log of lb3")...)
}

// Two replicas serve the same load in turn. The collector of the second one never responds.
func TestSoakStalledCollector(t *testing.T) {
	var clusters [2]*e2ekit.Cluster
	var clients [2]e2ekit.RawClients
	for i := range clusters {
		collector := otlptest.Start(t)
		collector.Intercept.Store(new(func(_ http.ResponseWriter, r *http.Request) bool {
			if io.Copy(io.Discard, r.Body); i == 1 {
				<-r.Context().Done()
			}
			return true
		}))
		c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"tracing.endpoint=" + collector.URL, "access_log.enabled=false"}})
		c.StartAll()
		c.StartRawWorker("raw", "/raw")
		clusters[i], clients[i] = c, e2ekit.DialMany(t, 4, c.Replicas[0].Traffic, nil)
	}
	var ratios []float64
	var memory []int
	for range 15 {
		var took [2]time.Duration
		for i := range clients {
			took[i] = clients[i].Do(t, 20_000, e2ekit.Request("GET", "/raw/bytes/10", nil), 10)
		}
		ratios, memory = append(ratios, float64(took[1])/float64(took[0])), append(memory, clusters[1].Memory(0)["RssAnon"]>>10)
	}
	slices.Sort(ratios)
	dropped := clusters[1].Metric(0, "quorate_trace_spans_dropped_total")
	t.Logf("figure: with a stalled collector, requests take %.2f times as long; MiB after each round: %v; %.0f spans dropped", ratios[7], memory, dropped)
	if ratios[7] > 1.2 || memory[14] > memory[0]+16 || dropped < 15*40_000-8192 {
		t.Error("the stalled collector has affected the replica, or spans were not dropped")
	}
}
