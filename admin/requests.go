package admin

import (
	"net/http"

	"github.com/quorate/quorate/internal/base/requestlog"
)

// RequestReport is the response to GET /api/v1/requests/{id}.
type RequestReport struct {
	Request *requestlog.Request `json:"request"`          // nil if no replica has the request
	Source  string              `json:"source,omitempty"` // "memory" or "access log"
	Routing []Step              `json:"routing"`          // with the state at Request.Index
	Events  []Happening         `json:"events"`           // from a minute before the request to a minute after it, newest first
	Notes   []string            `json:"notes"`            // the limits of the report, or where the request was looked for
}

func (s *Server) handleRequests(w http.ResponseWriter, r *http.Request) {
	res, err := s.cfg.Requests(r.Context(), r.URL.Query())
	if err != nil {
		writeQueryError(w, "requests not readable", err)
		return
	}
	writeJSON(w, http.StatusOK, res)
}

func (s *Server) handleRequest(w http.ResponseWriter, r *http.Request) {
	switch report, err := s.cfg.Request(r.Context(), r.PathValue("id")); {
	case err != nil:
		writeQueryError(w, "requests not readable", err)
	case report.Request == nil:
		writeJSON(w, http.StatusNotFound, map[string]any{"error": "not found", "detail": "no replica has a request with the ID " + r.PathValue("id"), "notes": report.Notes})
	default:
		writeJSON(w, http.StatusOK, report)
	}
}
