package appid

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// OfRollout returns the selector for a rollout of s.
func OfRollout(s *fsm.State, r *fsm.Rollout) ID {
	if r.Alias == "" && len(s.RolloutsAt(r.Path)) > 1 {
		return ID{DefaultHost, r.Path}
	}
	return ID{r.Alias, r.Path}
}

// SelectRollouts returns the rollouts of s that a selector matches. Its host can be any alias of the
// application.
func SelectRollouts(s *fsm.State, id ID) (list []*fsm.Rollout) {
	all := s.RolloutsAt(id.Path)
	if id.Host == "" {
		return all
	}
	if i := slices.IndexFunc(all, func(r *fsm.Rollout) bool { return r.Alias == id.Host }); i >= 0 {
		return all[i : i+1]
	}
	if !IsSiteName(id.Host) {
		return slices.DeleteFunc(slices.Clone(all), func(r *fsm.Rollout) bool { return IsSiteName(r.Alias) })
	}
	var deployments []Deployment
	for _, n := range s.Nodes() {
		deployments = append(deployments, DeploymentsOf(n, id.Path)...)
	}
	for _, d := range closestTo(id.Host, deployments) {
		r := s.RolloutOn(s.Node(d.Worker), d.Aliases, id.Path)
		if r != nil && !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	return list
}
