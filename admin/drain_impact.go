package admin

import (
	"slices"
	"strings"
)

// Without names the applications that new users would not reach if a worker took none of them: those that it offers
// and no other worker serves. path and alias limit that to one application of the worker; "" is any.
func (l *Workers) Without(route, path, alias string) (names []string) {
	at := slices.IndexFunc(l.Workers, func(w Worker) bool { return w.Route == route })
	if at < 0 {
		return nil
	}
	own, left := &l.Workers[at], map[string][]*Context{} // by path: what no other worker is known to serve
	for i := range own.Contexts {
		c := &own.Contexts[i]
		everywhere := c.Hold != nil && c.Hold.AllWorkers // who closed it on all workers knows that nobody gets there
		if c.Status == "ENABLED" && !everywhere && (path == "" || c.Path == path) && (alias == "" || c.hasAlias(alias)) {
			left[c.Path] = append(left[c.Path], c)
		}
	}
	for i := range l.Workers {
		w := &l.Workers[i]
		if i == at || !w.Usable || w.Balancer != own.Balancer {
			continue
		}
		for k := range w.Contexts {
			if c := &w.Contexts[k]; c.Effective == "ENABLED" && len(left[c.Path]) > 0 {
				left[c.Path] = slices.DeleteFunc(left[c.Path], func(mine *Context) bool { return l.AnyHost || c.sharesHost(mine) })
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

// sharesHost says whether some users find two contexts at the same host. One without aliases is for all hosts.
func (c *Context) sharesHost(o *Context) bool {
	return len(c.Aliases) == 0 || len(o.Aliases) == 0 || slices.ContainsFunc(c.Aliases, o.hasAlias)
}
