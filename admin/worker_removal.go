package admin

import (
	"github.com/quorate/quorate/fsm"
)

// Dropped is the response to DELETE /api/v1/workers/{route}.
type Dropped struct {
	Index       uint64   `json:"index"`
	Route       string   `json:"route"`
	Unconfirmed []string `json:"unconfirmed"` // replicas not known to have applied the removal
	// Unserved is set in a dry run; see Drain.Unserved.
	Unserved []string `json:"unserved,omitempty"`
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
	if err := checkTarget(c.state, route, fsm.OpDrop, &IntentRequest{}); err != nil {
		return Dropped{}, err
	}
	if q.DryRun {
		return Dropped{Route: string(route), Unconfirmed: []string{}, Unserved: s.unservedWithout(string(route), "", "")}, nil
	}
	index, err := c.propose(q.Reason, fsm.Command{Op: fsm.OpDrop, Route: route})
	return Dropped{Index: index, Route: string(route), Unconfirmed: c.unconfirmed(index)}, err
}
