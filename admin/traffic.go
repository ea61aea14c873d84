package admin

import (
	"time"

	"github.com/quorate/quorate/internal/base/endpoint"
)

// TrafficHistory is the response to GET /api/v1/traffic. It covers the last hour in intervals of
// equal length.
type TrafficHistory = Hour

// Hour is the released name of [TrafficHistory], which new code should use.
type Hour struct {
	Step     int                   `json:"step"` // interval length in seconds
	End      time.Time             `json:"end"`  // end of the latest interval
	All      []Rate                `json:"all"`  // all replicas combined, oldest first
	Replicas []ReplicaHour         `json:"replicas"`
	Workers  map[string]WorkerHour `json:"workers"` // only workers that received requests
	Recent   RecentTraffic         `json:"recent"`
}

// RecentTraffic is the traffic of the last 45 to 60 seconds, summed over all replicas. It omits
// applications and workers without requests.
type RecentTraffic struct {
	All          Rate                  `json:"all"`
	Applications map[string]RecentRate `json:"applications"` // by context path
	Workers      map[string]RecentRate `json:"workers"`
	Missing      []string              `json:"missing,omitempty"` // replicas whose traffic is not included
}

// RecentRate is the recent traffic of an application or worker.
type RecentRate struct {
	Rate
	Failing []string `json:"failing,omitempty"` // the workers that caused an application's latest errors
}

// ReplicaHour is the traffic of one replica.
type ReplicaHour struct {
	Name   string `json:"name"`
	Silent bool   `json:"silent,omitempty"` // no current data: the replica is unresponsive, or its version does not report traffic
	Rates  []Rate `json:"rates"`
}

// Rate is the traffic during one interval.
type Rate struct {
	Requests float64 `json:"requests"` // requests per second
	Errors   float64 `json:"errors"`   // 5xx responses per second
	P50      float64 `json:"p50"`      // median response time in seconds; 0 without requests
	P99      float64 `json:"p99"`
	Partial  bool    `json:"partial,omitempty"` // some replica has no data for the interval
}

// WorkerHour is one worker's traffic in the last hour, summed over all replicas.
type WorkerHour struct {
	Requests uint64           `json:"requests"`
	Errors   uint64           `json:"errors"`    // 5xx responses from the worker or caused by its failure to respond
	Sessions int              `json:"sessions"`  // estimated number of distinct sessions
	InFlight map[string]int64 `json:"in_flight"` // requests in flight, by replica name
}

func (s *Server) getTraffic(c *call, _ *endpoint.None) (TrafficHistory, error) {
	return s.cfg.Traffic(c.request.Context()), nil
}
