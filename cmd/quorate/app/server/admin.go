package server

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/admin/manager"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// openControl creates the components that answer and carry out the operators' requests. The proxy must be open.
func (s *Server) openControl() {
	s.queries = query.New(query.Config{
		Replica:        s.replica,
		Proxy:          s.proxy,
		EventLog:       s.eventLog,
		Rollouts:       s.rollouts,
		Concurrency:    s.concurrency,
		AccessLog:      s.access,
		RecentSettings: &s.recentSettings,
		Startup:        s.cfg,
		Started:        s.start,
		Addresses:      &s.addresses,
		CurrentStatus:  s.currentStatus,
		SharedKeyDrift: s.sharedKeyDrift,
	})
	s.control = &control.Control{
		Replica:     s.cfg.Replica.Name,
		Standalone:  s.cfg.Standalone(),
		Log:         s.log,
		Raft:        s.replica,
		Observer:    s.queries,
		Prober:      s.proxy,
		Keyring:     func() control.Keyring { return s.acme.store.Keyring() },
		LocalConfig: s.latestCfg.Load,
	}
}

// openAdmin opens the admin port. By default it accepts only loopback clients. If tokens or client
// certificates are required, it accepts clients from any address.
func (s *Server) openAdmin() error {
	a := s.cfg.Admin
	s.recentSettings.Note(s.replica.State(), true)
	ac := admin.Config{
		Address:      a.Address,
		Allowed:      a.AllowedCIDRs.Or(loopback),
		Control:      s.control,
		Queries:      s.queries,
		Manager:      s.managerPages(),
		Console:      s.consolePages(),
		Log:          s.log,
		NotReady:     s.notReadyForClients,
		NotJoined:    s.notJoined,
		ReadyPolled:  s.readinessPolled,
		Doctor:       s.runDoctor,
		Bundle:       s.writeBundle,
		Reload:       s.reloader.Reload,
		ReopenLogs:   s.reloader.ReopenLogs,
		Restart:      s.restarts.Begin,
		LastRestart:  s.restarts.Describe,
		AfterRestart: s.restarts.After,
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

// managerPages returns the handlers of the manager page, or nil if it is disabled.
func (s *Server) managerPages() map[string]http.Handler {
	c := s.cfg.Admin.Manager
	if !c.Enabled {
		return nil
	}
	return manager.Pages(manager.Config{
		CheckNonce: c.CheckNonce,
		AllowCmd:   c.AllowCmd,
		Version:    s.options.Version,
		Control:    s.control,
		Show:       s.mcmp.Answer,
		Seen:       s.queries.ManagerInfo,
		Requests: func(r fsm.JVMRoute, vhost int, p fsm.Path) int64 {
			return s.proxy.Table().InFlightAt(r, vhost, p)
		},
	})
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
