package query

import (
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// View returns what this replica knows about all workers now.
func (s *Service) View() clusterstatus.View {
	v := clusterstatus.View{Now: time.Now(), Table: s.Proxy.Table(), Members: s.Replica.Members(), Probes: map[fsm.JVMRoute]clusterstatus.Probe{}}
	for _, n := range v.Table.Nodes() {
		s.addProbe(v, fsm.JVMRoute(n.Route))
	}
	return v
}

// addProbe adds the result of this replica's health checks of a worker to v.
func (s *Service) addProbe(v clusterstatus.View, r fsm.JVMRoute) {
	checked := s.Proxy.Checked(r) // call before Reachable, which is true until the first check has failed
	reachable, err := s.Proxy.Reachable(r)
	silentSince := s.Proxy.SilentSince(r)
	if checked && reachable && err == nil && silentSince.IsZero() {
		return
	}
	v.Probes[r] = clusterstatus.Probe{Unknown: errors.Is(err, proxy.ErrNotRegistered), Unchecked: !checked, Unreachable: !reachable, Err: err, SilentSince: silentSince}
}

// Workers implements GET /api/v1/workers.
func (s *Service) Workers() api.Workers {
	var last clusterstatus.ContextCache
	if p := s.contexts.Load(); p != nil {
		last = *p
	}
	applied := s.Replica.State()
	list, next := s.View().Workers(applied, last)
	s.contexts.Store(&next)
	return list
}

// ManagerInfo returns the runtime information about a worker for the manager page.
func (s *Service) ManagerInfo(n *fsm.Node) Seen {
	if routed := s.Proxy.Table().Node(string(n.Route)); routed != nil {
		n = routed.Record() // the routing table's record can be newer than the state while there is no leader
	}
	here, _ := s.Proxy.Reachable(n.Route)
	return Seen{Node: n, OK: here && n.Load >= 0, Counters: s.Proxy.Counters(n.Route)}
}

// Hosts implements GET /api/v1/hosts.
func (s *Service) Hosts() api.Hosts { return stateview.HostsOf(s.Proxy.Table()) }

// OverloadedApplications describes the applications that are overloaded on any reachable replica.
func (s *Service) OverloadedApplications(members []raftnode.Member) []overload.Usage {
	return slices.DeleteFunc(clusterstatus.SumQueues(s.Concurrency.Usage(), members), func(u overload.Usage) bool { return !u.IsOverloaded() })
}

// Seen is a replica's runtime information about a node, which is not part of the replicated state.
type Seen struct {
	Node *fsm.Node // the node record used for routing; can differ from the replicated one while there is no leader
	OK   bool      // the node is reachable and in service
	proxy.Counters
}
