package clusterstatus

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// Impact returns the sorted applications whose clients can start a session in the state before, but not
// in the state after. It compares the routing tables of both, and assumes that the workers stay as
// reachable as they are. A worker that only the second state has counts as reachable.
func (w View) Impact(before, after *fsm.State) []appid.ID {
	unreachable := map[string]bool{}
	for _, n := range w.Table.Nodes() {
		unreachable[n.Route] = !w.IsReachable(fsm.JVMRoute(n.Route))
	}
	was, is := serviceOf(before, unreachable), serviceOf(after, unreachable)
	lost := map[appid.ID]bool{}
	for name, id := range is.unserved {
		_, wasUnserved := was.unserved[name]
		if len(was.available[id]) > 0 && !wasUnserved {
			lost[name] = true
		}
	}
	for id := range was.available {
		if !was.isHeld(id) && (is.isHeld(id) || !is.hasReplacement(id)) {
			lost[id] = true
		}
	}
	return slices.SortedFunc(maps.Keys(lost), appid.ID.Compare)
}

// A service describes which applications of a state accept new sessions.
type service struct {
	state     *fsm.State
	available map[appid.ID][]route.Deployment // the contexts that accept new sessions
	unserved  map[appid.ID]appid.ID           // the names under which requests reach no such context, and their applications
}

func serviceOf(s *fsm.State, unreachable map[string]bool) service {
	// Tables that derive from each other share their nodes, so each state needs one of its own.
	table := proxy.TableOf(s)
	isAvailable := func(d route.Deployment) bool { return d.Node.Usable() && !unreachable[d.Node.Route] }
	x := service{state: s, available: map[appid.ID][]route.Deployment{}, unserved: map[appid.ID]appid.ID{}}
	for d := range table.Deployments() {
		if d.Enabled && isAvailable(d) && !s.Withholds(d.Node.Record(), d.Aliases(), d.Context.Path) {
			x.available[d.Context.ID()] = append(x.available[d.Context.ID()], d)
		}
	}
	for _, u := range table.Unserved(isAvailable) {
		if u.Secondary && !hasSiteName(&u) {
			continue
		}
		for _, d := range u.Deployments {
			id := d.Context.ID()
			x.unserved[nameIn(&u, id)] = id
		}
	}
	return x
}

// hasSiteName reports whether one of the hosts of u names a site rather than a worker's machine.
func hasSiteName(u *route.Unserved) bool {
	return slices.ContainsFunc(u.Deployments, func(d route.Deployment) bool {
		n := d.Node.Record()
		return slices.ContainsFunc(u.Hosts, func(host string) bool {
			return appid.IsSiteName(host) && !fsm.IsMachineName(host, n.Route, fsm.CanonicalHost(n.Config.Host))
		})
	})
}

// nameIn returns the identity of an application in u, or another of its names if only that is affected.
func nameIn(u *route.Unserved, id appid.ID) appid.ID {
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
	hasHost := func(d route.Deployment) bool { return slices.ContainsFunc(d.Aliases(), isHost) }
	for other, deployments := range x.available {
		if other.Path == id.Path && slices.ContainsFunc(deployments, hasHost) {
			return true
		}
	}
	return false
}
