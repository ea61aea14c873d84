package server

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/wiring"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// Some state is local to each replica and never enters the Raft log. Replicas exchange it in
// reports once per second. See "Replicated and local state" in docs/architecture.md.

// peerReport returns this replica's report for its peers. It is called only while the replica is
// running, so all components are open.
func (s *Server) peerReport() raftnode.Report {
	unchecked := s.proxy.Unchecked() // call before Unreachable, or a worker whose first check fails in between would appear in neither list
	unreachable := s.proxy.Unreachable()
	r := raftnode.Report{
		Ready:         len(s.notReady()) == 0,
		Addresses:     raftnode.Addresses(s.listenAddresses()),
		Unreachable:   unreachable,
		Unchecked:     unchecked,
		Shared:        s.sharedKeyDrift(),
		Local:         s.localDigests.Published(),
		Certificates:  s.certificates.ExpiringSoon(time.Now()),
		CRLs:          s.certificates.OverdueCRLs(time.Now()),
		ACME:          s.acmeReport(),
		Heard:         wiring.Heard(s.mcmp.Heard()),
		Refused:       s.recentRefusals(),
		Saturated:     s.saturatedPools(),
		Queues:        s.activeQueues(),
		LocalFailures: s.localFailures(),
		Unhealthy:     unhealthyContexts(s.proxy),
		Rollouts:      s.proxy.Table().RolloutOutcomes(),
		TokensUsed:    s.admin.TokenUses(),
		Moved:         s.lastTransfer.Load(),
	}
	for _, w := range unreachable {
		if since := s.proxy.ReachableSince(w); !since.IsZero() {
			if r.LostFor == nil {
				r.LostFor = map[fsm.JVMRoute]int64{}
			}
			r.LostFor[w] = time.Since(since).Milliseconds()
		}
	}
	for _, f := range s.proxy.InFlightAll() {
		r.InFlight = append(r.InFlight, raftnode.InFlight{Route: f.Route, Context: f.Path, Requests: f.Requests})
	}
	r.Draining = s.drainingReport()
	return r
}

// workerReport returns the part of peerReport that a peer needs to handle a worker's message.
func (s *Server) workerReport(route fsm.JVMRoute, p fsm.Path) (r raftnode.Report) {
	r.InFlight = []raftnode.InFlight{{Route: route, Context: p, Requests: s.proxy.InFlight(route, p)}}
	if h, ok := s.mcmp.HeardFrom(route); ok {
		r.Heard = wiring.Heard(map[fsm.JVMRoute]mcmp.Heard{route: h})
	}
	if n := s.proxy.Table().Node(string(route)); n != nil && n.Suspect() {
		r.Unreachable = []fsm.JVMRoute{route}
	}
	return r
}

// gossipHints returns the other replicas known through gossip.
func (s *Server) gossipHints() []raftnode.Hint {
	if s.gossip == nil {
		return nil
	}
	return wiring.Hints(s.gossip.Members(), s.replica.ID())
}
