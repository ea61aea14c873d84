package server

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/hostenv"
	"github.com/quorate/quorate/internal/app/sharedsettings"
	"github.com/quorate/quorate/internal/base/allowdir"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/route"
)

// openAccessLog opens the access log, unless it is disabled or the replica has no traffic
// listeners.
func (s *Server) openAccessLog() error {
	c := s.cfg.AccessLog
	if !c.Enabled || len(s.cfg.Traffic.Listeners) == 0 {
		return nil
	}
	var err error
	s.access, err = accesslog.Open(accesslog.Config{Output: c.Output, Format: c.Format, Fields: c.Fields, Sample: float64(c.Sample), Log: s.log})
	return err
}

// openTraffic opens the traffic listeners and builds the first routing table.
func (s *Server) openTraffic() error {
	t, u := s.cfg.Traffic, s.cfg.Upstream
	pc := proxy.Config{
		Name:              s.cfg.Replica.Name,
		Cluster:           s.replica.ClusterID,
		ReadyPath:         t.ReadyPath,
		NotReady:          s.notReady,
		ReadyPolled:       s.readinessPolled,
		KeyAuthorization:  s.acme.store.KeyAuthorization,
		LastReplica:       s.isLastReplica,
		Learning:          func() bool { return !s.hasState.Load() },
		Tuning:            proxyTuning(t, s.log),
		MaxStreams:        t.HTTP2.MaxConcurrentStreams,
		Path:              PathOptions(s.cfg),
		DisallowedMethods: t.DisallowedMethods,
		Underscores:       t.Underscores,
		Concurrency:       s.concurrency,
		Files:             new(allowdir.Policy),
		Compression:       proxyCompression(t.Compression),
		Alive:             s.supervisor.Alive(),
		AccessLog:         s.access,
		Tracer:            s.tracer,
		PerWorkerMetrics:  s.cfg.Metrics.PerWorker,
		Log:               s.log,
	}
	configureFiles(pc.Files, s.cfg, s.cfg)
	var err error
	if pc.Upstream, err = proxyUpstream(s.cfg); err != nil {
		return err
	}
	if u.TLS.CertFile != "" {
		if err := s.certificates.trackExpiry(u.TLS.Pair()); err != nil {
			return fmt.Errorf("upstream.tls: %w", err)
		}
	}
	sockets, err := hostenv.InheritedSockets()
	if err != nil {
		return err
	}
	for i, l := range t.Listeners {
		key := listenerKey("traffic", i)
		pl := proxy.Listener{Protocols: l.ALPN(), ProxyProtocol: l.ProxyProtocol, RedirectToHTTPS: l.RedirectToHTTPS, RulesPort: l.RulesPort.Or(0)}
		if l.TLS != nil {
			if err := s.setTrafficTLS(&pl, key+".tls", l); err != nil {
				closeAll(pc.Listeners)
				return err
			}
		}
		if pl.Listener = sockets.Take(l.Address); pl.Listener != nil {
			pl.Kept = true
		} else if pl.Listener, err = hostenv.Listen(l.Address, key, s.log); err != nil {
			closeAll(pc.Listeners)
			return err
		}
		pc.Listeners = append(pc.Listeners, pl)
		s.floating.traffic = append(s.floating.traffic, pl.Listener)
		s.addresses.Traffic = append(s.addresses.Traffic, pl.Listener.Addr().String())
	}
	if err := sockets.Unused(); err != nil {
		closeAll(pc.Listeners)
		return ConfigError{Err: err}
	}
	if s.proxy, err = proxy.New(pc); err != nil {
		closeAll(pc.Listeners)
		return err
	}
	s.workers = workerView{s.replica, s.proxy, new(atomic.Pointer[contextCache])}
	s.endRound(nil, nil)              // start with an equal share of each concurrency limit
	s.rebuildTable(s.replica.State()) // builds the first routing table; no lock is needed, because nothing else runs yet
	s.eventLog.Reset(s.replica.State().Index)
	return nil
}

// proxyTuning returns the proxy settings that a reload can change.
func proxyTuning(t config.Traffic, log *slog.Logger) proxy.Tuning {
	return proxy.Tuning{
		TrustedProxies:         t.TrustedProxies,
		TrustClientCertHeaders: t.TrustClientCertHeaders,
		Timeouts:               proxy.Timeouts{Header: t.Timeouts.Header, Body: t.Timeouts.Body, Write: t.Timeouts.Write, Idle: t.Timeouts.Idle, HalfClosed: t.Timeouts.HalfClosed},
		BodyMinRate:            int64(t.BodyMinRate),
		MaxSlowUploads:         t.MaxSlowUploads,
		Limits: proxy.Limits{
			Connections:           hostenv.Connections(t.Limits.Connections, log),
			ConnectionsPerClient:  t.Limits.ConnectionsPerClient,
			HeaderBytes:           sharedsettings.ClampInt32(t.Limits.HeaderBytes),
			Headers:               t.Limits.Headers,
			RequestLineBytes:      sharedsettings.ClampInt32(t.Limits.RequestLineBytes),
			BodyBytes:             int64(t.Limits.BodyBytes),
			RequestsPerConnection: t.Limits.RequestsPerConnection,
		},
	}
}

func closeAll(ls []proxy.Listener) {
	for _, l := range ls {
		l.Listener.Close()
	}
}

// verifyClientNames returns a function that rejects client certificates that match none of the
// names.
func verifyClientNames(names []string) func(tls.ConnectionState) error {
	return func(c tls.ConnectionState) error {
		if len(c.PeerCertificates) == 0 {
			return nil // client_auth decides whether a certificate is required
		}
		for _, n := range names {
			if c.PeerCertificates[0].Subject.CommonName == n || c.PeerCertificates[0].VerifyHostname(n) == nil {
				return nil
			}
		}
		return fmt.Errorf("client certificate %q is not listed in client_names", c.PeerCertificates[0].Subject.CommonName)
	}
}

func tlsVersion(v string) uint16 {
	if v == "1.3" {
		return tls.VersionTLS13
	}
	return tls.VersionTLS12
}

// PathOptions converts traffic.path to the router's options.
func PathOptions(c *config.Config) route.PathOptions {
	p := c.Traffic.Path
	return route.PathOptions{
		EncodedSlash: map[string]route.EncodedSlash{"reject": route.SlashReject, "keep": route.SlashKeep, "decode": route.SlashDecode}[p.EncodedSlash],
		ResolveDots:  p.DotSegments == "decode",
		MergeSlashes: p.MergeSlashes,
	}
}
