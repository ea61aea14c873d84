package server

import (
	"context"
	"encoding/json"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// floatingIPs connects the floating IP agent to the listeners that it drains.
type floatingIPs struct {
	*floatingip.Agent
	traffic, mcmp []net.Listener
	frozen        atomic.Pointer[floatingip.Cluster] // replaces the state of Raft during a restart
	reachingMore  atomic.Pointer[[]string]           // see floatingip.Cluster.ReachingMore; nil if there is none
}

// openFloatingIPs creates the agent. The traffic and MCMP listeners must be open.
func (s *Server) openFloatingIPs() error {
	if err := control.RequireFloatingIPSupport(s.cfg.Shared.FloatingIPs, nil); err != nil {
		return localconfig.Error{Err: err}
	}
	s.floating.Agent = floatingip.New(floatingip.Config{
		Name:         s.cfg.Replica.Name,
		Interface:    s.cfg.Replica.FloatingIPInterface.Or(""),
		DrainTimeout: s.cfg.Replica.FloatingIPDrainTimeout,
		Traffic:      s.floating.traffic,
		MCMP:         s.floating.mcmp,
		Log:          s.log,
		Cluster:      s.floatingCluster,
		Exchange: func(ctx context.Context, id string, own floatingip.Status) (theirs floatingip.Status, err error) {
			if s.floating.frozen.Load() != nil {
				return theirs, errRestart // the successor has the cluster port
			}
			err = s.replica.ExchangeFloating(ctx, id, own, &theirs)
			return theirs, err
		},
		Propose: func(ctx context.Context, c fsm.Command) error {
			_, _, err := s.replica.Propose(ctx, s.replica.FromSystem(c))
			return err
		},
		Drain: func(ip netip.Addr, streamsBefore time.Time) {
			s.drainAddress(handover.DrainAddress{Address: ip, StreamsBefore: streamsBefore})
			s.mcmp.CloseIdle(ip)
		},
		EndDrain: func(ip netip.Addr, reset bool) {
			s.drainAddress(handover.DrainAddress{Address: ip, End: true, Reset: reset})
		},
	})
	return nil
}

// floatingCluster implements floatingip.Config.Cluster.
func (s *Server) floatingCluster() floatingip.Cluster {
	if frozen := s.floating.frozen.Load(); frozen != nil {
		return *frozen
	}
	records := s.replica.State().State.FloatingIPs()
	if len(records) == 0 {
		return floatingip.Cluster{}
	}
	c := floatingip.Cluster{Records: records, PeerIDs: s.replica.OtherMembers(), Ready: len(s.notReady()) == 0, HasLeader: s.replica.HasLeader()}
	if names := s.floating.reachingMore.Load(); names != nil {
		c.ReachingMore = *names
		c.HealthInterval = s.latestCfg.Load().Upstream.Health.Interval
	}
	return c
}

// compareReach records which peers reach more workers than this replica, which cannot reach the
// given ones. The comparison is too expensive for each of the agent's decisions.
func (s *Server) compareReach(unreachable []fsm.JVMRoute) {
	if len(unreachable) == 0 || len(s.replica.State().State.FloatingIPs()) == 0 {
		s.floating.reachingMore.Store(nil)
		return
	}
	wanted := wiring.WorkersWorthAMove(s.proxy.Table(), s.proxy.Reachable)
	names := raftnode.Connectivity(s.replica.Members()).ReachingMore(s.replica.ID(), wanted)
	s.floating.reachingMore.Store(&names)
}

// receiveFloatingStatus serves the status exchange that a peer's agent starts.
func (s *Server) receiveFloatingStatus(peerID string, body json.RawMessage) (any, error) {
	var status floatingip.Status
	if err := json.Unmarshal(body, &status); err != nil {
		return nil, err
	}
	return s.floating.Receive(peerID, status), nil
}
