package appid

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// OfRollout returns the selector for a rollout of s.
func OfRollout(s *fsm.State, r *fsm.Rollout) ID {
	if r.Alias == "" && slices.ContainsFunc(s.RolloutsAt(r.Path), func(other *fsm.Rollout) bool { return other.Alias != "" }) {
		return ID{DefaultHost, r.Path}
	}
	return ID{r.Alias, r.Path}
}

// OfLiveVersion returns the selector for a live version of s.
func OfLiveVersion(s *fsm.State, v *fsm.LiveVersion) ID {
	if v.Alias == "" && slices.ContainsFunc(s.LiveVersionsAt(v.Path), func(other *fsm.LiveVersion) bool { return other.Alias != "" }) {
		return ID{DefaultHost, v.Path}
	}
	return ID{v.Alias, v.Path}
}

// InBalancer returns the name of an application for messages, with a balancer unless that is "".
func InBalancer(name, balancer string) string {
	if balancer == "" {
		return name
	}
	return name + " (balancer " + balancer + ")"
}

// Qualifier returns the balancer of an application if another balancer has the same selector, and otherwise "".
func Qualifier(s *fsm.State, id ID, balancer string) string {
	if s.IsInOtherBalancer(id.Path, id.Host, balancer) {
		return balancer
	}
	return ""
}

// RolloutQualifier returns the Qualifier of the application of r.
func RolloutQualifier(s *fsm.State, r *fsm.Rollout) string {
	return Qualifier(s, ID{r.Alias, r.Path}, r.Balancer)
}

// HasTwin reports whether another balancer has, or has recently had, the application of r under the same name.
func HasTwin(s *fsm.State, r *fsm.Rollout) bool {
	return slices.ContainsFunc(recentAt(s, r.Path), func(d recent) bool {
		return d.balancer != r.Balancer && (d.Site == r.Alias || d.hasAlias(r.Alias))
	})
}

// Choice returns the arguments that select an application, with a balancer unless that is "".
func Choice(name, balancer string) string {
	if balancer == "" {
		return name
	}
	return name + " --balancer " + balancer
}

// Ambiguous returns the error for a selector that matches several deployments. Each choice is a result of Choice.
func Ambiguous(selector ID, choices []string) error {
	const limit = 10
	return fmt.Errorf("%s matches several applications, so specify one: %s", selector, textfmt.Some(choices, limit))
}

// SelectRollouts returns the rollouts of s that a selector matches. Its host can be any alias of the
// application. Several balancers can have a match.
func SelectRollouts(s *fsm.State, id ID) []*fsm.Rollout {
	return slices.DeleteFunc(slices.Clone(s.RolloutsAt(id.Path)), func(r *fsm.Rollout) bool {
		return !slices.Contains(selectRolloutsIn(s, id, r.Balancer), r)
	})
}

func selectRolloutsIn(s *fsm.State, id ID, balancer string) (list []*fsm.Rollout) {
	all := slices.DeleteFunc(slices.Clone(s.RolloutsAt(id.Path)), func(r *fsm.Rollout) bool { return r.Balancer != balancer })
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
