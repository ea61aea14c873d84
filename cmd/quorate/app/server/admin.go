package server

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// openAdmin opens the admin port. By default it accepts only loopback clients. If tokens or client
// certificates are required, it accepts clients from any address.
func (s *Server) openAdmin() error {
	a := s.cfg.Admin
	o := operator{replica: s.replica, name: s.cfg.Replica.Name, standalone: s.cfg.Standalone(), started: s.start, impact: s.workers.impact, read: s.cluster.Read, reachabilityTest: s.workers.reachabilityTest,
		bodies: &s.settingsBodies, proxy: s.proxy, latestCfg: s.latestCfg.Load, lastTransfer: &s.lastTransfer, acme: s.acme.store}
	s.trafficHistory = s.newTrafficHandler()
	s.recentSettings.Note(s.replica.State(), true)
	ac := admin.Config{
		Name:             s.cfg.Replica.Name,
		Cluster:          s.replica.ClusterID,
		Allowed:          a.AllowedCIDRs.Or(loopback),
		NotReady:         s.notReadyForClients,
		NotJoined:        s.notJoined,
		ReadyPolled:      s.readinessPolled,
		Status:           s.handleStatus,
		Workers:          s.workers.list,
		UnservedWithout:  s.workers.unservedWithout,
		HasTwin:          func(worker string) bool { return s.workers.view().HasTwin(fsm.JVMRoute(worker)) },
		Impact:           s.workers.impact,
		CheckKeep:        s.workers.checkKeep,
		CheckMove:        whatif.CheckMove,
		Responds:         s.proxy.Responds,
		Failed:           s.workers.failedFor,
		Rollout:          s.describeRolloutWithWarnings,
		Roll:             s.describeRoll,
		Readiness:        s.workers.readiness,
		Traffic:          s.trafficHistory,
		WorkersAt:        s.workersAt,
		StatusAt:         s.statusAt,
		History:          s.handleHistory,
		Changes:          s.handleChanges,
		Settings:         s.handleSettings,
		Versions:         s.settingsVersions(),
		Hosts:            s.hosts,
		Finalize:         o.finalizeUpgrade,
		ReplicatedTokens: func() []*fsm.Token { return s.replica.State().State.Tokens() },
		TokenUses:        s.tokenUses,
		Why:              s.handleWhy,
		Requests:         s.searchRequests,
		Request:          s.findRequest,
		Events:           s.handleEvents,
		HistoryStart:     s.eventLog.HistoryStart,
		Form:             s.replica.Init,
		Doctor:           s.runDoctor,
		Bundle:           s.writeBundle,
		Reload:           s.reloader.Reload,
		ReopenLogs:       s.reloader.ReopenLogs,
		Restart:          s.restarts.Begin,
		LastRestart:      s.restarts.Describe,
		AfterRestart:     s.restarts.After,
		Members:          o.membership(),
		Operate:          o.operations(),
		Manager:          s.managerConfig(),
		Console:          s.consolePages(o),
		Log:              s.log,
	}
	ac.RequiresCertificate = a.TLS.ClientAuth == "require"
	ac.RemoteClientsOnlyView = a.RemoteRole == "view"
	if a.AllowedCIDRs.Given {
		ac.Allowed = append(ac.Allowed, loopback...) // a local `quorate status` must always work
	} else if a.TokensFile != "" || a.TLS.ClientAuth == "require" {
		ac.Allowed = everywhere
	}
	var err error
	if a.TokensFile != "" {
		if ac.Tokens, err = localconfig.AdminTokens(s.cfg); err != nil {
			return err
		}
	}
	if a.TLS.CertFile != "" {
		ac.TLS, err = s.certificates.Listener(s.cfg, "admin.tls", config.TLS{ClientAuth: a.TLS.ClientAuth, MinVersion: a.TLS.MinVersion}, "h2", "http/1.1")
		if err != nil {
			return err
		}
		ac.Verified = s.certificates.Conns("admin.tls")
	}
	if s.cfg.Metrics.Enabled {
		s.registerMetrics()
		ac.Metrics = s.gatherer()
	}
	if ac.Listener, err = s.listen(a.Address, func() (net.Listener, error) { return net.Listen("tcp", a.Address) }); err != nil {
		return hostenv.ExplainListen(err, "admin.address", a.Address)
	}
	if s.admin, err = admin.Open(ac); err != nil {
		return err
	}
	s.addresses.Admin = s.admin.Addr().String()
	return nil
}

// tokenUses returns when each token was last used on any replica, since that replica started.
func (s *Server) tokenUses() map[string]time.Time {
	uses := s.admin.TokenUses()
	for _, m := range s.replica.Members() {
		for name, used := range m.Report.TokensUsed {
			if used.After(uses[name]) {
				uses[name] = used
			}
		}
	}
	return uses
}

// managerConfig returns the configuration of the manager page, or nil if the page is disabled.
func (s *Server) managerConfig() *admin.Manager {
	c := s.cfg.Admin.Manager
	if !c.Enabled {
		return nil
	}
	members := cachePerSecond(s.replica.Members) // cached, because Replica.Members is expensive
	return &admin.Manager{
		CheckNonce: c.CheckNonce,
		AllowCmd:   c.AllowCmd,
		Replica:    s.cfg.Replica.Name,
		Version:    s.options.Version,
		Read:       s.cluster.Read,
		Show: func(ctx context.Context, what string, asXML bool) admin.Shown {
			return admin.Shown(s.mcmp.Answer(ctx, what, asXML))
		},
		Seen: func(n *fsm.Node) admin.Seen { return s.workers.managerInfo(n, members()) },
		Requests: func(r fsm.JVMRoute, vhost int, p fsm.Path) int64 {
			return s.proxy.Table().InFlightAt(r, vhost, p)
		},
		Propose: s.cluster.Propose,
	}
}

// managerURL returns the URL of the manager page, or "" if it is disabled. The host argument is
// used if the admin port listens on a wildcard address.
func (s *Server) managerURL(host string) string {
	if !s.cfg.Admin.Manager.Enabled {
		return ""
	}
	return adminURL(s.cfg, s.admin.Addr().String(), host, admin.ManagerPath)
}

// ConsoleURL returns the console URL for a local browser, given the address of the admin port. It
// returns "" if the console is disabled.
func ConsoleURL(conf *config.Config, address string) string {
	if !conf.Admin.Console {
		return ""
	}
	return adminURL(conf, address, "127.0.0.1", "/")
}

// adminURL returns the URL of a path on the admin port. The host argument is used if the port
// listens on a wildcard address.
func adminURL(conf *config.Config, address, host, path string) string {
	own, port, _ := net.SplitHostPort(address)
	if ip, _ := netip.ParseAddr(own); !ip.IsUnspecified() {
		host = own
	}
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port), Path: path}
	if conf.Admin.TLS.CertFile != "" {
		u.Scheme = "https"
	}
	return u.String()
}

var (
	loopback   = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	everywhere = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
)

// hosts implements GET /api/v1/hosts.
func (s *Server) hosts() api.Hosts { return stateview.HostsOf(s.proxy.Table()) }
