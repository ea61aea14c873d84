package server

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"

	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/raftnode"
)

// automaticTLS holds the components that obtain and serve ACME certificates.
type automaticTLS struct {
	store   *autotls.Store
	manager *autotls.Manager
}

// openACME creates the components. The replica must be open.
func (s *Server) openACME() error {
	keyring, err := localconfig.ACMEKeyring(s.cfg)
	if err != nil {
		return err
	}
	s.acme.store = autotls.NewStore(func() *fsm.State { return s.replica.State().State })
	s.acme.store.SetKeyring(keyring)
	s.acme.manager = autotls.NewManager(autotls.Config{
		Store:       s.acme.store,
		UserAgent:   "quorate/" + s.options.Version,
		Log:         s.log,
		WhileLeader: s.replica.WhileLeader,
		Read:        s.replica.Read,
		Propose: func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
			return s.replica.Propose(ctx, s.replica.FromSystem(c))
		},
		Peers: s.acmePeers,
		RootCAs: func() (*x509.CertPool, error) {
			return localconfig.ReadKeyFile("acme.ca_file", s.latestCfg.Load().ACME.CAFile, certfile.Pool)
		},
		DNSSolver: func() (autotls.DNSSolver, error) { return localconfig.DNSSolver(s.latestCfg.Load()) },
		EABKey: func() (string, error) {
			files := s.latestCfg.Load().ACME
			if files.EABKeyFile == "" {
				return "", errors.New("shared.acme.eab_key_id requires acme.eab_key_file on " + s.cfg.Replica.Name)
			}
			return localconfig.ReadKeyFile("acme.eab_key_file", files.EABKeyFile, func(string) (string, error) { return files.EABKey() })
		},
	})
	return nil
}

// acmeReport returns this replica's part of the reports that acmePeers reads.
func (s *Server) acmeReport() raftnode.ACMEReport {
	report := raftnode.ACMEReport{SecretIDs: s.acme.store.Keyring().IDs(), HasDNSProvider: s.latestCfg.Load().ACME.DNS != nil}
	if slices.ContainsFunc(s.cfg.Traffic.Listeners, func(l config.TrafficListener) bool { return l.TLS == nil && !l.IsTCP() }) {
		report.Challenges = append(report.Challenges, acmerecord.HTTP01)
	}
	if s.cfg.ServesACME() {
		report.Challenges = append(report.Challenges, acmerecord.TLSALPN01)
	}
	return report
}

func (s *Server) acmePeers(ctx context.Context, refresh bool) (peers []autotls.Peer) {
	if refresh {
		s.replica.Ask(ctx)
	}
	for _, m := range s.replica.Members() {
		if m.Reachable {
			peers = append(peers, autotls.Peer{Name: m.Name, AppliedIndex: m.Report.AppliedIndex, SecretIDs: m.Report.ACME.SecretIDs, Challenges: m.Report.ACME.Challenges})
		}
	}
	return peers
}
