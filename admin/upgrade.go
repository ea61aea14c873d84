package admin

import (
	"context"
	"net/http"
)

// Finalized is the response to POST /api/v1/upgrade/finalize.
type Finalized struct {
	From  uint16 `json:"from"`  // the log schema before
	To    uint16 `json:"to"`    // equal to From if there was nothing to finalize
	Index uint64 `json:"index"` // 0 if nothing was changed
}

func (s *Server) handleFinalize(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), longCommandTimeout)
	defer cancel()
	who := callerOf(r).name
	out, err := s.cfg.Finalize(ctx, who, changeSource(r, who), isDryRun(r))
	if err != nil {
		writeChangeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, out)
}
