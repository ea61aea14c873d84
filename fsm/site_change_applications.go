package fsm

import (
	"slices"
	"strings"
)

// checkApplications returns an unchanged item of shared.applications that would no longer apply to a site, and
// the way out, or "". The operator's file has these hosts, so they are not carried over.
func (c *siteChange) checkApplications() (orphan string) {
	var paths, balancers []string
	for _, a := range c.before.Settings().Applications {
		if len(a.Hosts) > 0 {
			paths = append(paths, a.Context)
		}
	}
	for _, site := range slices.Concat(c.before.Settings().Sites, c.after.Settings().Sites) {
		balancers = append(balancers, site.Balancer)
	}
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	for _, balancer := range slices.Compact(slices.Sorted(slices.Values(balancers))) {
		if slices.EqualFunc(c.before.SitesOf(balancer), c.after.SitesOf(balancer), siteFields.same) {
			continue
		}
		for _, path := range paths {
			for _, r := range c.succession(balancer, Path(path)).renamings() {
				was := c.before.Application(Path(path), r.from, balancer)
				is := c.after.Application(Path(path), r.to, balancer)
				hadOwnItem := len(was.Hosts) > 0
				hasOwnItem := len(is.Hosts) > 0 || is.Balancer != ""
				if hadOwnItem && !hasOwnItem && c.keepsItem(was) {
					return "the item of shared.applications for " + was.Hosts[0] + path + ", which would no longer apply to the balancer " + balancer +
						"; in the same change, remove it or " + c.itemRemedy(Path(path), r.to, balancer)
				}
			}
		}
	}
	return ""
}

// itemRemedy describes how an item can apply to a context with the given aliases after the change.
func (c *siteChange) itemRemedy(path Path, aliases []string, balancer string) string {
	names := filtered(aliases, func(alias string) bool { return !c.after.IsNameOfAnotherSite(alias, path, aliases, balancer) })
	if len(names) == 0 {
		return "add an item with that context and balancer"
	}
	return "add one of these names to its hosts: " + strings.Join(names[:min(5, len(names))], ", ")
}

func (c *siteChange) keepsItem(item *Application) bool {
	return slices.ContainsFunc(c.after.Settings().Applications, func(a Application) bool {
		return a.Context == item.Context && a.Balancer == item.Balancer && slices.Equal(a.Hosts, item.Hosts)
	})
}

// A renaming has the aliases of a context before and after a change of shared.sites.
type renaming struct{ from, to []string }

func (s succession) renamings() (list []renaming) {
	added := s.added()
	for _, old := range s.from {
		successors := s.successorsOf(old)
		if len(successors) == 0 {
			successors = added
		}
		for _, v := range successors {
			list = append(list, renaming{old.hosts, v.hosts})
		}
	}
	if len(s.from) > 0 && len(s.to) > 0 {
		return list
	}
	for _, v := range slices.Concat(s.from, s.to) {
		for _, r := range s.workers {
			switch source := r.vhostFor(v.hosts); {
			case source.contextStatus(s.path) == 0:
			case s.isFirstDeclaration():
				list = append(list, renaming{source.Aliases, v.hosts})
			default:
				list = append(list, renaming{v.hosts, source.Aliases})
			}
		}
	}
	return list
}
