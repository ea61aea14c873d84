// Package managerview presents a worker as scripts for httpd's manager page expect it: with the virtual
// hosts that it has registered, and one status for each context, which includes drains and holds.
package managerview

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// A Host is a virtual host that a worker has registered.
type Host struct {
	Registered *fsm.VHost
	Contexts   []Context // without those to which no declared site routes
}

// A Context is a context of a Host.
type Context struct {
	Path   fsm.Path
	Status fsm.Effective // the least restrictive of its uses, so that STOPPED means no requests at all
	Uses   []Use         // one for each declared site; exactly one if the balancer has no site
}

// A Use is a context in the form that routing, drains and holds refer to.
type Use struct {
	VHost   *fsm.VHost
	Context *fsm.Context
}

// Hosts returns the virtual hosts of n.
func Hosts(n *fsm.Node) []Host {
	type key struct {
		vhost int
		path  fsm.Path
	}
	uses := map[key][]Use{}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		id := registeredID(n, v)
		for j, c := range v.Contexts {
			k := key{id, c.Path}
			uses[k] = append(uses[k], Use{v, &v.Contexts[j]})
		}
	}
	registered := n.AsRegistered().VHosts
	hosts := make([]Host, len(registered))
	for i, v := range registered {
		hosts[i].Registered = &registered[i]
		for _, c := range v.Contexts {
			shown := Context{Path: c.Path, Status: fsm.EffStopped, Uses: uses[key{v.ID, c.Path}]}
			for _, use := range shown.Uses {
				shown.Status = min(shown.Status, n.Effective(use.Context))
			}
			if len(shown.Uses) > 0 {
				hosts[i].Contexts = append(hosts[i].Contexts, shown)
			}
		}
	}
	return hosts
}

// registeredID returns the ID of the registered virtual host that serves v, one of n.VHosts.
func registeredID(n *fsm.Node, v *fsm.VHost) int {
	registered := n.AsRegistered()
	if registered == n {
		return v.ID
	}
	// If v were the only site, all contexts of the other virtual hosts would be unrouted.
	alone := *n
	alone.VHosts = []fsm.VHost{*v}
	unrouted := map[int]int{}
	for _, rest := range new(fsm.State).UnroutedContexts(&alone) {
		unrouted[rest.ID] = len(rest.Contexts)
	}
	for _, source := range registered.VHosts {
		if unrouted[source.ID] < len(source.Contexts) {
			return source.ID
		}
	}
	return v.ID
}

// Node returns a copy of n that has the contexts and statuses of Hosts, for INFO and DUMP.
func Node(n *fsm.Node) *fsm.Node {
	shown := *n.AsRegistered()
	shown.VHosts = slices.Clone(shown.VHosts)
	for i, host := range Hosts(n) {
		contexts := make([]fsm.Context, len(host.Contexts))
		for j, c := range host.Contexts {
			contexts[j] = fsm.Context{Path: c.Path, Status: fsm.Status(c.Status)}
		}
		shown.VHosts[i].Contexts = contexts
	}
	return &shown
}
