package admin

import (
	"time"

	"github.com/quorate/quorate/fsm"
)

// Weight is an operator's override of a worker's share of new sessions.
type Weight struct {
	Percent int       `json:"percent"` // the percentage by which the load factor is multiplied
	By      string    `json:"by"`      // who set it
	Reason  string    `json:"reason"`  // the reason that the operator gave
	Since   time.Time `json:"since"`   // when it was set
}

// WeightResult is the response to POST /api/v1/workers/{route}/weight.
type WeightResult struct {
	Index       uint64   `json:"index"`       // the log index of the change
	Route       string   `json:"route"`       // the name of the worker
	Percent     int      `json:"percent"`     // the new weight
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

// WeightRequest is the request to set a weight override.
type WeightRequest struct {
	Route   string `path:"route" json:"-"`          // the worker
	Percent *int   `json:"percent" required:"true"` // the weight, from 0 to 1000; 100 removes the override
	Reason  string `json:"reason,omitempty"`
}

func (q *WeightRequest) validate() error {
	if q.Percent == nil {
		return invalidField("percent", "percent is required")
	}
	if *q.Percent < 0 || *q.Percent > fsm.MaxWeight {
		return invalidField("percent", "percent is %d: must be 0 to %d", *q.Percent, fsm.MaxWeight)
	}
	return checkReason(q.Reason)
}

func (s *Server) setWorkerWeight(c *call, q *WeightRequest) (WeightResult, error) {
	route, percent := resolveRoute(c.state, q.Route), *q.Percent
	command := fsm.SetWeight(route, percent)
	if err := checkWorker(c.state, route, percent == fsm.DefaultWeight); err != nil {
		return WeightResult{}, err
	}
	index, err := c.propose(q.Reason, command)
	return WeightResult{Index: index, Route: string(route), Percent: percent, Unconfirmed: c.unconfirmed(index)}, err
}
