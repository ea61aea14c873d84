package server

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp"
)

// openMCMP opens the MCMP listeners.
func (s *Server) openMCMP() error {
	m := s.cfg.MCMP
	mc := mcmp.Config{
		MaxMessage:   int64(m.MaxMessageBytes),
		IdleTimeout:  m.IdleTimeout,
		ReplyBudget:  m.ReplyBudget,
		Rate:         float64(m.Rate.PerSource),
		Burst:        m.Rate.Burst,
		DataDir:      s.cfg.Replica.DataDir,
		Name:         s.cfg.Replica.Name,
		Cluster:      s.replica.ClusterID,
		Manager:      s.managerURL,
		Version:      s.options.Version,
		StartTime:    s.start,
		Log:          s.log,
		Propose:      s.propose,
		State:        s.cluster.State,
		Read:         s.cluster.Read,
		Check:        s.deadWorkers.Check,
		Started:      s.proxy.Started,
		HungUp:       s.proxy.HungUp,
		CheckAddress: s.proxy.CheckAddress,
		InFlight: func(ctx context.Context, r fsm.JVMRoute, p fsm.Path) int {
			return s.cluster.InFlight(ctx, r, p, s.proxy.InFlight)
		},
		Idle: s.workerIdle,
		Counters: func(r fsm.JVMRoute) mcmp.Counters {
			c := s.proxy.Counters(r)
			return mcmp.Counters{Elected: int64(c.Elected), Read: int64(c.Read), Transferred: int64(c.Transferred), Connected: int64(c.Connected)}
		},
		Gone: func(r fsm.JVMRoute) bool {
			return s.cluster.Gone(s.proxy.Table(), r, s.mcmp.Silent, func(r fsm.JVMRoute) bool { ok, _ := s.proxy.Reachable(r); return ok })
		},
		Restarted: func(r fsm.JVMRoute) bool { return s.cluster.Restarted(s.proxy.Table(), r, s.deadWorkers.IsAwaited) },
		Override:  s.override,
		Agreed:    s.endOverride,
		Local:     func() *fsm.State { return s.proxy.Table().LocalState() },
		PeerDoubt: s.cluster.PeerDoubt,
	}
	mc.Rate = cmp.Or(mc.Rate, -1) // in package mcmp, a negative rate means no limit
	var err error
	if m.TokensFile != "" {
		if mc.Tokens, err = localconfig.MCMPTokens(s.cfg); err != nil {
			return err
		}
	}
	for i, l := range m.Listeners {
		key := localconfig.ListenerKey("mcmp", i)
		ml := mcmp.Listener{Allowed: m.AllowedCIDRs.Or(nil)}
		if l.TLS != nil {
			ml.TLS, err = s.certificates.Listener(s.cfg, key+".tls", *l.TLS)
			if err != nil {
				return err
			}
			ml.ClientNames = l.TLS.ClientNames
			ml.Verified = s.certificates.Conns(key + ".tls")
		}
		if ml.Listener, err = s.listen(l.Address, func() (net.Listener, error) { return hostenv.Listen(l.Address, key, s.log) }); err != nil {
			return err
		}
		mc.Listeners = append(mc.Listeners, ml)
		s.floating.mcmp = append(s.floating.mcmp, ml.Listener)
		s.addresses.MCMP = append(s.addresses.MCMP, ml.Addr().String())
	}
	s.mcmp, err = mcmp.New(mc)
	return err
}

// propose commits a worker's command. It returns once this replica routes accordingly, or when ctx
// is canceled.
func (s *Server) propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	res, err := s.cluster.Propose(ctx, c)
	if err == nil {
		select {
		case <-s.catchUp.done:
		case <-ctx.Done():
		}
	}
	return res, err
}

// workerIdle implements mcmp.Config.Idle. As in a drain, a replica that does not respond may have
// sent requests until its last contact.
func (s *Server) workerIdle(ctx context.Context, r fsm.JVMRoute) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	times, missing := query.AskAll[time.Duration](ctx, s.replica, topicIdle, r)
	var silent []string
	for _, m := range missing {
		silent = append(silent, m.Replica)
	}
	return clusterstatus.LimitIdle(slices.Min(append(times, s.proxy.Idle(r))), r, s.replica.Members(), silent, time.Since(s.start))
}
