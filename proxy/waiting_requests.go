package proxy

import (
	"maps"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// The number of requests that can wait for the workers of one application on a replica, and of all.
const (
	maxWaiting      = 1000
	maxWaitingTotal = 10_000
)

// A waitResult is how a request's wait for a worker has ended.
type waitResult uint8

const (
	waitForwarded waitResult = iota
	waitExpired
	waitAbandoned
	waitOverLimit
)

var waitResults = [...]string{waitForwarded: "forwarded", waitExpired: "expired", waitAbandoned: "abandoned", waitOverLimit: "over_limit"}

var (
	descWaiting = newDesc("http_requests_waiting", "Requests that wait for a worker that is expected back.")
	descWaits   = newDesc("http_request_waits_total", "Requests that have had to wait for a worker, by how the wait ended.", "result")
)

// waitingRequests counts and limits the requests that wait for a worker. The zero value is ready to use.
type waitingRequests struct {
	mu            sync.Mutex
	byApplication map[appid.ID]int
	total         int
	ended         [len(waitResults)]uint64
}

// enter counts a request if there is room, and returns a copy of id for leave. A waiting request keeps its client's
// connection, so all together get at most half of maxConnections, unless that is 0, and one application a quarter.
func (w *waitingRequests) enter(id appid.ID, maxConnections int) (key appid.ID, isAdmitted bool) {
	limit := maxWaitingTotal
	if maxConnections > 0 {
		limit = min(limit, maxConnections/2)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.total >= limit || w.byApplication[id] >= min(maxWaiting, limit/2) {
		w.ended[waitOverLimit]++
		return key, false
	}
	if w.byApplication == nil {
		w.byApplication = map[appid.ID]int{}
	}
	key = appid.ID{Host: strings.Clone(id.Host), Path: fsm.Path(strings.Clone(string(id.Path)))}
	w.byApplication[key]++
	w.total++
	return key, true
}

func (w *waitingRequests) leave(key appid.ID, result waitResult) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.total--
	w.ended[result]++
	if w.byApplication[key]--; w.byApplication[key] == 0 {
		delete(w.byApplication, key)
	}
}

func (w *waitingRequests) collect(ch chan<- prometheus.Metric) {
	w.mu.Lock()
	total, ended := w.total, w.ended
	w.mu.Unlock()
	ch <- prometheus.MustNewConstMetric(descWaiting, prometheus.GaugeValue, float64(total))
	for result, count := range ended {
		ch <- prometheus.MustNewConstMetric(descWaits, prometheus.CounterValue, float64(count), waitResults[result])
	}
}

// WaitingRequests returns the number of requests that wait for a worker, by application.
func (p *Proxy) WaitingRequests() map[appid.ID]int {
	p.waiting.mu.Lock()
	defer p.waiting.mu.Unlock()
	return maps.Clone(p.waiting.byApplication)
}
