package server

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// openReplica opens the data directory and, unless the replica is standalone, the cluster and
// gossip ports.
func (s *Server) openReplica() error {
	c := s.cfg
	rc := raftnode.Config{
		Dir:               c.Replica.DataDir,
		Name:              c.Replica.Name,
		Zone:              c.Replica.Zone,
		Version:           s.options.Version,
		Finalize:          s.options.Finalize,
		Join:              c.Cluster.Join,
		BootstrapExpect:   c.Cluster.BootstrapExpect,
		Permanent:         c.Cluster.PermanentReplicas,
		WantedVoters:      c.Voters(),
		Settings:          sharedsettings.FromConfig(c.Shared, c.Voters()),
		Workers:           sharedsettings.BootstrapWorkerCommands(c),
		Multiplier:        c.Cluster.RaftMultiplier,
		SnapshotThreshold: uint64(c.Cluster.SnapshotThreshold),
		TrailingLogs:      uint64(c.Cluster.TrailingLogs),
		ExpireAfter:       c.Upstream.Health.RemoveAfter,
		ArchiveAge:        c.Archive.MaxAge,
		ArchiveBytes:      int64(c.Archive.MaxBytes),
		Hints:             s.gossipHints,
		Report:            s.peerReport,
		WorkerReport:      s.workerReport,
		Unready: func(ctx context.Context, q raftnode.ReadinessQuery) string {
			id := appid.ID{Host: q.Host, Path: q.Context}
			if why := stateview.WhyDisplaced(s.proxy.Table().State(), q.Route, id); why != "" && !q.IfReleased {
				return why
			}
			return s.proxy.UnreadyOf(ctx, q.Route, id, q.IfReleased)
		},
		Traffic:      func() any { return s.proxy.Hour() },
		Query:        s.handlePeerQuery,
		TicketKeys:   s.certificates.Tickets,
		Floating:     s.receiveFloatingStatus,
		OnApply:      s.onApply,
		OnReset:      s.onReset,
		OnDivergence: s.onDivergence,
		CheckLog:     s.options.CheckLog,
		Log:          s.log,
	}
	var keys [][]byte
	host := ""
	if !c.Standalone() {
		var err error
		if host, err = gossip.AdvertiseHost(c.Cluster.GossipAddress, c.Cluster.AdvertiseAddress, c.Cluster.Join); err != nil {
			return fmt.Errorf("cluster.advertise_address: %w", err)
		}
		rc.Listen, rc.Advertise = c.Cluster.Address, host
		rc.Network = raftnode.TCP{Bind: s.listenForPeers}
		secrets, err := localconfig.ClusterSecrets(c)
		if err != nil {
			return err
		}
		keys = localconfig.GossipKeys(secrets)
		if len(secrets) > 0 {
			s.certificates.Tickets.Bind(secrets[0])
		}
		if c.Cluster.TLS.CertFile == "" {
			rc.Secrets = secrets
		} else if rc.Credentials, err = s.openClusterTLS(); err != nil {
			return localconfig.Error{Err: err}
		}
		if len(keys) == 0 {
			s.log.Warn("gossip is not encrypted", "advice", "set cluster.secret_file in addition to cluster.tls")
		}
	}
	var err error
	if s.replica, err = raftnode.Open(rc); errors.Is(err, fsm.ErrSchema) {
		return textfmt.WithHint(err, "The data was written by a newer version of quorate: reinstall that version")
	} else if err != nil {
		return hostenv.ExplainListen(err, "cluster.address", c.Cluster.Address)
	}
	if s.replica.ClusterID() == "" { // no cluster yet, so this configuration may be used to bootstrap one
		if err := sharedsettings.CheckShared(c); err != nil {
			return localconfig.Error{Err: err}
		}
	}
	boot := s.replica.State()
	isNewStandalone := c.Standalone() && boot.Index == 0
	s.hasState.Store(isNewStandalone || boot.State.Schema() >= fsm.MinSchema)
	s.cluster = wiring.Cluster{Replica: s.replica}
	if c.Standalone() {
		return nil
	}
	s.gossip, err = gossip.Open(gossip.Config{
		ID:             s.replica.ID(),
		Name:           c.Replica.Name,
		ClusterID:      s.replica.ClusterID,
		Ready:          func() bool { return len(s.notReady()) == 0 },
		Version:        s.options.Version,
		ClusterAddress: s.replica.Address(),
		Bind:           c.Cluster.GossipAddress,
		Advertise:      c.Cluster.AdvertiseAddress,
		Host:           host,
		Join:           c.Cluster.Join,
		Keys:           keys,
		Moved:          s.replica.Advertise,
		Log:            s.log,
	})
	if err != nil {
		return hostenv.ExplainListen(err, "cluster.gossip_address", c.Cluster.GossipAddress)
	}
	return nil
}

// listenForPeers opens the cluster port. It outlives a restart, because peers take a refused connection for
// the replica's exit, and would take over its floating IP addresses.
func (s *Server) listenForPeers(address string) (net.Listener, error) {
	open := func() (net.Listener, error) { return net.Listen("tcp", address) }
	if address != s.cfg.Cluster.Address {
		return open() // a temporary port
	}
	return s.listen(address, open)
}
