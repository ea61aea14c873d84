package admin

import (
	"maps"
	"net/http"
	"slices"
	"strings"
)

// Readiness is the response to GET /api/v1/workers/{route}/ready.
type Readiness struct {
	Route   string            `json:"route"`
	Context string            `json:"context"`
	Ready   bool              `json:"ready"`   // the worker can accept new sessions from every replica that responds
	Waiting map[string]string `json:"waiting"` // otherwise why not, by replica name
	Silent  []string          `json:"silent"`  // replicas that did not respond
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

// handleReadiness serves GET /api/v1/workers/{route}/ready. A worker that is not registered is not ready.
func (s *Server) handleReadiness(w http.ResponseWriter, r *http.Request) {
	if _, st, ok := s.beginCommand(w, r, commandTimeout); ok {
		q := r.URL.Query()
		writeJSON(w, http.StatusOK, s.cfg.Readiness(r.Context(), resolveRoute(st, r.PathValue("route")), contextPath(q.Get("context")), q.Get("if_released") == "true"))
	}
}
