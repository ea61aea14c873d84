// Package counters defines the detailed counters that the web console collects from every replica.
package counters

import (
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// A Query selects the counters of an application or a worker. If both are empty, it selects the rules and
// the listeners.
type Query struct {
	Context string `json:"context"`
	Host    string `json:"host,omitempty"` // selects one of the applications at the path
	Worker  string `json:"worker"`
}

// Replica holds the counters of one replica.
type Replica struct {
	Name    string    `json:"name"`
	Started time.Time `json:"started"`
	Error   string    `json:"-"` // why the replica did not respond

	Series    []Point    `json:"series"` // the steps of the last hour, newest first, since the first request
	Worker    *Worker    `json:"worker"`
	Rules     []Rule     `json:"rules"`
	Listeners []Listener `json:"listeners"`
	Cache     *Cache     `json:"cache,omitempty"` // nil unless a rule enables the cache
}

// Cache counts the clients' requests for which a rule has enabled the cache, since the replica started.
type Cache struct {
	Requests    uint64
	Hits, Stale uint64 // the parts of Requests with these results
}

// Add adds the counts of another replica.
func (c *Cache) Add(other Cache) {
	c.Requests += other.Requests
	c.Hits += other.Hits
	c.Stale += other.Stale
}

// A Point is the traffic during a step of 15 seconds.
type Point struct {
	Requests, Errors uint32
	P50, P99         float32 // in seconds
}

// Worker holds a worker's totals since it registered or the replica started.
type Worker struct {
	Responses            [6]uint64 // by status class
	Retries              uint64    // requests that failed on this worker and went to another one
	ConnectFailures      uint64
	Sent, Received       int64 // bytes
	Busy, Limit, Waiting int   // connections in use, upstream.max_connections, and requests that wait for one
}

// A Rule describes a rule, and counts the requests to which it has applied since it last changed.
type Rule struct {
	Matches  string
	Effects  []string
	Requests uint64
}

// A Listener describes a traffic listener.
type Listener struct {
	Address     string
	Features    []string // such as TLS
	Connections int64
	Requests    uint64
}

// Responses holds the numbers of completed requests since a replica started.
type Responses struct {
	Class     [6]uint64 // by status class: Class[5] counts 5xx
	Abandoned uint64    // the part of Class[4] whose clients disconnected before the response

	Outcomes           outcome.Counts
	Background, Exempt outcome.Counts                 // the parts of Outcomes in these classes
	Latency            [len(LatencyBounds) + 1]uint64 // the forwarded requests, by duration
}

// Refusals describes the clients that a replica has turned away without a long break.
type Refusals struct {
	Count int
	Since time.Time
	Cause error // of the last one
}

// LatencyBounds are the inclusive upper bounds of the latency buckets, in seconds. The history stores the
// buckets by position.
var LatencyBounds = [...]float64{0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}

// Trouble counts the requests of one application that went badly on one worker.
type Trouble struct {
	Failed   uint64
	Slow     uint64        // answered, but only after outcome.SlowAfter
	SlowTime time.Duration // the total wait for the slow ones
}
