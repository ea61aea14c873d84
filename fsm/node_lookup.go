package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// The lookups in this file use indexes, so their cost does not depend on the number of workers. They
// omit removed nodes, and return the others in order of registration.

// WorkerCount returns the number of nodes that have not been removed.
func (s *State) WorkerCount() int { return s.nodes.Size - s.removed.Size }

// NodesAt returns the nodes that have the given host and port. Only static workers can share an
// address.
func (s *State) NodesAt(host string, port int) []*Node {
	address := (&NodeConfig{Host: host, Port: port}).address()
	routes := slices.Collect(s.byAddress.WithPrefix(address + keySeparator))
	if r, ok := s.byAddress.Get(address); ok {
		routes = append(routes, r)
	}
	return s.liveNodes(routes)
}

// NodesFrom returns the nodes that registered from the given IP address or have it as their host,
// together with the nodes that have the additional routes.
func (s *State) NodesFrom(ip string, additional ...JVMRoute) []*Node {
	return s.liveNodes(append(slices.Collect(s.byOrigin.WithPrefix(ip+keySeparator)), additional...))
}

func (s *State) liveNodes(routes []JVMRoute) (list []*Node) {
	for _, r := range routes {
		if n := s.Node(r); n != nil && n.Removed == 0 {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, func(a, b *Node) int { return cmp.Compare(a.Number, b.Number) })
	return slices.Compact(list)
}

// indexOrigins updates State.byOrigin. Either node can be nil.
func (s *State) indexOrigins(r JVMRoute, was, is *Node) {
	for _, ip := range was.origins() {
		s.byOrigin.Del(ip + keySeparator + string(r))
	}
	for _, ip := range is.origins() {
		s.byOrigin.Put(ip+keySeparator+string(r), r)
	}
}

// origins returns the addresses from which the worker can be expected to send its messages.
func (n *Node) origins() []string {
	if n == nil {
		return nil
	}
	return slices.Compact([]string{n.Source, strings.Trim(n.Config.Host, "[]")})
}

// ContextCount returns the number of contexts in all virtual hosts of n.
func (n *Node) ContextCount() (count int) {
	for i := range n.VHosts {
		count += len(n.VHosts[i].Contexts)
	}
	return count
}
