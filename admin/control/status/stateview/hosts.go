package stateview

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// HostsOf lists the declared and the remembered host names of a routing table.
func HostsOf(table *route.Table) api.Hosts {
	s := table.State()
	out := api.Hosts{Hosts: []api.Host{}, Replicated: true}
	declared := DeclaredHostsOf(s)
	out.Sites = declared
	for name, sites := range declared {
		hasWorker := slices.ContainsFunc(sites, func(site api.HostSite) bool { return site.Workers > 0 })
		out.Hosts = append(out.Hosts, api.Host{Name: name, Registered: hasWorker})
	}
	for _, h := range table.RememberedHosts() {
		if declared[h.Name] == nil {
			out.Hosts = append(out.Hosts, api.Host{Name: h.Name, Registered: h.Registered})
		}
	}
	slices.SortFunc(out.Hosts, func(a, b api.Host) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// DeclaredHostsOf returns the sites of each host in shared.sites, and of each remembered name that a wildcard there covers.
func DeclaredHostsOf(s *fsm.State) map[string][]api.HostSite {
	if len(s.Settings().Sites) == 0 {
		return nil
	}
	workers := map[string]int{}
	for _, n := range s.LiveNodes() {
		if s.ServesSites(n) {
			workers[n.Config.Balancer]++
		}
	}
	declared := map[string][]api.HostSite{}
	add := func(name string, site *fsm.Site) {
		declared[name] = append(declared[name], api.HostSite{Path: site.Path, Balancer: site.Balancer, Workers: workers[site.Balancer]})
	}
	for _, site := range s.Settings().Sites {
		for _, name := range site.Hosts {
			add(name, &site)
		}
	}
	for _, name := range s.Hosts() {
		if site := s.SiteAt(name, "/"); site != nil && declared[name] == nil {
			add(name, site)
		}
	}
	return declared
}

// VacantHostsOf lists the remembered host names that neither a worker nor a declared site has.
func VacantHostsOf(table *route.Table) (names []string) {
	declared := DeclaredHostsOf(table.State())
	for _, h := range table.RememberedHosts() {
		if !h.Registered && declared[h.Name] == nil {
			names = append(names, h.Name)
		}
	}
	return names
}
