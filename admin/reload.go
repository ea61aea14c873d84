package admin

import (
	"errors"
	"net/http"
)

// ReloadResult is the response to POST /api/v1/reload.
type ReloadResult struct {
	Changed      []string `json:"changed"`       // settings that were applied
	NeedsRestart []string `json:"needs_restart"` // changed settings that take effect at the next start
}

func (s *Server) handleReload(w http.ResponseWriter, r *http.Request) {
	runLocalOperation(w, r, "not reloaded", func() (any, error) {
		if s.cfg.Reload == nil {
			return nil, errors.ErrUnsupported
		}
		return s.cfg.Reload(r.Context())
	})
}

func (s *Server) handleReopenLogs(w http.ResponseWriter, r *http.Request) {
	runLocalOperation(w, r, "not reopened", func() (any, error) {
		if s.cfg.ReopenLogs == nil {
			return nil, errors.ErrUnsupported
		}
		return struct{}{}, s.cfg.ReopenLogs(r.Context())
	})
}

// runLocalOperation runs an operation that has no parameters and affects only this replica. A failure
// gets status 409, because its cause is in the replica's files, not in the request.
func runLocalOperation(w http.ResponseWriter, r *http.Request, failure string, run func() (any, error)) {
	if !decodeBody(w, r, &struct{}{}) {
		return
	}
	result, err := run()
	if err != nil {
		writeError(w, http.StatusConflict, failure, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, result)
}
