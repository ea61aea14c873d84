package clusterstatus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// A withdrawal is the drain or hold of a worker. A non-empty path or alias limits it.
type withdrawal struct {
	worker fsm.JVMRoute
	path   fsm.Path
	alias  string
}

func withdrawalOf(c *fsm.Command) withdrawal { return withdrawal{c.Route, c.Context, c.Alias} }

func (x withdrawal) covers(d route.Deployment) bool {
	isAlias := func(name string) bool { return strings.EqualFold(name, x.alias) }
	if d.Node.Route != string(x.worker) {
		return false
	}
	coversPath := x.path == "" || x.path == d.Context.Path
	return coversPath && (x.alias == "" || slices.ContainsFunc(d.Aliases(), isAlias))
}

// lostBy returns the applications of x that are lost if x takes effect in s, and the other workers are drained too.
func (w View) lostBy(s *fsm.State, x withdrawal, others []string) (names []appid.ID) {
	drains := []fsm.Command{{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: x.worker, Context: x.path, Alias: x.alias}}
	for _, name := range others {
		drains = append(drains, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: fsm.JVMRoute(name), Context: x.path})
	}
	for _, l := range w.whatIf(s, s.PreviewAll(drains)) {
		if l.deployment != nil && x.covers(*l.deployment) {
			names = append(names, l.name)
		}
	}
	return names
}

// UnservedWithout returns the paths of a worker's applications that depend on it and the other workers. A
// non-empty path or alias selects some. The worker can already be drained or held.
func (w View) UnservedWithout(worker fsm.JVMRoute, path fsm.Path, alias string, others ...string) (paths []string) {
	if w.HasTwin(worker, others...) {
		return nil
	}
	s := w.Table.State()
	intent := cmp.Or(s.Intent(worker), new(fsm.Intent))
	var releases []fsm.Command // without any, the state keeps its routing table
	if intent.Hold != (fsm.Hold{}) || len(intent.Contexts) > 0 {
		releases = append(releases, fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: worker})
	}
	for _, h := range intent.Contexts {
		releases = append(releases, fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: worker, Context: h.Path})
	}
	for _, name := range w.lostBy(s.PreviewAll(releases), withdrawal{worker, path, alias}, others) {
		paths = append(paths, string(name.Path))
	}
	return slices.Compact(paths)
}

// CheckKeep returns why the drain or hold c would leave an application with fewer than keep workers, or "".
// The other workers count as drained too.
func (w View) CheckKeep(c *fsm.Command, keep int, others []string) string {
	describe := func(name appid.ID, left int) string {
		return fmt.Sprintf("%s would have %s, and must keep %d", name, textfmt.Plural(left, "available worker", "available workers"), keep)
	}
	isCovered := true
	for _, s := range w.availabilityIn(w.Table).substitutesFor(withdrawalOf(c)) {
		for _, name := range others {
			delete(s.fit, name)
		}
		if len(s.fit) < keep {
			return describe(s.application, len(s.fit)) + s.describeUnfit()
		}
		isCovered = isCovered && s.coverAllRequests()
	}
	if isCovered {
		return "" // the usual case, which needs no further routing tables
	}
	// A substitute may serve only some of the clients, such as those of one host name.
	if lost := w.lostBy(w.Table.State(), withdrawalOf(c), others); len(lost) > 0 {
		return describe(lost[0], 0)
	}
	return ""
}

// substitutes holds the workers that are in service for the requests of another worker's context, by name.
type substitutes struct {
	application appid.ID
	fit         map[string]bool
	unfit       map[string]eligibility.Obstacles
	groups      [][]route.Deployment // see peersOf
}

// coverAllRequests reports whether every request that reaches the context also reaches a fit substitute.
func (s substitutes) coverAllRequests() bool {
	isFit := func(d route.Deployment) bool { return d.Enabled && s.fit[d.Node.Route] }
	return !slices.ContainsFunc(s.groups, func(group []route.Deployment) bool { return !slices.ContainsFunc(group, isFit) })
}

func (s substitutes) describeUnfit() string {
	if len(s.unfit) == 0 {
		return ""
	}
	first := slices.MinFunc(slices.Collect(maps.Keys(s.unfit)), textfmt.Natural)
	return " (" + first + " does not count, because " + s.unfit[first].WhyNot(eligibility.Obstacles.CanReplace) + ")"
}

