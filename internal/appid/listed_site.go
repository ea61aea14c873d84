package appid

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// A ListedSite extends the maintenance of one host name to the names that shared.applications lists with it.
// It only filters requests: health checks continue, because a rolling deployment needs them. The zero value
// includes nothing. A hold from before schema version 10 depends on it, because it has stored no other names.
type ListedSite struct {
	held  ID
	hosts map[string]bool
}

// ListedSiteOf returns the site of a hold. It is empty if a rule selects a balancer by host, because staging and
// production can then have the same aliases.
func ListedSiteOf(s *fsm.State, h *fsm.AppHold) ListedSite {
	held := ID{Host: fsm.CanonicalHost(h.Alias), Path: h.Path}
	if !s.DeclaresHost(held.Host) || s.SiteAt(held.Host, held.Path) != nil || slices.ContainsFunc(s.Settings().Rules, selectsBalancerByHost) {
		return ListedSite{}
	}
	site := ListedSite{held: held, hosts: map[string]bool{}}
	for _, item := range s.Settings().Applications {
		if item.Context != string(held.Path) || !hasAlias(item.Hosts, held.Host) {
			continue
		}
		for _, host := range item.Hosts {
			site.hosts[fsm.CanonicalHost(host)] = true
		}
	}
	return site
}

func hasAlias(aliases []string, name string) bool {
	return slices.ContainsFunc(aliases, func(alias string) bool { return fsm.CanonicalHost(alias) == name })
}

// Includes reports whether a virtual host of n has the held name, and no site name that is not listed with it.
// Such a name can be another tenant's.
func (l ListedSite) Includes(s *fsm.State, n *fsm.Node, aliases []string) bool {
	// The cluster also remembers the machine names of a default virtual host.
	remembersMachines := hasAlias(aliases, "localhost") || hasAlias(aliases, "default-host")
	isForeign := func(alias string) bool {
		name := fsm.CanonicalHost(alias)
		if l.hosts[name] || name == "localhost" || name == "default-host" {
			return false
		}
		return (s.HasHost(name) && !remembersMachines) || !IsMachineName(s, name, n.Route, n.Config.Host)
	}
	return len(l.hosts) > 0 && !slices.ContainsFunc(aliases, isForeign) && hasAlias(aliases, l.held.Host)
}

// IncludesHost reports whether workers have the application under a host name, and the site includes all of them.
func (l ListedSite) IncludesHost(s *fsm.State, host string) (found bool) {
	host = fsm.CanonicalHost(host)
	if !l.hosts[host] {
		return false
	}
	hasPath := func(c fsm.Context) bool { return c.Path == l.held.Path }
	for _, n := range s.Nodes() {
		for _, v := range n.VHosts {
			if !hasAlias(v.Aliases, host) || !slices.ContainsFunc(v.Contexts, hasPath) {
				continue
			}
			if !l.Includes(s, n, v.Aliases) {
				return false
			}
			found = true
		}
	}
	return found
}
