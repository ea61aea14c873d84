package api

import (
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// TrafficHistory is the response to GET /api/v1/traffic. It covers the last hour in intervals of
// equal length.
type TrafficHistory struct {
	Step int       `json:"step"` // the length of an interval: 15 seconds
	End  time.Time `json:"end"`  // the end of the newest interval
	// All has 240 intervals for the whole cluster, oldest first. The percentiles are computed over all
	// requests, not averaged across replicas.
	All []Rate `json:"all"`
	// Replicas has the intervals of each replica. This replica retains those that it has fetched from
	// its peers for earlier requests.
	Replicas []ReplicaHour `json:"replicas"`
	// Workers has the totals of each worker that received requests. They cover the last 60 to 75
	// minutes, or less if the worker registered more recently.
	Workers map[string]WorkerHour `json:"workers"`
	Recent  RecentTraffic         `json:"recent"` // the last 45 to 60 seconds
}

// RecentTraffic is the traffic of the last 45 to 60 seconds, summed over all replicas. It omits
// applications and workers without requests.
type RecentTraffic struct {
	All          Rate                  `json:"all"`               // the whole cluster
	Applications map[string]RecentRate `json:"applications"`      // each context path with requests
	Sites        map[string]RecentRate `json:"sites,omitempty"`   // the same requests by [application](sites.md#naming-an-application), such as `shop.example/`
	Workers      map[string]RecentRate `json:"workers"`           // each worker with requests
	Missing      []string              `json:"missing,omitempty"` // the replicas that are not included
}

// RecentRate is the recent traffic of an application or worker.
type RecentRate struct {
	Rate
	Failing []string `json:"failing,omitempty"` // the workers that caused an application's latest errors
	// Outcomes has the number of requests for each [outcome](monitoring.md#outcomes) that has occurred.
	Outcomes outcome.Counts `json:"outcomes,omitzero"`
	// Excused is the number of an application's failed requests that a rule [exempts](monitoring.md#expected-failures).
	Excused uint64 `json:"excused,omitempty"`
}

// ReplicaHour is the traffic of one replica.
type ReplicaHour struct {
	Name   string `json:"name"`             // the name of the replica
	Silent bool   `json:"silent,omitempty"` // the replica is unreachable, or its version reports no traffic
	Rates  []Rate `json:"rates"`            // its intervals, oldest first
}

// Rate is the traffic during one interval.
type Rate struct {
	Requests float64 `json:"requests"`          // requests per second
	Errors   float64 `json:"errors"`            // [failed requests](monitoring.md#outcomes) per second
	P50      float64 `json:"p50"`               // the median latency in seconds, within 25% and without WebSockets; 0 without requests
	P99      float64 `json:"p99"`               // the 99th percentile, measured in the same way
	Partial  bool    `json:"partial,omitempty"` // a replica has no data, because it was not running, frozen or unreachable
}

// WorkerHour is one worker's traffic in the last hour, summed over all replicas.
type WorkerHour struct {
	Requests uint64 `json:"requests"` // the number of requests
	Errors   uint64 `json:"errors"`   // the number of those that [failed](monitoring.md#outcomes)
	// Sessions estimates how many distinct session IDs the requests carried, with a standard error of
	// about 9%. Sessions identified only by quorate's affinity cookie are not counted.
	Sessions int              `json:"sessions"`
	InFlight map[string]int64 `json:"in_flight"` // the requests in flight, by replica name; up to 2 s old
}
