package api

import (
	"maps"
	"slices"
	"strings"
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
