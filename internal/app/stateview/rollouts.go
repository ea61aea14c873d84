package stateview

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// RolloutsOf lists the rollouts of a state, which has no figures for a step in progress.
func RolloutsOf(s *fsm.State) (list []admin.Rollout) {
	for _, r := range s.Rollouts() {
		var figures fsm.Figures
		if !r.IsAnalyzed() {
			figures = r.Figures
		}
		list = append(list, RolloutOf(s, r, figures))
	}
	return list
}

// RolloutOf describes a rollout of s with the given figures.
func RolloutOf(s *fsm.State, r *fsm.Rollout, f fsm.Figures) admin.Rollout {
	p := r.Plan
	out := admin.Rollout{ID: r.ID, Context: string(r.Path), Alias: r.Alias, Application: appid.OfRollout(s, r).String(), Balancer: r.Balancer, Target: r.Target(),
		State: r.State.String(), Percent: r.Percent(), Step: r.Step, Manual: r.Manual, Since: time.UnixMilli(r.Since).UTC(), By: r.By, Reason: r.Reason,
		RolloutPlan: admin.RolloutPlan{Steps: p.Steps, Interval: new(float64(p.Interval) / 1000), MinRequests: &p.MinRequests, MaxErrorIncrease: new(float64(p.MaxErrorIncrease) / 1e6),
			OnFailure: new(p.OnFailure()), PreviewClients: append([]string{}, p.PreviewClients...), PreviewCookie: &p.PreviewCookie},
		New: admin.RolloutVersion{Workers: []string{}, Requests: f.New.Requests, Failures: f.New.Failures},
		Old: admin.RolloutVersion{Workers: []string{}, Requests: f.Old.Requests, Failures: f.Old.Failures},
	}
	for _, n := range LiveNodes(s) {
		switch {
		case r.ContextOn(n) == nil:
		case r.VersionOf(n) == fsm.NewVersion:
			out.New.Workers = append(out.New.Workers, string(n.Route))
		default:
			out.Old.Workers = append(out.Old.Workers, string(n.Route))
		}
	}
	slices.SortFunc(out.New.Workers, textfmt.Natural)
	slices.SortFunc(out.Old.Workers, textfmt.Natural)
	if r.State == fsm.RolloutComplete && !s.HasAvailableWorker(r, fsm.NewVersion, nil) {
		out.Waiting = "no worker of " + r.Target() + " is available, so new sessions go to the old version"
	}
	return out
}
