package server

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

func (s *Server) newRolloutController() *rollout.Controller {
	return &rollout.Controller{
		State:   func() *fsm.State { return s.replica.State().State },
		Observe: s.observeRollouts,
		DataDir: s.cfg.Replica.DataDir,
		Log:     s.log,
		Propose: func(ctx context.Context, c fsm.Command) error {
			return s.replica.WhileLeader(ctx, func(ctx context.Context) error {
				c.Replica, c.Source = s.cfg.Replica.Name, "system"
				res, _, err := s.replica.Propose(ctx, c)
				if err == nil && res.Code != fsm.OK {
					return errors.New(res.Mess)
				}
				return err
			})
		},
	}
}

func (s *Server) observeRollouts() rollout.Observation {
	view := s.queries.View()
	o := rollout.Observation{
		Outcomes:  map[string][]errorrate.Step{},
		HasLeader: s.replica.HasLeader(),
		Failed:    view.FailedByApplication(),
		Unproven:  view.UnprovenByApplication(),
		Entrances: view.Table.EntrancesOf,
		IsWarming: func(r fsm.JVMRoute, p fsm.Path) bool {
			return view.Table.SlowStart(r, time.Now().UnixMilli())[string(p)] > 0
		},
	}
	for _, m := range view.Members {
		o.Outcomes[m.ID] = m.Report.Rollouts
	}
	return o
}
