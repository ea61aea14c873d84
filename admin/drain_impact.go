package admin

import (
	"slices"
	"strings"
)

// unservedWithout returns the applications that a dry run reports as unserved.
func (s *Server) unservedWithout(route, path, alias string, others ...string) []string {
	if route == "" {
		return nil // an application that is drained on all workers is unavailable on purpose
	}
	if s.cfg.UnservedWithout != nil {
		return s.cfg.UnservedWithout(route, path, alias, others...)
	}
	list := s.cfg.Workers()
	return list.Without(route, path, alias)
}

// Without returns the applications that would be unavailable to new sessions without the given
// worker, because no other worker serves them. If path or alias is not empty, only the matching
// applications are considered.
//
// The result is an estimate, because the list lacks the rules. A replica uses its routing table
// instead; see Config.UnservedWithout and Drain.Unserved.
func (l *Workers) Without(route, path, alias string) (names []string) {
	at := slices.IndexFunc(l.Workers, func(w Worker) bool { return w.Route == route })
	if at < 0 {
		return nil
	}
	// The "left" map holds, by path, the worker's contexts for which no other worker has been found
	// yet.
	own, left := &l.Workers[at], map[string][]*Context{}
	for i := range own.Contexts {
		c := &own.Contexts[i]
		// Skip applications that are held on all workers: they are unavailable on purpose.
		everywhere := c.Hold != nil && c.Hold.AllWorkers
		matchesPath := path == "" || c.Path == path
		isSelected := matchesPath && (alias == "" || c.hasAlias(alias))
		if c.Status == "ENABLED" && !everywhere && isSelected {
			left[c.Path] = append(left[c.Path], c)
		}
	}
	ignoresHosts := l.AnyHost && !own.HasSites
	for i := range l.Workers {
		w := &l.Workers[i]
		if i == at || w.Balancer != own.Balancer {
			continue
		}
		for k := range w.Contexts {
			if c := &w.Contexts[k]; w.ObstaclesOf(c).CanServe() && len(left[c.Path]) > 0 {
				left[c.Path] = slices.DeleteFunc(left[c.Path], func(mine *Context) bool {
					if !ignoresHosts && !c.sharesHost(mine) {
						return false
					}
					// A last resort replaces only a context that is not available either.
					return w.ObstaclesOf(c).IsAvailable() || !own.ObstaclesOf(mine).Observed().IsAvailable()
				})
			}
		}
	}
	for path, contexts := range left {
		if len(contexts) > 0 {
			names = append(names, path)
		}
	}
	slices.Sort(names)
	return names
}

func (c *Context) hasAlias(host string) bool {
	return slices.ContainsFunc(c.Aliases, func(a string) bool { return strings.EqualFold(a, host) })
}

// sharesHost reports whether two contexts have a host name in common. A context without aliases
// matches every host.
func (c *Context) sharesHost(o *Context) bool {
	return len(c.Aliases) == 0 || len(o.Aliases) == 0 || slices.ContainsFunc(c.Aliases, o.hasAlias)
}
