package server

import (
	"context"
	"iter"
	"net"
	"net/netip"
	"net/url"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/hostenv"
)

// openAdmin opens the listener for operators. By default it answers only this machine. If it asks
// for tokens or client certificates, it answers every address.
func (s *Server) openAdmin() error {
	a := s.conf.Admin
	o := operator{replica: s.replica, name: s.conf.Replica.Name, standalone: s.conf.Standalone(), started: s.start, read: s.cluster.Read, living: s.workers.living,
		proxy: s.proxy, written: s.written.Load, moved: &s.moved}
	s.hour = s.openHour()
	ac := admin.Config{
		Address:     a.Address,
		Name:        s.conf.Replica.Name,
		Cluster:     s.replica.ClusterID,
		Allowed:     a.AllowedCIDRs.Or(loopback),
		NotReady:    s.notReady,
		ReadyPolled: s.readinessPolled,
		Status:      s.status,
		Workers:     s.workers.list,
		Traffic:     s.hour,
		WorkersAt:   s.workersAt,
		StatusAt:    s.statusAt,
		History:     s.happened,
		Changes:     s.changes,
		Settings:    s.sharedNow,
		Why:         s.why,
		Events: func(ctx context.Context, since admin.Since) (iter.Seq[admin.Event], error) {
			return s.entries.events(ctx, since, s.replica.State().Index)
		},
		Form:    s.replica.Init,
		Doctor:  s.doctor,
		Bundle:  s.bundle,
		Members: o.membership(),
		Operate: o.changes(),
		Manager: s.manager(),
		Console: s.console(o),
		Log:     s.log,
	}
	if a.AllowedCIDRs.Given {
		ac.Allowed = append(ac.Allowed, loopback...) // `quorate status` beside the replica always works
	} else if a.TokensFile != "" || a.TLS.ClientAuth == "require" {
		ac.Allowed = everywhere
	}
	var err error
	if a.TokensFile != "" {
		if ac.Tokens, err = adminTokens(s.conf); err != nil {
			return err
		}
	}
	if a.TLS.CertFile != "" {
		if ac.TLS, err = s.listenerTLS("admin.tls", a.TLS.ClientAuth, "1.2", nil, "h2", "http/1.1"); err != nil {
			return err
		}
	}
	if s.conf.Metrics.Enabled {
		s.registerMetrics()
		ac.Metrics = s.registry
	}
	if s.admin, err = admin.Open(ac); err != nil {
		return hostenv.ExplainListen(err, "admin.address", a.Address)
	}
	s.addresses.Admin = s.admin.Addr().String()
	return nil
}

// manager is what httpd's manager page needs; nil if the page is off.
func (s *Server) manager() *admin.Manager {
	c := s.conf.Admin.Manager
	if !c.Enabled {
		return nil
	}
	members := lately(s.replica.Members) // each call asks all parts of the replica
	return &admin.Manager{
		CheckNonce: c.CheckNonce,
		AllowCmd:   c.AllowCmd,
		Replica:    s.conf.Replica.Name,
		Version:    s.options.Version,
		Read:       s.cluster.Read,
		Show: func(ctx context.Context, what string, asXML bool) admin.Shown {
			return admin.Shown(s.mcmp.Answer(ctx, what, asXML))
		},
		Seen: func(n *fsm.Node) admin.Seen { return s.workers.seen(n, members()) },
		Requests: func(r fsm.JVMRoute, vhost int, p fsm.Path) int64 {
			return s.proxy.Table().InFlightAt(r, vhost, p)
		},
		Propose: s.cluster.Propose,
	}
}

// managerURL is where the manager page is; "" if it is off. host is that of this machine, if the admin
// port is open on all of its addresses.
func (s *Server) managerURL(host string) string {
	if !s.conf.Admin.Manager.Enabled {
		return ""
	}
	return adminURL(s.conf, s.admin.Addr().String(), host, admin.ManagerPath)
}

// ConsoleURL is where a browser on this machine finds the console of a replica that listens at address; "" if it is off.
func ConsoleURL(conf *config.Config, address string) string {
	if !conf.Admin.Console {
		return ""
	}
	return adminURL(conf, address, "127.0.0.1", "/")
}

// adminURL is the URL of a page. host counts if the admin port is open on all addresses.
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
