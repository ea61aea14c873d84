package clusterstatus

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// An exposure is a way by which new visitors reach a version that must get no new sessions. They start a
// session in another application of the same worker, the entrance, and send its cookie to both. A request
// does not show the path of a cookie, so routing cannot distinguish them from the version's own sessions.
type exposure struct {
	balancer    string
	application appid.ID
	entrance    fsm.Path
	version     closedVersion
}

// A closedVersion is the reason why a version gets no new sessions, as an adjective.
type closedVersion string

const (
	withheldVersion closedVersion = "withheld" // the new version of a rollout at 0%
	replacedVersion closedVersion = "replaced" // the old version of a rollout at 100%
	losingVersion   closedVersion = "losing"   // after a rollback, or the end of a rollout
)

// A workerHost is a virtual host of a worker.
type workerHost struct {
	node  *fsm.Node
	vhost *fsm.VHost
}

func (h workerHost) site(s *fsm.State) string {
	return appid.MainHost(s, h.vhost.Aliases, h.node.Route, h.node.Config.Host)
}

// exposures holds the workers of each exposure.
type exposures map[exposure][]workerHost

func (e exposures) sorted() []exposure {
	return slices.SortedFunc(maps.Keys(e), func(a, b exposure) int {
		return cmp.Or(a.application.Compare(b.application), cmp.Compare(a.balancer, b.balancer),
			cmp.Compare(a.entrance, b.entrance), cmp.Compare(a.version, b.version))
	})
}

// findExposures returns the exposures on some workers of s. The table supplies their cookies and their health.
func findExposures(s *fsm.State, t *route.Table, workers []*fsm.Node) exposures {
	found := exposures{}
	for _, h := range hostsOf(workers) {
		for _, x := range h.exposures(s, t) {
			found[x] = append(found[x], h)
		}
	}
	return found
}

func (h workerHost) exposures(s *fsm.State, t *route.Table) (list []exposure) {
	contexts := h.vhost.Contexts
	if len(contexts) < 2 {
		return nil
	}
	for i := range contexts {
		c := &contexts[i]
		version := h.whyClosed(s, c)
		if version == "" || eligibility.InRecord(h.node, c).Has(eligibility.Held|eligibility.Stopped) {
			continue
		}
		for k := range contexts {
			entrance := &contexts[k]
			if k != i && t.SharesCookie(h.node.Route, h.vhost.ID, entrance.Path, c.Path) && h.startsSessions(s, t, entrance) {
				list = append(list, exposure{h.node.Config.Balancer, appid.ID{Host: h.site(s), Path: c.Path}, entrance.Path, version})
			}
		}
	}
	return list
}

// whyClosed returns why a rollout keeps new sessions away from a context of h, or "".
func (h workerHost) whyClosed(s *fsm.State, c *fsm.Context) closedVersion {
	if c.Hold.Mode != fsm.HoldNone && h.hasLost(s, c) {
		return losingVersion
	}
	r := s.RolloutOn(h.node, h.vhost.Aliases, c.Path)
	switch {
	case r == nil:
		return ""
	case r.Percent() == 0 && r.VersionOf(h.node) == fsm.NewVersion:
		return withheldVersion
	case r.Percent() == 100 && r.VersionOf(h.node) == fsm.OldVersion:
		return replacedVersion
	}
	return ""
}

// hasLost reports whether a context has lost a rollout, even if an operator's drain hides that of the rollout.
func (h workerHost) hasLost(s *fsm.State, c *fsm.Context) bool {
	isOwnAlias := func(alias string) bool { return appid.ID{Host: alias, Path: c.Path}.Selects(h.vhost.Aliases, c.Path) }
	return c.Hold.IsByRollout() || slices.ContainsFunc(s.LosingAliases(h.node.Route, h.node.Config.Balancer, c.Path), isOwnAlias)
}

// startsSessions reports whether a context of h normally receives new sessions.
func (h workerHost) startsSessions(s *fsm.State, t *route.Table, c *fsm.Context) bool {
	o := t.ObstaclesOn(s, h.node)(h.vhost, c)
	return o.IsAvailable() && !o.Has(eligibility.Standby) && h.whyClosed(s, c) == ""
}

