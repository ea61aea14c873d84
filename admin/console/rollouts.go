package console

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/admin/api"
)

// rolloutsPage is the content of the Rollouts page.
type rolloutsPage struct{ api.Status }

// RolloutOver returns a rollout that takes precedence over a live version, or nil.
func (p rolloutsPage) RolloutOver(v api.LiveVersion) *api.Rollout {
	for i, r := range p.Rollouts {
		sharesHost := r.Alias == v.Alias || r.Application == v.Application
		if r.Context == v.Context && r.Balancer == v.Balancer && sharesHost {
			return &p.Rollouts[i]
		}
	}
	return nil
}

// loadRollouts returns the rollouts and the rolling deployments, now or at the time being viewed.
func (c *Console) loadRollouts(q *request) (any, error) {
	s, err := q.viewedStatus()
	return rolloutsPage{s}, err
}

// RolloutAction returns the action on a rollout, such as "pause", or "" if the dialog has another purpose.
func (a *actionDialog) RolloutAction() string {
	if action, ok := strings.CutPrefix(a.Do, "rollout-"); ok {
		return action
	}
	return ""
}

// setRolloutStage determines the stage of an action on a rollout.
func (a *actionDialog) setRolloutStage(s api.Status) {
	balancer := a.Fields.Get("balancer")
	var named, atPath []*api.Rollout
	for i := range s.Rollouts {
		switch r := &s.Rollouts[i]; {
		case balancer != "" && !strings.EqualFold(balancer, r.Balancer):
		case r.Name() == a.Context:
			named = append(named, r)
		case r.Context == a.Context:
			atPath = append(atPath, r)
		}
	}
	if named == nil {
		named = atPath
	}
	if len(named) == 1 {
		a.Rollout = named[0]
	}
	a.IsAmbiguous = len(named) > 1
	a.Stage, a.Leaderless = "ask", s.Cluster.Leader == ""
	if a.Done || (a.Rollout == nil && a.Do != "rollout-start") {
		a.Stage = "done"
	}
}

// Promotion returns the label of the button that promotes the rollout.
func (a *actionDialog) Promotion() string {
	if r := a.Rollout; r.Step < len(r.Steps) {
		return fmt.Sprintf("Promote to %d%%", r.Steps[r.Step])
	}
	return "Complete the rollout"
}

// LeftOut returns the workers of the version that a finish does not choose, or nil for other actions.
func (a *actionDialog) LeftOut() []string {
	switch {
	case a.Do != "rollout-finish":
		return nil
	case a.Rollout.State == "rolled_back":
		return a.Rollout.New.Workers
	}
	return a.Rollout.Old.Workers
}
