package admin

import (
	"net/http"
	"time"
)

// Hour is the answer to GET /api/v1/traffic: the last hour in steps of the same length.
type Hour struct {
	Step     int                   `json:"step"` // seconds
	End      time.Time             `json:"end"`  // of the newest step
	All      []Rate                `json:"all"`  // of all replicas together, the oldest first
	Replicas []ReplicaHour         `json:"replicas"`
	Workers  map[string]WorkerHour `json:"workers"` // those that had requests
}

// ReplicaHour is the traffic of one replica.
type ReplicaHour struct {
	Name   string `json:"name"`
	Silent bool   `json:"silent,omitempty"` // it does not answer, or its version does not know the question
	Rates  []Rate `json:"rates"`
}

// Rate is the traffic of one step.
type Rate struct {
	Requests float64 `json:"requests"` // per second
	Errors   float64 `json:"errors"`   // answers with 5xx, per second
	P50      float64 `json:"p50"`      // seconds within which half of the requests were answered; 0 without requests
	P99      float64 `json:"p99"`
}

// WorkerHour is what all replicas had from one worker.
type WorkerHour struct {
	Requests uint64           `json:"requests"`
	Errors   uint64           `json:"errors"`    // its answers with 5xx, and requests that got one because it did not answer
	Sessions int              `json:"sessions"`  // different ones, estimated
	InFlight map[string]int64 `json:"in_flight"` // by the name of the replica
}

func (s *Server) traffic(w http.ResponseWriter, r *http.Request) {
	answer(w, http.StatusOK, s.c.Traffic(r.Context()))
}
