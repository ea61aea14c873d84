package clusterstatus

import (
	"maps"
	"reflect"
	"slices"

	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// Impact returns the sorted applications that a change from one state to another takes from their clients.
// Both states must have the same sites, because sites name the applications; see whatif.Change.Impact.
func (w View) Impact(before, after *fsm.State) (names []appid.ID) {
	for _, l := range w.whatIf(before, after) {
		names = append(names, l.name)
	}
	return slices.Compact(names)
}

// A loss is an application whose clients are left without a worker, or with only worse ones.
type loss struct {
	name appid.ID
	// deployment is one of the contexts that the affected requests match. It is nil if there is none, or if
	// the application is still served under the names that its clients probably use.
	deployment *route.Deployment
}

// whatIf compares the routing tables of two states, and returns the losses sorted by name. It assumes that
// the workers stay as healthy as they are, and that a worker which only the second state has is healthy.
func (w View) whatIf(before, after *fsm.State) (losses []loss) {
	// Tables that derive from each other share their nodes, so each state needs one of its own.
	old := w.availabilityIn(proxy.PreviewTableOf(before))
	next := w.availabilityIn(proxy.PreviewTableOf(after))
	var wasRouted, isRouted map[appid.ID]bool
	if !reflect.DeepEqual(before.Settings().Rules, after.Settings().Rules) {
		wasRouted, isRouted = routedApplications(old.table), routedApplications(next.table)
	}
	for least := range old.grades() {
		was, is := old.serviceAt(least), next.serviceAt(least)
		for gap, d := range is.unserved {
			_, wasUnserved := was.unserved[gap]
			switch {
			case wasUnserved || len(was.available[d.Context.ID()]) == 0:
			case gap.isSecondary:
				losses = append(losses, loss{name: gap.name})
			default:
				losses = append(losses, loss{gap.name, &d})
			}
		}
		// The workers of an application that the new rules shut out serve nobody.
		maps.DeleteFunc(is.available, func(id appid.ID, _ []route.Deployment) bool { return wasRouted[id] && !isRouted[id] })
		for id := range was.available {
			if !was.isHeld(id) && (is.isHeld(id) || !is.continues(was, id)) {
				losses = append(losses, loss{name: id})
			}
		}
	}
	losses = append(losses, newlyRefusedHosts(old.table, next.table)...)
	slices.SortFunc(losses, func(a, b loss) int { return a.name.Compare(b.name) })
	return losses
}

// A grade is the strictest question that a context passes. A change harms an application if it lowers the
// grade of its best worker, so one broken worker can give way to another.
type grade int

const (
	useless grade = iota
	lastResort
	available
	reliable
)

func (a across) grade() grade {
	switch {
	case a.some.CanReplace():
		return reliable
	case a.all.IsAvailable():
		return available
	case a.all.CanServe():
		return lastResort
	}
	return useless
}

// grades returns the grades of the contexts that can serve. There is usually only one.
func (a availability) grades() map[grade]bool {
	set := map[grade]bool{}
	for d := range a.table.Deployments() {
		set[a.obstaclesOf(d).grade()] = true
	}
	delete(set, useless)
	return set
}

// routedApplications returns the applications that the rules let some client reach. They are those that would
// be unserved without any worker.
func routedApplications(t *route.Table) map[appid.ID]bool {
	set := map[appid.ID]bool{}
	for _, u := range t.Unserved(func(route.Deployment) bool { return false }) {
		for _, d := range u.Deployments {
			set[d.Context.ID()] = true
		}
	}
	return set
}

// A service describes which applications of a state have a worker of some grade.
type service struct {
	state     *fsm.State
	available map[appid.ID][]route.Deployment // the contexts that have the grade
	unserved  map[gap]route.Deployment
}

// A gap is a name under which requests reach no worker of some grade, with one of the workers that they match.
type gap struct {
	name        appid.ID
	worker      string
	isSecondary bool // see route.Unserved
}

func (a availability) serviceAt(least grade) service {
	hasGrade := func(d route.Deployment) bool { return a.obstaclesOf(d).grade() >= least }
	x := service{state: a.table.State(), available: map[appid.ID][]route.Deployment{}, unserved: map[gap]route.Deployment{}}
	for d := range a.table.Deployments() {
		if hasGrade(d) {
			x.available[d.Context.ID()] = append(x.available[d.Context.ID()], d)
		}
	}
	for _, u := range a.table.Unserved(hasGrade) {
		if u.Secondary && !hasSiteName(x.state, &u) {
			continue
		}
		// The other names of a misrouted application are sampled only while some application is unavailable.
		// That must not rename its gap, which would then seem to be new.
		u.Partial = u.Partial || u.Misrouted
		for _, d := range u.Deployments {
			x.unserved[gap{nameIn(&u, d.Context.ID()), d.Node.Route, u.Secondary}] = d
		}
	}
	return x
}

// hasSiteName reports whether one of the hosts of u names a site rather than a worker's machine.
func hasSiteName(s *fsm.State, u *route.Unserved) bool {
	return slices.ContainsFunc(u.Deployments, func(d route.Deployment) bool {
		n := d.Node.Record()
		return slices.ContainsFunc(u.Hosts, func(host string) bool {
			return appid.IsSiteName(host) && !appid.IsMachineName(s, host, n.Route, n.Config.Host)
		})
	})
}

// nameIn returns the identity of an application in u, or another of its names if only that is affected.
func nameIn(u *route.Unserved, id appid.ID) appid.ID {
	id.Path = fsm.Path(u.Path) // that of the site, if the context is outside it
	i := slices.IndexFunc(u.Hosts, appid.IsSiteName)
	if u.Partial && i >= 0 && !slices.Contains(u.Hosts, id.Host) {
		id.Host = u.Hosts[i]
	}
	return id
}

// isHeld reports whether an application is drained or held on all workers.
func (x service) isHeld(id appid.ID) bool {
	return isHeldOnAllWorkers(x.state, string(id.Path), []string{id.Host})
}

// continues reports whether x still serves the clients of an application of an earlier service. Only its own
// balancer can serve a declared site.
func (x service) continues(was service, id appid.ID) bool {
	earlier := was.available[id]
	if slices.ContainsFunc(earlier, was.isOfSite) {
		return slices.ContainsFunc(x.available[id], x.isOfSite)
	}
	hadNoClients := stateview.SiteThatTakes(was.state, earlier[0].Balancer(), id.Host, id.Path) != nil
	return hadNoClients || x.hasReplacement(id)
}

func (x service) isOfSite(d route.Deployment) bool { return len(x.state.SitesOf(d.Balancer())) > 0 }

// hasReplacement reports whether a context accepts new sessions for the application id. It
// can have another identity, if its worker has further aliases. A wildcard for the domain does not
// count, because the cluster remembers the host name and keeps its requests from other sites.
func (x service) hasReplacement(id appid.ID) bool {
	if len(x.available[id]) > 0 {
		return true
	}
	if x.state.Settings().UseAlias == "false" {
		id.Host = ""
	} else if id.Host == "" {
		return false // the sites that also have its default alias are other applications
	}
	isHost := func(alias string) bool { return id.Host == "" || alias == "*" || fsm.CanonicalHost(alias) == id.Host }
	hasHost := func(d route.Deployment) bool { return !x.isOfSite(d) && slices.ContainsFunc(d.Aliases(), isHost) }
	for other, deployments := range x.available {
		if other.Path == id.Path && slices.ContainsFunc(deployments, hasHost) {
			return true
		}
	}
	return false
}
