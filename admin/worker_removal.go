package admin

import (
	"github.com/quorate/quorate/fsm"
)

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

func (q *RemoveWorkerRequest) validate() error { return checkReason(q.Reason) }

func (s *Server) removeWorker(c *call, q *RemoveWorkerRequest) (Dropped, error) {
	route := resolveRoute(c.state, q.Route)
	if err := checkWorker(c.state, route, false); err != nil {
		return Dropped{}, err
	}
	command := fsm.Command{Op: fsm.OpDrop, Route: route}
	impact := s.impactOf(c.state, command)
	if q.DryRun {
		return Dropped{Route: string(route), Unconfirmed: []string{}, Impact: impact, Unserved: s.unservedWithout(string(route), "", "")}, nil
	}
	index, err := c.propose(q.Reason, command)
	return Dropped{Index: index, Impact: impact, Route: string(route), Unconfirmed: c.unconfirmed(index)}, err
}
