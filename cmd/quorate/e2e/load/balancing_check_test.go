//go:build check

package load

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// A worker joins two others. In each third of its ramp and afterwards, its share across three
// replicas follows slow_start within a fifth.
func TestCheckSlowStartShare(t *testing.T) {
	const ramp, period = 30 * time.Second, 10 * time.Second
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	configureShop(c, fmt.Sprint("slow_start: ", ramp))
	c.StartWorker("w3", "/shop")
	start := c.WorkerAt(0, "w3").ChangedAt

	var got, want [ramp/period + 1]float64
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for n := 0; ; n++ {
		<-ticker.C
		elapsed := time.Since(start)
		if elapsed >= ramp+period {
			break
		}
		weight := min(1, elapsed.Seconds()/ramp.Seconds())
		want[elapsed/period] += weight / (2 + weight)
		if workerFor(c, n) == "w3" {
			got[elapsed/period]++
		}
	}
	for i := range got {
		checkWithinFifth(t, fmt.Sprintf("slow start, %s from %s", period, time.Duration(i)*period), got[i], want[i])
	}
}

// One of four workers is 20 times slower than the others. quorate and HAProxy take turns in front
// of the same workers. The test reports the latencies, and asserts on their cause: the share of
// requests that the slow worker receives.
func TestCheckLeastRequestsAgainstHAProxy(t *testing.T) {
	testenv.SkipIfShort(t)
	const fast, turns = 10 * time.Millisecond, 4
	c := e2ekit.StartCluster(t)
	configureShop(c, "balancing: least_requests")
	var workers []*localcluster.Worker
	for i, delay := range []time.Duration{20 * fast, fast, fast, fast} {
		w := e2ekit.NewWorker(t, localcluster.WorkerConfig{
			Name: fmt.Sprint("w", i), Contexts: []string{"/shop"}, Balancers: []string{c.Replicas[0].MCMP},
			Arrived: func(*http.Request) func() { time.Sleep(delay); return func() {} },
		})
		w.Register()
		c.AwaitWorkersUp(w.Name)
		workers = append(workers, w)
	}
	proxies := []string{c.Replicas[0].Traffic, startLeastconn(c, workers)}

	for _, clients := range []int{4, 32} {
		var latencies [2][]time.Duration
		var slow [2]float64
		for turn := range 2 * turns {
			i, before := turn%2, workers[0].Served.Load()
			latencies[i] = append(latencies[i], measureLatencies(t, proxies[i], clients, 150*clients)...)
			slow[i] += float64(workers[0].Served.Load()-before) / float64(turns*150*clients)
		}
		var p99 [2]time.Duration
		for i, list := range latencies {
			slices.Sort(list)
			p99[i] = list[len(list)*99/100]
		}
		t.Logf("figure: %d clients: p99 %s with least_requests, %s with leastconn, ratio %.3f; the slow worker received %.2f%% and %.2f%%",
			clients, p99[0], p99[1], p99[0].Seconds()/p99[1].Seconds(), 100*slow[0], 100*slow[1])
		if slow[0] > slow[1]*1.2 {
			t.Errorf("%d clients: the slow worker received more requests than with HAProxy", clients)
		}
	}
}

// startLeastconn starts HAProxy in front of the workers and returns its address.
func startLeastconn(c *e2ekit.Cluster, workers []*localcluster.Worker) string {
	conf := " balance leastconn\n"
	for _, w := range workers {
		conf += fmt.Sprintf(" server %s %s\n", w.Name, w.Address)
	}
	return c.StartHAProxy(conf)
}

// measureLatencies sends n requests without a session from concurrent clients.
func measureLatencies(t *testing.T, address string, clients, n int) []time.Duration {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}, Timeout: e2ekit.Timeout}
	defer client.CloseIdleConnections()
	latencies := make([]time.Duration, n)
	var next atomic.Int64
	var group sync.WaitGroup
	for range clients {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				began := time.Now()
				resp, err := client.Get("http://" + address + "/shop/plain")
				if err != nil {
					t.Error(err)
					return
				}
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				if latencies[i] = time.Since(began); resp.StatusCode != http.StatusOK {
					t.Errorf("%s: %s", address, resp.Status)
					return
				}
			}
		})
	}
	group.Wait()
	return latencies
}
