package server

import (
	"context"

	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/syncutil"
)

// A replaced process keeps its connections, but its successor's configuration decides which clients are admitted.

// shareAdmission tells the old processes which clients this process admits with the configuration cfg.
func (s *Server) shareAdmission(cfg *config.Config) {
	s.old.Send(handover.Message{Admission: &handover.Admission{
		TCPAllowlists:  s.proxy.TCPAllowlists(),
		TrustedProxies: cfg.Traffic.TrustedProxies,
		ClientCAs:      listenertls.ClientCAs(cfg),
	}})
}

// followAdmission closes the connections that the successor would refuse. It leaves client certificates to watchClientTrust.
func (s *Server) followAdmission(a *handover.Admission) {
	s.proxy.NarrowTCPAllowlists(a.TCPAllowlists)
	s.proxy.SetTrustedProxies(a.TrustedProxies)
	s.successorAdmission.Store(a)
}

// watchClientTrust applies the successor's client CAs and CRLs to the remaining connections, until ctx is
// canceled. The reloader must have stopped.
func (s *Server) watchClientTrust(ctx context.Context) {
	for range syncutil.Every(ctx, certCheckInterval) {
		if a := s.successorAdmission.Load(); a != nil {
			s.certificates.FollowClientCAs(s.cfg, a.ClientCAs)
		}
	}
}
