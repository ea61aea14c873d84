package proxy

import (
	"maps"
	"net/netip"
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

// maxWaitingBytes limits the memory for the bodies of all waiting requests.
const maxWaitingBytes = 64 << 20

// A waitingRequest is what waitingRequests counts of a request.
type waitingRequest struct {
	application appid.ID
	sender      sender
	bytes       int // the memory for its body
}

// A waitResult is how a request's wait for a worker has ended.
type waitResult uint8

const (
	waitForwarded waitResult = iota
	waitExpired
	waitAbandoned
	waitOverLimit
	waitCached
)

var waitResults = [...]string{waitForwarded: "forwarded", waitExpired: "expired", waitAbandoned: "abandoned", waitOverLimit: "over_limit", waitCached: "cached"}

var (
	descWaiting = newDesc("http_requests_waiting", "Requests that wait for a worker that is expected back.")
	descWaits   = newDesc("http_request_waits_total", "Requests that have had to wait for a worker, by how the wait ended.", "result")
)

// waitingRequests counts and limits the requests that wait for a worker. The zero value is ready to use.
type waitingRequests struct {
	mu            sync.Mutex
	byApplication map[appid.ID]int
	bySender      map[netip.AddrPort]int
	total, bytes  int
	ended         [len(waitResults)]uint64
}

// hasRoom reports whether r is within the limits. A waiting request keeps its client's connection, so all together get
// at most half of maxConnections, unless that is 0, and one application a quarter. w.mu must be held.
func (w *waitingRequests) hasRoom(r *waitingRequest, maxConnections int) bool {
	limit := maxWaitingTotal
	if maxConnections > 0 {
		limit = min(limit, maxConnections/2)
	}
	return w.total < limit &&
		w.byApplication[r.application] < min(maxWaiting, limit/2) &&
		w.bySender[r.sender.address] < r.sender.maxWaiting &&
		w.bytes+r.bytes <= maxWaitingBytes
}

// wouldAdmit is enter without its effects.
func (w *waitingRequests) wouldAdmit(r *waitingRequest, maxConnections int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hasRoom(r, maxConnections)
}

// enter counts r if there is room. It then gives r a copy of its application's ID, which can refer to a request's buffer.
func (w *waitingRequests) enter(r *waitingRequest, maxConnections int) (isAdmitted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasRoom(r, maxConnections) {
		w.ended[waitOverLimit]++
		return false
	}
	if w.byApplication == nil {
		w.byApplication = map[appid.ID]int{}
		w.bySender = map[netip.AddrPort]int{}
	}
	r.application = appid.ID{Host: strings.Clone(r.application.Host), Path: fsm.Path(strings.Clone(string(r.application.Path)))}
	w.byApplication[r.application]++
	w.bySender[r.sender.address]++
	w.total++
	w.bytes += r.bytes
	return true
}

func (w *waitingRequests) leave(r *waitingRequest, result waitResult) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.total--
	w.bytes -= r.bytes
	w.ended[result]++
	decrement(w.byApplication, r.application)
	decrement(w.bySender, r.sender.address)
}

// decrement lowers a count, and deletes it at zero.
func decrement[K comparable](counts map[K]int, key K) {
	counts[key]--
	if counts[key] == 0 {
		delete(counts, key)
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