// substitutesFor returns the substitutes for each context that x takes out of service.
func (a availability) substitutesFor(x withdrawal) (list []substitutes) {
	isInService := func(o across) bool { return (o.all & eligibility.Replicated).CanServe() }
	var targets []route.Deployment
	for d := range a.table.Deployments() {
		if x.covers(d) && isInService(a.obstaclesOf(d)) {
			targets = append(targets, d)
		}
	}
	peers := peersOf(a.table, targets)
	addUpdatedPeers(a.table, targets, peers)
	for _, target := range targets {
		s := substitutes{target.Context.ID(), map[string]bool{}, map[string]eligibility.Obstacles{}, peers[target.Context]}
		for _, d := range slices.Concat(s.groups...) {
			switch o := a.obstaclesOf(d); {
			case d.Node == target.Node || !a.table.State().ShareBalancer(d.Node.Record(), target.Node.Record()) || !isInService(o):
			case a.isNoWorse(d, target):
				s.fit[d.Node.Route] = true
			default:
				s.unfit[d.Node.Route] = o.some
			}
		}
		list = append(list, s)
	}
	return list
}

// isNoWorse reports whether d can replace the target. The substitute for a broken worker need not be reliable.
func (a availability) isNoWorse(d, target route.Deployment) bool {
	own, other := a.obstaclesOf(d), a.obstaclesOf(target)
	switch {
	case own.all.Has(eligibility.Silent): // it serves nobody, unlike most other last resorts
		return other.all.Has(eligibility.Silent) || other.grade() == useless
	case own.grade() != available || other.grade() != available:
		return own.grade() >= other.grade()
	}
	// Both fail on some replicas, which must be the same.
	reachable := a.workers[fsm.JVMRoute(d.Node.Route)].reachable
	for replica, reaches := range a.workers[fsm.JVMRoute(target.Node.Route)].reachable {
		if reaches && !reachable[replica] {
			return false
		}
	}
	return own.some.AssumingReachable().CanReplace()
}

// peersOf returns for each target the groups of contexts with which it shares requests. A target that no
// request reaches, such as one in an idle balancer, has one group: the contexts with a common alias.
func peersOf(t *route.Table, targets []route.Deployment) map[*route.Context][][]route.Deployment {
	peers := map[*route.Context][][]route.Deployment{}
	paths := map[fsm.Path]bool{}
	for _, d := range targets {
		peers[d.Context] = nil
		paths[d.Context.Path] = true
	}
	// Without a worker at the paths, every sample request fails, and lists the contexts that it matches.
	for _, u := range t.Unserved(func(d route.Deployment) bool { return !paths[d.Context.Path] }) {
		for _, d := range u.Deployments {
			if known, isTarget := peers[d.Context]; isTarget {
				peers[d.Context] = append(known, u.Deployments)
			}
		}
	}
	idle := map[fsm.Path][]route.Deployment{}
	for _, d := range targets {
		if peers[d.Context] == nil {
			peers[d.Context] = make([][]route.Deployment, 1)
			idle[d.Context.Path] = append(idle[d.Context.Path], d)
		}
	}
	for d := range t.Deployments() {
		for _, target := range idle[d.Context.Path] {
			isShared := func(host string) bool { return slices.Contains(target.Hosts(), host) }
			mergesSites := ignoresHosts(t) && len(t.State().SitesOf(target.Balancer())) == 0
			matchesAnyHost := mergesSites || d.Hosts() == nil || target.Hosts() == nil
			if matchesAnyHost || slices.ContainsFunc(d.Hosts(), isShared) {
				peers[target.Context][0] = append(peers[target.Context][0], d)
			}
		}
	}
	return peers
}

// addUpdatedPeers adds the contexts that replace a target in a rolling deployment to each of its groups. They share
// no requests with it if the deployment adds the first alias, which could then never drain its last worker.
func addUpdatedPeers(t *route.Table, targets []route.Deployment, peers map[*route.Context][][]route.Deployment) {
	s := t.State()
	if len(s.Rolls()) == 0 {
		return
	}
	byPath := map[fsm.Path][]route.Deployment{}
	for _, target := range targets {
		byPath[target.Context.Path] = append(byPath[target.Context.Path], target)
	}
	updated := map[*route.Context][]route.Deployment{}
	for d := range t.Deployments() {
		for _, target := range byPath[d.Context.Path] {
			other := d.Node.Record()
			replaces := func(v fsm.VHost) bool {
				return slices.Equal(v.Aliases, d.Aliases()) && s.ReplacesInRoll(target.Node.Record(), target.Aliases(), other, &v)
			}
			if slices.ContainsFunc(other.VHosts, replaces) {
				updated[target.Context] = append(updated[target.Context], d)
			}
		}
	}
	for target, list := range updated {
		for i, group := range peers[target] {
			peers[target][i] = slices.Concat(group, list)
		}
	}
}

// unfitSubstitutes lists the workers that the state machine must not count when it checks x again.
func (a availability) unfitSubstitutes(x withdrawal) (list []fsm.JVMRoute) {
	for _, s := range a.substitutesFor(x) {
		for name := range s.unfit {
			list = append(list, fsm.JVMRoute(name))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