// hasSafeWorker reports whether a worker in the site and balancer of x starts sessions at a path, and
// thereby exposes no version.
func (x exposure) hasSafeWorker(s *fsm.State, t *route.Table, path fsm.Path) bool {
	isEntrance := func(other exposure) bool { return other.entrance == path }
	for _, n := range s.Nodes() {
		if n.Config.Balancer != x.balancer {
			continue
		}
		for i := range n.VHosts {
			h := workerHost{n, &n.VHosts[i]}
			at := slices.IndexFunc(h.vhost.Contexts, func(c fsm.Context) bool { return c.Path == path })
			if at < 0 || h.site(s) != x.application.Host {
				continue
			}
			if h.startsSessions(s, t, &h.vhost.Contexts[at]) && !slices.ContainsFunc(h.exposures(s, t), isEntrance) {
				return true
			}
		}
	}
	return false
}

func hostsOf(workers []*fsm.Node) (hosts []workerHost) {
	for _, n := range workers {
		for i := range n.VHosts {
			hosts = append(hosts, workerHost{n, &n.VHosts[i]})
		}
	}
	return hosts
}

// findDrainedEntrances returns the workers on which only an operator's drain of an entrance keeps its visitors from
// a version that should get them. It omits drains that prevent an exposure. The keys have no version.
func findDrainedEntrances(s *fsm.State, t *route.Table, workers []*fsm.Node) exposures {
	found := exposures{}
	for _, h := range hostsOf(workers) {
		for _, entrance := range h.vhost.Contexts {
			if !h.isOnlyDrained(s, t, &entrance) {
				continue
			}
			behind := h.contextsBehind(t, entrance.Path)
			if slices.ContainsFunc(behind, func(c *fsm.Context) bool { return h.whyClosed(s, c) != "" && c.Hold.Mode != fsm.HoldAll }) {
				continue
			}
			for _, c := range behind {
				if h.startsSessions(s, t, c) {
					x := exposure{balancer: h.node.Config.Balancer, application: appid.ID{Host: h.site(s), Path: c.Path}, entrance: entrance.Path}
					found[x] = append(found[x], h)
				}
			}
		}
	}
	return found
}

// isOnlyDrained reports whether a context of h would start sessions without an operator's drain on this worker.
func (h workerHost) isOnlyDrained(s *fsm.State, t *route.Table, c *fsm.Context) bool {
	if c.Hold.Mode != fsm.HoldDrain || c.Hold.All || h.hasLost(s, c) {
		return false
	}
	released := *c
	released.Hold = fsm.Hold{}
	return h.startsSessions(s, t, &released)
}

// contextsBehind returns the other contexts of h that get the session cookie of an entrance.
func (h workerHost) contextsBehind(t *route.Table, entrance fsm.Path) (list []*fsm.Context) {
	for i, c := range h.vhost.Contexts {
		if c.Path != entrance && t.SharesCookie(h.node.Route, h.vhost.ID, entrance, c.Path) {
			list = append(list, &h.vhost.Contexts[i])
		}
	}
	return list
}

// rolloutThatNeeds returns a rollout whose rollback would lead visitors through an entrance of the hosts, or nil.
func rolloutThatNeeds(s *fsm.State, t *route.Table, hosts []workerHost, entrance fsm.Path) *fsm.Rollout {
	for _, h := range hosts {
		for _, c := range h.vhost.Contexts {
			r := s.RolloutOn(h.node, h.vhost.Aliases, c.Path)
			if r == nil || r.State == fsm.RolloutRolledBack {
				continue
			}
			isWayBack := r.VersionOf(h.node) == fsm.OldVersion && h.whyClosed(s, &c) != losingVersion
			if isWayBack && (c.Path == entrance || t.SharesCookie(h.node.Route, h.vhost.ID, entrance, c.Path)) {
				return r
			}
		}
	}
	return nil
}
