package admin

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// Readiness is the response to GET /api/v1/workers/{route}/ready.
type Readiness struct {
	Route   string            `json:"route"`   // the name of the worker
	Context string            `json:"context"` // the context path, if only one application was checked
	Ready   bool              `json:"ready"`   // the worker can accept new sessions from every replica that responds
	Waiting map[string]string `json:"waiting"` // the reason of each replica that cannot use the worker, by replica name
	Silent  []string          `json:"silent"`  // the replicas that did not respond

	Losing []LosingVersion `json:"losing,omitempty"` // the worker's versions that stay out of service

	// Responds is the result of a new probe by this replica. It is present if the worker is not ready, and
	// only its applications are out of service.
	Responds *bool `json:"responds,omitempty"`
}

// Why returns the first reason in Waiting, with the replicas that give it. A failed probe takes precedence.
func (r *Readiness) Why() string {
	if r.Responds != nil && !*r.Responds {
		return "cannot be reached: it does not respond to a probe"
	}
	names := slices.Sorted(maps.Keys(r.Waiting))
	if len(names) == 0 {
		return ""
	}
	why := r.Waiting[names[0]]
	names = slices.DeleteFunc(names, func(name string) bool { return r.Waiting[name] != why })
	return why + " (seen by " + strings.Join(names, ", ") + ")"
}

// ReadinessRequest selects what GET /api/v1/workers/{route}/ready checks.
type ReadinessRequest struct {
	Route      string `path:"route" json:"-"`        // the worker
	Context    string `query:"context" json:"-"`     // checks only this application
	Alias      string `query:"alias" json:"-"`       // selects the application under this host name
	IfReleased bool   `query:"if_released" json:"-"` // disregards drains, and a hold of `context` on all workers
}

// getWorkerReadiness reports a worker that is not registered as not ready.
func (s *Server) getWorkerReadiness(c *call, q *ReadinessRequest) (Readiness, error) {
	state, err := c.latestState()
	if err != nil {
		return Readiness{}, err
	}
	id, err := resolveApplication(state, q.Context, q.Alias)
	if err != nil {
		return Readiness{}, err
	}
	route := resolveRoute(state, q.Route)
	id = appid.ResolveOn(state, id, route)
	if id.Path == "" {
		id.Host = ""
	}
	result := s.cfg.Readiness(c.request.Context(), route, id, q.IfReleased)
	result.Losing = losingVersions(state, route)
	mayProbe := !result.Ready && !q.IfReleased
	if mayProbe && hasOnlyContextHolds(state.Node(route)) {
		ctx, cancel := context.WithTimeout(c.request.Context(), probeTimeout)
		defer cancel()
		result.Responds = new(s.cfg.Responds(ctx, route))
	}
	return result, nil
}

// probeTimeout keeps a frozen worker from delaying the response until the client gives up.
const probeTimeout = 3 * time.Second

// hasOnlyContextHolds reports whether a worker, which can be nil, is released but has an application that
// is drained, held or not live.
func hasOnlyContextHolds(n *fsm.Node) bool {
	isHeld := func(c fsm.Context) bool { return max(c.Hold.Mode, c.NotLive) != fsm.HoldNone }
	hasHeld := func(v fsm.VHost) bool { return slices.ContainsFunc(v.Contexts, isHeld) }
	return n != nil && n.Hold.Mode == fsm.HoldNone && slices.ContainsFunc(n.VHosts, hasHeld)
}
