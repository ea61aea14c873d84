package admin

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// forceHint ends the hint of a refusal that --force overrides.
const forceHint = "--force (force=true in the API) applies the change anyway"

// checkHazards refuses commands that send requests to another site or past an access rule, or that leave out workers.
// For a dry run or a forced change, it describes them in out instead.
func (s *Server) checkHazards(st, after *fsm.State, text []byte, q *api.SettingsRequest, out *api.Settings) error {
	hazards := append(s.cfg.Operate.Hazards(st, after), s.cfg.Operate.Fixed.Hazards(text, st, after)...)
	if len(hazards) == 0 {
		return nil
	}
	if !q.Force && !q.DryRun {
		refusal := *hazards[0]
		refusal.Detail = "after this change, " + refusal.Detail
		refusal.Hint += ". "
		if len(hazards) > 1 {
			refusal.Hint += "--dry-run lists further hazards, and "
		}
		refusal.Hint += forceHint
		return &refusal
	}
	for _, h := range hazards {
		out.Doubts = append(out.Doubts, "after this change, "+h.Detail+". "+h.Hint)
	}
	if !q.Force {
		out.NeedsForce = true
		out.Doubts = append(out.Doubts, "this change has the hazards above, so it requires --force")
	}
	return nil
}
