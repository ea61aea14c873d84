package stateview

import (
	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// HostsOf lists the remembered host names of a routing table.
func HostsOf(table *route.Table) admin.Hosts {
	out := admin.Hosts{Hosts: []admin.Host{}, Replicated: table.State().RemembersHosts()}
	kept := KeptHostsOf(table.State())
	for _, h := range table.RememberedHosts() {
		out.Hosts = append(out.Hosts, admin.Host{Name: h.Name, Registered: h.Registered && kept[h.Name] == nil, Kept: kept[h.Name] != nil})
	}
	return out
}

// VacantHostsOf lists the remembered host names that no worker has.
func VacantHostsOf(table *route.Table) (names []string) {
	for _, h := range table.RememberedHosts() {
		if !h.Registered {
			names = append(names, h.Name)
		}
	}
	return names
}

// KeptHostsOf returns the workers that keep each name that no worker registers.
func KeptHostsOf(s *fsm.State) map[string][]string {
	keepers := map[string][]string{}
	eachAlias := func(visit func(n *fsm.Node, alias string)) {
		for _, n := range s.Nodes() {
			for i := range n.VHosts {
				for _, alias := range n.VHosts[i].Aliases {
					visit(n, alias)
				}
			}
		}
	}
	eachAlias(func(n *fsm.Node, alias string) {
		if n.KeepsHost(alias) {
			keepers[alias] = append(keepers[alias], string(n.Route))
		}
	})
	if len(keepers) == 0 {
		return nil
	}
	eachAlias(func(n *fsm.Node, alias string) {
		if !n.KeepsHost(alias) {
			delete(keepers, fsm.CanonicalHost(alias))
		}
	})
	return keepers
}
