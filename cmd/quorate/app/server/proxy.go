package server

import (
	"net/netip"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/accesslog"
)

// openAccessLog opens the access log, unless it is disabled or the replica has no traffic
// listeners.
func (s *Server) openAccessLog() error {
	c := s.cfg.AccessLog
	if !c.Enabled || len(s.cfg.Traffic.Listeners) == 0 || s.access != nil {
		return nil
	}
	var err error
	s.access, err = accesslog.Open(accesslog.Config{Output: c.Output, Format: c.Format, Fields: c.Fields, Sample: float64(c.Sample), Log: s.log})
	return err
}

// openTraffic opens the traffic listeners and builds the first routing table.
func (s *Server) openTraffic() error {
	t := s.cfg.Traffic
	windowBudget, strictWindows := localconfig.WindowBudget(s.cfg, hostenv.MemoryLimit())
	pc := proxy.Config{
		Name:              s.cfg.Replica.Name,
		Cluster:           s.replica.ClusterID,
		ReadyPath:         t.ReadyPath,
		NotReady:          s.notReady,
		ReadyPolled:       s.readinessPolled,
		KeyAuthorization:  s.acme.store.KeyAuthorization,
		Paused:            s.takeover.Predecessor != nil,
		LastReplica:       s.isLastReplica,
		OldProcesses:      &s.old,
		ControlPorts:      sync.OnceValue(s.controlPorts),
		OnClosing:         func(list []proxy.Closing) { s.old.Send(handover.Message{Closings: list}) },
		Learning:          func() bool { return !s.hasState.Load() || s.mcmp.LacksRegistrations() },
		ForgottenPaths:    func() []fsm.Path { return s.mcmp.ForgottenPaths() },
		Tuning:            localconfig.ProxyTuning(t, s.log),
		WindowBudget:      windowBudget,
		StrictWindows:     strictWindows,
		MaxStreams:        t.HTTP2.MaxConcurrentStreams,
		Path:              localconfig.PathOptions(s.cfg),
		DisallowedMethods: t.DisallowedMethods,
		Underscores:       t.Underscores,
		Concurrency:       s.concurrency,
		DefaultWait:       proxy.DefaultWaitWorker,
		Files:             new(allowdir.Policy),
		Compression:       localconfig.ProxyCompression(t.Compression),
		CacheMemory:       localconfig.CacheMemory(t.Cache, hostenv.MemoryLimit()),
		Alive:             s.supervisor.Alive(),
		AccessLog:         s.access,
		Tracer:            s.tracer,
		PerWorkerMetrics:  s.cfg.Metrics.PerWorker,
		Log:               s.log,
	}
	localconfig.ConfigureFiles(pc.Files, s.cfg, s.cfg)
	upstreamFiles, err := listenertls.LoadUpstream(s.cfg)
	if err != nil {
		return err
	}
	if pc.Upstream, err = localconfig.ProxyUpstream(s.cfg); err != nil {
		return err
	}
	s.certificates.Watch(upstreamFiles, s.renewUpstreamTLS)
	sockets, err := hostenv.InheritedSockets()
	if err != nil {
		return err
	}
	for i, l := range t.Listeners {
		key := localconfig.ListenerKey("traffic", i)
		pl := proxy.Listener{Protocols: l.ALPN(), ProxyProtocol: l.ProxyProtocol, RedirectToHTTPS: l.RedirectToHTTPS, RulesPort: l.RulesPort.Or(0)}
		pl.TCP = localconfig.ProxyTCP(l)
		if l.TLS != nil {
			if err := s.certificates.ConfigureTraffic(&pl, s.cfg, i, s.acme.store); err != nil {
				return err
			}
		}
		socket, err := s.listenOrKeep(l.Address, func() (socket handover.Socket, err error) {
			if kept := sockets.Take(l.Address); kept != nil {
				return handover.Socket{Listener: kept, Kept: true}, nil
			}
			socket.Listener, err = hostenv.Listen(l.Address, key, s.log)
			return socket, err
		})
		if err != nil {
			return err
		}
		pl.Listener = socket.Listener
		pl.Kept = socket.Kept
		pc.Listeners = append(pc.Listeners, pl)
		s.floating.traffic = append(s.floating.traffic, pl.Listener)
		s.addresses.AddTraffic(pl.Listener.Addr().String(), l.Balancer)
	}
	if err := sockets.Unused(); err != nil {
		return localconfig.Error{Err: err}
	}
	if s.proxy, err = proxy.New(pc); err != nil {
		return err
	}
	s.applicationErrors = syncutil.CacheFor(time.Second, s.proxy.ApplicationErrors)
	s.openControl()
	s.endRound(nil, nil) // start with an equal share of each concurrency limit
	if s.hasState.Load() {
		s.rebuildTable(s.replica.State()) // builds the first routing table; no lock is needed, because nothing else runs yet
	}
	s.eventLog.Reset(s.replica.State().Index)
	return nil
}

// controlPorts returns the addresses of the listeners that restrict their clients by address. They must be open.
func (s *Server) controlPorts() (list []netip.AddrPort) {
	for _, text := range append([]string{s.addresses.Admin, s.addresses.Metrics}, s.addresses.MCMP...) {
		if address, err := netip.ParseAddrPort(text); err == nil {
			list = append(list, address)
		}
	}
	return list
}
