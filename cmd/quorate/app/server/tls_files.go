package server

import (
	"crypto/tls"
	"fmt"

	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/raftnode"
)

// This file passes renewed files of cluster.tls and upstream.tls to their components. Nobody has asked
// for a reload then, so nothing else may change: the configuration file can have an unfinished edit.

// openClusterTLS reads the files of cluster.tls, and watches them from now on.
func (s *Server) openClusterTLS() (*raftnode.Credentials, error) {
	files, err := listenertls.LoadCluster(s.cfg)
	if err != nil {
		return nil, err
	}
	credentials, err := localconfig.ClusterCredentials(s.cfg.Cluster.TLS)
	if err != nil {
		return nil, fmt.Errorf("cluster.tls: %w", err)
	}
	s.certificates.Watch(files, s.renewClusterTLS)
	return credentials, nil
}

// renewClusterTLS applies the files to new connections between replicas.
func (s *Server) renewClusterTLS(files listenertls.Contents) error {
	s.replica.RenewCredentials(*files.Certificate, files.CAs)
	return nil
}

// renewUpstreamTLS applies the files to new requests and health checks.
func (s *Server) renewUpstreamTLS(files listenertls.Contents) error {
	upstream := s.proxy.Settings().Upstream
	upstream.TLS.RootCAs = files.CAs
	if files.Certificate != nil {
		upstream.TLS.Certificates = []tls.Certificate{*files.Certificate}
	}
	return s.proxy.SetUpstream(upstream)
}
