package api

import (
	"time"

	"github.com/quorate/quorate/fsm"
)

// Added is the response to POST /api/v1/workers.
type Added struct {
	Index    uint64   `json:"index"`              // the log index of the change; 0 if the worker already existed unchanged
	Route    string   `json:"route"`              // the name of the worker
	URL      string   `json:"url"`                // its URL
	Contexts []string `json:"contexts"`           // its context paths
	Replaced bool     `json:"replaced"`           // an existing worker with this name was changed
	Trouble  string   `json:"trouble"`            // a warning: why this replica cannot reach the worker; empty if it can
	Also     []string `json:"also"`               // a warning: other static workers with the same address and application
	Warnings []string `json:"warnings,omitempty"` // the sites whose requests a worker without `hosts` can receive
	// FileDiffers is a warning that `shared.workers` in this replica's configuration file omits the
	// worker or defines it differently. Applying that file would revert the change.
	FileDiffers bool     `json:"file_differs"`
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

// AddWorkerRequest is the request to add a static worker.
type AddWorkerRequest struct {
	Replace bool   `query:"replace" json:"-"`                         // allows changing a worker of the same name
	Worker  []byte `body:"application/json" json:"-" required:"true"` // one item of [`shared.workers`](configuration.md#sharedworkers)
}

// Dropped is the response to DELETE /api/v1/workers/{route}.
type Dropped struct {
	Index       uint64   `json:"index"`       // the log index of the change
	Route       string   `json:"route"`       // the name of the worker
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	// Unserved lists the applications that would be left without a worker for new sessions. Only a dry
	// run has it.
	Unserved []string `json:"unserved,omitempty"`
	// Impact lists the [applications](sites.md#naming-an-application) that the change makes unavailable.
	Impact []string `json:"impact,omitempty"`
}

// RemoveWorkerRequest is the request to remove a worker.
type RemoveWorkerRequest struct {
	Route  string `path:"route" json:"-"` // the worker
	DryRun bool   `query:"dry_run" json:"-"`
	Reason string `json:"reason,omitempty"`
}

func (q *RemoveWorkerRequest) Validate() error { return checkReason(q.Reason) }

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

func (q *WeightRequest) Validate() error {
	if q.Percent == nil {
		return InvalidField("percent", "percent is required")
	}
	if *q.Percent < 0 || *q.Percent > fsm.MaxWeight {
		return InvalidField("percent", "percent is %d: must be 0 to %d", *q.Percent, fsm.MaxWeight)
	}
	return checkReason(q.Reason)
}
