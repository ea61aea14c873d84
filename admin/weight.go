package admin

import (
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Weight is an operator's override of a worker's share of new sessions.
type Weight struct {
	Percent int       `json:"percent"`
	By      string    `json:"by"`
	Reason  string    `json:"reason"`
	Since   time.Time `json:"since"`
}

// WeightResult is the response to POST /api/v1/workers/{route}/weight.
type WeightResult struct {
	Index       uint64   `json:"index"`
	Route       string   `json:"route"`
	Percent     int      `json:"percent"`
	Unconfirmed []string `json:"unconfirmed"` // replicas not known to have applied the weight
}

// handleWeight serves POST /api/v1/workers/{route}/weight.
func (s *Server) handleWeight(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Percent *int   `json:"percent"`
		Reason  string `json:"reason"`
	}
	if !decodeBody(w, r, &q) || !checkReason(w, q.Reason) {
		return
	}
	if q.Percent == nil {
		writeFieldError(w, http.StatusBadRequest, "bad request", "percent is required", "percent")
		return
	}
	if *q.Percent < 0 || *q.Percent > fsm.MaxWeight {
		writeFieldError(w, http.StatusBadRequest, "bad request", fmt.Sprintf("percent is %d: must be 0 to %d", *q.Percent, fsm.MaxWeight), "percent")
		return
	}
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	c := fsm.Command{Op: fsm.OpWeight, Route: resolveRoute(st, r.PathValue("route")), Load: *q.Percent}
	if why := st.NotYet(&c); why != "" {
		writeError(w, http.StatusConflict, "refused", why)
		return
	}
	checkAs := c.Op
	if c.Load == fsm.DefaultWeight {
		checkAs = fsm.OpRelease // like a hold, an override can be removed while its worker is not registered
	}
	if !s.checkTarget(w, st, c.Route, checkAs, &changeRequest{}) {
		return
	}
	if index, ok := s.proposeAll(ctx, w, r, callerOf(r).name, q.Reason, []fsm.Command{c}); ok {
		writeJSON(w, http.StatusOK, WeightResult{Index: index, Route: string(c.Route), Percent: c.Load, Unconfirmed: s.cfg.Operate.Unconfirmed(r.Context(), index)})
	}
}
