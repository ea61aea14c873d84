package mcmp

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/resyncfile"
)

// Without a quorum, a worker can register an address that the log has for another worker. After a restart, the
// replica would send it the other worker's requests. It therefore saves the stored contexts that the new worker
// lacks, and starts with local records in which they are stopped.
//
// A worker that has only left or moved stays in service: it may have returned, and otherwise its requests fail over.

// findDisplaced returns the displaced contexts. An earlier one remains so until its address has the application again.
func (s *Server) findDisplaced(earlier []resyncfile.Displaced) (list []resyncfile.Displaced) {
	localRoutes := s.registrations.routesThat((*registration).isLocal)
	if len(localRoutes) == 0 {
		return nil
	}
	wasDisplaced := map[resyncfile.Displaced]bool{}
	for _, d := range earlier {
		wasDisplaced[d] = true
	}
	local := s.cfg.Local()
	for _, n := range s.cfg.State().Nodes() {
		if n.Config.Fixed { // many static workers can share an address
			continue
		}
		occupants := local.NodesAt(n.Config.Host, n.Config.Port)
		isTaken := slices.ContainsFunc(occupants, func(o *fsm.Node) bool { return o.Route != n.Route && slices.Contains(localRoutes, o.Route) })
		if !isTaken && len(earlier) == 0 {
			continue
		}
		for _, c := range contextsOf(n) {
			d := resyncfile.Displaced{Worker: n.Route, Since: n.Since, Alias: c.aliases[0], Path: c.path}
			hasApplication := func(o *fsm.Node) bool { return runsSameApplication(local, o, n, c) }
			if (isTaken || wasDisplaced[d]) && !slices.ContainsFunc(occupants, hasApplication) {
				list = append(list, d)
			}
		}
	}
	return list
}

// runsSameApplication reports whether a worker runs the application that the owner has as the context c.
func runsSameApplication(st *fsm.State, worker, owner *fsm.Node, c believedContext) bool {
	return worker.Config.Balancer == owner.Config.Balancer && slices.ContainsFunc(contextsOf(worker), func(x believedContext) bool {
		if x.path != c.path || x.status == fsm.Stopped {
			return false
		}
		if st.Settings().UseAlias == "false" {
			return true
		}
		x.aliases = st.DistinctAliases(x.aliases, worker.Route)
		return slices.ContainsFunc(st.DistinctAliases(c.aliases, owner.Route), x.hasAlias)
	})
}

// stopDisplaced stops the contexts in the local copy, unless the log has a later registration of their worker.
func (s *Server) stopDisplaced(list []resyncfile.Displaced) {
	for _, d := range list {
		n := localstate.Live(s.cfg.Local(), d.Worker)
		if n == nil || n.Since != d.Since || n.AsRegistered().Context(d.Alias, d.Path) == nil {
			continue
		}
		s.registrations.setRequested(d.Worker, true)
		stop := fsm.Command{
			Op: fsm.OpStop, Origin: fsm.FromWorker, Source: n.Source, Route: d.Worker,
			Aliases: []string{d.Alias}, Contexts: []fsm.Path{d.Path},
			Reason: "another worker has registered its address",
		}
		if err := s.applyLocally(stop); err == nil {
			s.log.Info("stopping a context until its worker registers again", "worker", string(d.Worker), "context", string(d.Path), "reason", stop.Reason)
		}
	}
}
