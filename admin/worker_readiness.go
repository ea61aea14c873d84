package admin

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/appid"
)

// Readiness is the response to GET /api/v1/workers/{route}/ready.
type Readiness struct {
	Route   string            `json:"route"`   // the name of the worker
	Context string            `json:"context"` // the context path, if only one application was checked
	Ready   bool              `json:"ready"`   // the worker can accept new sessions from every replica that responds
	Waiting map[string]string `json:"waiting"` // the reason of each replica that cannot use the worker, by replica name
	Silent  []string          `json:"silent"`  // the replicas that did not respond

	Losing []LosingVersion `json:"losing,omitempty"` // the worker's versions that stay out of service
}

// Why returns the first reason in Waiting, with the replicas that give it.
func (r *Readiness) Why() string {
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
	IfReleased bool   `query:"if_released" json:"-"` // disregards drains
}

// getWorkerReadiness reports a worker that is not registered as not ready.
func (s *Server) getWorkerReadiness(c *call, q *ReadinessRequest) (Readiness, error) {
	state, err := c.latestState()
	if err != nil {
		return Readiness{}, err
	}
	route, id := resolveRoute(state, q.Route), appid.Parse(q.Context)
	id = appid.ID{Host: cmp.Or(id.Host, q.Alias), Path: contextPath(string(id.Path))}
	var result Readiness
	if id.Host != "" && id.Path != "" && s.cfg.ReadinessOf != nil {
		result = s.cfg.ReadinessOf(c.request.Context(), route, id, q.IfReleased)
	} else {
		result = s.cfg.Readiness(c.request.Context(), route, id.Path, q.IfReleased)
	}
	result.Losing = losingVersions(state, route)
	return result, nil
}
