package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/rollout"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/problem"
)

func (s *Server) newRolloutController() *rollout.Controller {
	return &rollout.Controller{
		State:   func() *fsm.State { return s.replica.State().State },
		Observe: s.observeRollouts,
		Log:     s.log,
		Propose: func(ctx context.Context, c fsm.Command) error {
			return s.replica.WhileLeader(ctx, func(ctx context.Context) error {
				c.Origin, c.Replica, c.Source = fsm.FromSystem, s.cfg.Replica.Name, "system"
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
	members, table := s.replica.Members(), s.proxy.Table()
	served := s.workers.availability(members)
	o := rollout.Observation{
		Outcomes:  map[string][]errorrate.Step{},
		HasLeader: s.replica.HasLeader(),
		Failed: func(p fsm.Path) []fsm.JVMRoute {
			return served.failed(func(at fsm.Path) bool { return at == p }, false)
		},
		IsWarming: func(r fsm.JVMRoute, p fsm.Path) bool {
			return table.SlowStart(r, time.Now().UnixMilli())[string(p)] > 0
		},
	}
	for _, m := range members {
		o.Outcomes[m.ID] = m.Report.Rollouts
	}
	return o
}

// describeRollout describes a rollout of st, with the figures of its current step.
func (s *Server) describeRollout(st *fsm.State, r *fsm.Rollout) admin.Rollout {
	figures, waiting := s.rollouts.Progress(r)
	out := stateview.RolloutOf(st, r, figures)
	out.Waiting = cmp.Or(out.Waiting, waiting)
	return out
}

// rolloutProblems reports the automatic rollbacks that no operator has acknowledged by finishing the rollout.
func rolloutProblems(st *fsm.State) (list []admin.Problem) {
	for _, r := range st.Rollouts() {
		if r.State == fsm.RolloutRolledBack && r.By == "" {
			summary := fmt.Sprintf("the rollout of %s to %s was rolled back", r.Path, r.Target())
			list = append(list, admin.Problem{Code: problem.RolledBack, Since: time.UnixMilli(r.Since).UTC(), Context: string(r.Path), Alias: r.Alias,
				Summary: summary, Detail: summary + ": " + r.Reason})
		}
	}
	return list
}

var rolloutDesc = prometheus.NewDesc("quorate_rollout_percent", "The new version's share of new sessions in each rollout, by state: running, paused, complete or rolled_back.",
	[]string{"context", "state"}, nil)

func collectRollouts(ch chan<- prometheus.Metric, rollouts []admin.Rollout) {
	for _, r := range rollouts {
		ch <- prometheus.MustNewConstMetric(rolloutDesc, prometheus.GaugeValue, float64(r.Percent), strings.ToValidUTF8(r.Context, "?"), r.State)
	}
}
