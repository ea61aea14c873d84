package query

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
)

// RolloutProgress describes a rollout of st, with the figures of its current step.
func (s *Service) RolloutProgress(st *fsm.State, r *fsm.Rollout) api.Rollout {
	return stateview.RolloutOf(st, r, s.Rollouts.Progress(r))
}

// Rollout adds what the status reports as problems.
func (s *Service) Rollout(st *fsm.State, r *fsm.Rollout) api.Rollout {
	out := s.RolloutProgress(st, r)
	out.Warnings = clusterstatus.RolloutWarnings(st, s.Proxy.Table(), r)
	return out
}

// Roll describes a rolling deployment, with the judgement of its updated workers.
func (s *Service) Roll(r *fsm.Roll) api.Roll {
	return stateview.RollOf(s.Replica.State().State, r, s.Rollouts.Verdict(r))
}
