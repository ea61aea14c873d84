package clusterstatus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// An exposure is a way by which new visitors reach a version that must get no new sessions: they start a session in
// another application of its worker, the entrance. Routing avoids such workers, unless the entrance has no other.
type exposure struct {
	entrance
	closed      fsm.Path
	isInRollout bool
}

// An entrance is an application, or one version of it if it has a rollout of its own.
type entrance struct {
	balancer string
	id       appid.ID
	version  fsm.Version
}

// findExposures returns the workers of each exposure.
func findExposures(s *fsm.State, t *route.Table) map[exposure][]string {
	if !s.HasVersions() {
		return nil
	}
	found, paths := map[exposure][]string{}, map[fsm.Path]bool{}
	forEachContext(s, func(n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		closed := t.ClosedNeighbor(n.Route, v.ID, c.Path)
		if closed != nil && startsSessions(s, t, n, v, c) {
			x := exposure{entranceOf(s, n, v, c), closed.Path, closed.IsInRollout()}
			found[x] = append(found[x], string(n.Route))
			paths[c.Path] = true
		}
	})
	hasSafeWorker := map[entrance]bool{}
	forEachContext(s, func(n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		if paths[c.Path] && t.ClosedNeighbor(n.Route, v.ID, c.Path) == nil && startsSessions(s, t, n, v, c) {
			hasSafeWorker[entranceOf(s, n, v, c)] = true
		}
	})
	maps.DeleteFunc(found, func(x exposure, _ []string) bool { return hasSafeWorker[x.entrance] })
	return found
}

func forEachContext(s *fsm.State, visit func(*fsm.Node, *fsm.VHost, *fsm.Context)) {
	for _, n := range s.Nodes() {
		for i := range n.VHosts {
			for k := range n.VHosts[i].Contexts {
				visit(n, &n.VHosts[i], &n.VHosts[i].Contexts[k])
			}
		}
	}
}

func entranceOf(s *fsm.State, n *fsm.Node, v *fsm.VHost, c *fsm.Context) entrance {
	e := entrance{balancer: n.Config.Balancer, id: appid.ID{Host: appid.MainHost(s, v.Aliases, n.Route, n.Config.Host), Path: c.Path}}
	if r := s.RolloutOn(n, v.Aliases, c.Path); r != nil {
		e.version = r.VersionOf(n)
	}
	return e
}

// startsSessions reports whether a context can receive new sessions.
func startsSessions(s *fsm.State, t *route.Table, n *fsm.Node, v *fsm.VHost, c *fsm.Context) bool {
	r := s.RolloutOn(n, v.Aliases, c.Path)
	isReplaced := r != nil && r.Percent() == 100 && r.VersionOf(n) == fsm.OldVersion
	return !isReplaced && t.ObstaclesOn(s, n)(v, c).IsAvailable()
}

// maxExposures limits the exposures that are described.
const maxExposures = 10

func exposureProblems(a *analysis) []api.Problem {
	return describeExposures(findExposures(a.State, a.Table))
}

func describeExposures(found map[exposure][]string) (list []api.Problem) {
	for x, workers := range found {
		slices.SortFunc(workers, textfmt.Natural)
		closed := appid.ID{Host: x.id.Host, Path: x.closed}
		summary := fmt.Sprintf("new visitors can reach a version of %s that must get no new sessions", closed)
		remedy := fmt.Sprintf("Start or release %s on a worker with the other version of %s, or give one of the applications another cookie name.", x.id.Path, x.closed)
		if !x.isInRollout { // a hold would block the rollout, or its rollback
			hold := textfmt.Command("quorate", "hold").Operands(slices.Compact(workers)...).Flag("--context", closed.String())
			remedy += fmt.Sprintf(" Or, to move the existing sessions of that version too, run `%s`.", hold)
		}
		list = append(list, api.Problem{
			Code:    problem.VersionExposed,
			Context: string(x.closed),
			Alias:   closed.Host,
			Host:    closed.Host,
			Summary: summary,
			Detail:  fmt.Sprintf("%s, with the session cookie of %s on %s; no other worker can take over %[2]s", summary, x.id.Path, textfmt.Some(workers, 5)),
			Remedy:  remedy,
		})
	}
	slices.SortFunc(list, func(a, b api.Problem) int { return cmp.Compare(a.Detail, b.Detail) })
	return list[:min(len(list), maxExposures)]
}

// RolloutWarnings describes why the new sessions do not follow a rollout of s, with the remedies.
func RolloutWarnings(s *fsm.State, t *route.Table, r *fsm.Rollout) (list []string) {
	found := findExposures(s, t)
	maps.DeleteFunc(found, func(x exposure, workers []string) bool {
		isInvolved := x.closed == r.Path || x.id.Path == r.Path
		return !isInvolved || r.ContextOn(s.Node(fsm.JVMRoute(workers[0]))) == nil
	})
	for _, p := range describeExposures(found) {
		list = append(list, "Warning: "+p.Detail+". "+p.Remedy)
	}
	if list == nil { // otherwise, the remedies name these drains
		list = entranceWarnings(s, t, r)
	}
	return append(list, weightWarnings(s, r)...)
}

// entranceWarnings explains why workers of the new version get none of the visitors of an entrance.
func entranceWarnings(s *fsm.State, t *route.Table, r *fsm.Rollout) (list []string) {
	forEachContext(s, func(n *fsm.Node, v *fsm.VHost, c *fsm.Context) {
		isNew := r.Percent() > 0 && r.VersionOf(n) == fsm.NewVersion && r.Covers(n.Config.Balancer, v.Aliases)
		isDrained := c.Path != r.Path && c.Hold.Mode == fsm.HoldDrain && !c.Hold.All
		if isNew && isDrained && t.SharesCookie(n.Route, v.ID, c.Path, r.Path) {
			release := textfmt.Command("quorate", "release").Operands(string(n.Route)).Flag("--context", r.Alias+string(c.Path))
			list = append(list, fmt.Sprintf("Warning: visitors who open %s first do not reach %s on %s, where %[1]s is drained. To end that drain, run `%[4]s`.",
				c.Path, r.Path, n.Route, release))
		}
	})
	return list[:min(len(list), maxExposures)]
}

// weightWarnings explains why workers of the new version get no visitors at any step.
func weightWarnings(s *fsm.State, r *fsm.Rollout) (list []string) {
	for _, n := range s.Nodes() {
		isNew := r.ContextOn(n) != nil && r.VersionOf(n) == fsm.NewVersion
		if r.State != fsm.RolloutRolledBack && isNew && s.WeightOf(n.Route) == 0 {
			list = append(list, fmt.Sprintf("Warning: %s has a weight of 0%%, so it gets no new visitors while another worker is available. To change that, run `%s`.",
				n.Route, textfmt.Command("quorate", "workers", "weight").Operands(string(n.Route), "100%")))
		}
	}
	return list[:min(len(list), maxExposures)]
}
