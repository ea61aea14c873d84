// Package server assembles one replica. It opens the proxy, the MCMP listeners, the admin port and
// the Raft node, connects them, reloads them and shuts them down gracefully.
//
// These components do not import each other. Each declares its dependencies as callbacks in its
// Config, and this package supplies them. A graceful shutdown does not interrupt any request that
// completes within replica.drain_timeout.
package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/history/eventlog"
	"github.com/quorate/quorate/admin/control/history/scrub"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/deadworkers"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/logging"
	"github.com/quorate/quorate/cmd/quorate/app/sessionapps"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/raftnode"
)

// Options holds what the command line provides to a replica.
type Options struct {
	Config     *config.Config
	ConfigFile string                         // path from which Config was loaded
	Reload     func() (*config.Config, error) // rereads the configuration for a reload
	Logs       *logging.Log
	Finalize   bool // see raftnode.Config.Finalize

	// Command is the command line with which the replica restarts in place. If it is empty, it cannot.
	Command     []string
	Predecessor *handover.Predecessor // the process that this one replaces, or nil

	Version, Revision string
	WriteVersion      func(io.Writer) error // writes the output of `quorate version` for support bundles

	// CheckLog checks a Raft log file for corruption. It runs in a subprocess, because bbolt can
	// crash the process that opens a corrupt file.
	CheckLog func(path string, thorough bool) error

	// Ready is called once all listeners accept connections. If it is nil, a line is logged
	// instead.
	Ready func(listening api.Addresses, workers int)
}

// Server is one replica: its components and the state they share.
type Server struct {
	options      Options
	cfg          *config.Config                // the configuration as loaded at startup
	latestCfg    atomic.Pointer[config.Config] // the configuration as most recently loaded
	configFile   configFile
	localDigests localconfig.Digests
	drift        sharedsettings.Drift
	deployCounts atomic.Pointer[clusterstatus.DeployCounts]
	openRules    atomic.Pointer[clusterstatus.OpenRules]
	lastStatus   atomic.Pointer[clusterstatus.Memory]
	log          *slog.Logger
	applyLog     *logging.Sheet // batches the process log lines of one applied entry
	start        time.Time

	replica *raftnode.Replica
	cluster wiring.Cluster // adapter through which the MCMP server uses the Raft replica
	gossip  *gossip.Gossip // nil on a standalone replica
	proxy   *proxy.Proxy
	mcmp    *mcmp.Server
	admin   *admin.Server
	access  *accesslog.Log // nil if the access log is disabled
	tracer  *tracing.Tracer
	adverts *advertise.Sender // nil if advertising is disabled

	deadWorkers     *deadworkers.Tracker
	deadWorkersFile *deadworkers.File
	sessionApps     *sessionapps.Memory

	metricsListener *admin.Server // nil unless metrics.address is set

	floating     floatingIPs
	acme         automaticTLS
	rollouts     *rollout.Controller
	concurrency  *overload.Applications
	certificates *listenertls.Certificates
	reloader     *reloader
	supervisor   *hostenv.Supervisor // nil without a service manager

	sockets  handover.Sockets // all TCP listeners
	restarts *restarter
	takeover takeover
	old      oldProcesses
	process  *process
	// During a restart, these replace the reasons why the replica is not ready: for the clients of the old
	// process, and for the admin port of the new one.
	frozenReadiness, predecessorReadiness atomic.Pointer[[]string]
	successorAdmission                    atomic.Pointer[handover.Admission] // nil until a successor has taken over

	addresses      api.Addresses        // listen addresses, except the cluster and gossip ones; see listenAddresses
	registry       *prometheus.Registry // see gatherer
	trafficMetrics *prometheus.Registry // the part of registry that a successor inherits
	accepting      atomic.Bool          // all listeners accept connections
	stopping       atomic.Bool          // a graceful shutdown has started
	recentSettings sharedsettings.Recent
	hasState       atomic.Bool // the replica has a state to route with, though possibly a stale one
	polls          readinessPolls
	catchUp        catchUpState
	handledPauses  atomic.Int64             // number of process pauses from which the replica has caught up
	behind         atomic.Bool              // this replica lags behind the log while others keep up
	cutOff         atomic.Bool              // this replica reaches no worker while others do
	expiries       wiring.ExpiryTracker     // guarded by catchUp.mu
	replaced       atomic.Bool              // a recovery has replaced this replica's cluster
	diverged       chan raftnode.Divergence // has capacity 1, so that onDivergence does not block
	lastChange     atomic.Pointer[api.Change]
	queries        *query.Service
	control        *control.Control
	operatorEntry  atomic.Uint64 // the index of the last entry with an operator's command
	eventLog       *eventlog.Log
	observations   *observations
	scrubber       scrub.Scrubber

	applicationErrors func() []errorrate.Application // cached, because every report contains the result
}

// New returns a Server. It opens nothing until Run is called.
func New(o Options) *Server {
	s := &Server{options: o, cfg: o.Config, log: o.Logs.Logger, applyLog: o.Logs.Sheet(), start: time.Now(), registry: prometheus.NewRegistry(),
		eventLog:     eventlog.New(o.Config.Replica.DataDir, o.Config.Replica.Name, o.Logs.Logger),
		certificates: listenertls.New(o.Logs.Logger), diverged: make(chan raftnode.Divergence, 1)}
	s.trafficMetrics = prometheus.NewRegistry()
	s.observations = s.newObservations()
	s.restarts = newRestarter(s)
	s.takeover.Predecessor = o.Predecessor
	s.takeover.orders = make(chan *handover.TakeOver, 1)
	s.old.OnChange, s.old.OnMessage = s.inherit, s.handleOldProcess
	s.tracer = tracing.New(s.log)
	s.concurrency = overload.NewApplications(s.log)
	s.rollouts = s.newRolloutController()
	s.lastStatus.Store(new(clusterstatus.Memory))
	s.latestCfg.Store(o.Config)
	s.configFile.current.Store(o.Config)
	s.catchUp.done = make(chan struct{})
	return s
}

// Run opens and runs all components, and shuts down gracefully when ctx is canceled. A further
// SIGINT or SIGTERM during the shutdown terminates the process immediately. After a restart, it returns
// when the last of its requests has ended.
func (s *Server) Run(ctx context.Context) error {
	s.supervisor = hostenv.OpenSupervisor(s.log)
	s.supervisor.SetMuted(s.options.Predecessor != nil)
	p := newProcess(ctx)
	defer p.endLingering()
	s.process = p
	err := s.run(ctx)
	return cmp.Or(err, p.resumed.Wait()) // without s, whose memory can be freed meanwhile
}

func (s *Server) run(ctx context.Context) (err error) {
	s.reloader = newReloader(s, s.options.Reload)
	defer s.reloader.close()
	s.restarts.open()
	defer s.restarts.close()
	defer s.old.Release()
	if p := s.options.Predecessor; p != nil {
		defer func() { p.Leave(err) }()
	}
	s.log.Info("starting", "version", s.options.Version, "config", s.options.ConfigFile)
	if err := s.awaitStart(ctx); err != nil {
		s.close()
		return err
	}
	if err := s.openOrAbort(ctx); err != nil {
		return err
	}

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	t := s.startTasks(stop)
	s.accepting.Store(true)
	if err := s.takeOver(ctx, t); err != nil {
		s.proxy.ReleaseListeners()
		return s.stop(t, err, nil)
	}
	t.traffic.run("floating IPs", s.floating.Run)
	t.control.run("reload", s.reloader.Run) // a successor that can still fail must not confirm a reload
	t.control.run("restart", s.restarts.Run)
	s.announceReady()
	if s.supervisor != nil {
		s.supervisor.Tell("READY=1")
		t.control.run("service status", func(ctx context.Context) error { return s.supervisor.Follow(ctx, s.statusLine) })
	}

	for {
		select {
		case <-ctx.Done():
			return s.stop(t, nil, context.Cause(ctx))
		case err := <-t.control.failed:
			return s.stop(t, err, nil)
		case err := <-t.traffic.failed:
			return s.stop(t, err, nil)
		case o := <-s.diverged:
			s.stopRegistrations(t.control, o)
		case next := <-s.restarts.prepared:
			sockets, err := s.sockets.StillOpen().Duplicate()
			if err == nil {
				return s.handOver(ctx, t, next, sockets)
			}
			s.restarts.announce(s.restarts.fail(next.Abandon(err)))
		}
	}
}

// tasks are the goroutines of a replica, in the order in which a restart stops them.
type tasks struct {
	control *taskGroup // need Raft or the data directory
	traffic *taskGroup
	logs    *taskGroup // the other tasks write to these
}

// startTasks starts the components. They call stop if the replica has been removed.
func (s *Server) startTasks(stop context.CancelCauseFunc) tasks {
	t := tasks{control: newTaskGroup(), traffic: newTaskGroup(), logs: newTaskGroup()}
	t.logs.run("tracing", s.tracer.Run)
	t.logs.run("observation files", s.observations.store.Run)
	if s.access != nil {
		t.logs.run("access log", s.access.Run)
	}
	t.traffic.run("traffic", s.proxy.Run)
	t.control.run("replica", s.replica.Run)
	t.control.run("first state", s.runCatchUp)
	t.control.run("readiness", s.watchReadiness)
	t.control.run("observations", s.observe)
	t.control.run("observations of peers", func(ctx context.Context) error { return runDetached(ctx, s.mirrorObservations) })
	t.control.run("history check", func(ctx context.Context) error { return runDetached(ctx, s.checkHistory) })
	t.control.run("removal", s.stopOnRemoval(stop))
	t.control.run("mcmp", s.mcmp.Run)
	t.control.run("dead workers", s.deadWorkers.Run)
	t.control.run("list of dead workers", func(ctx context.Context) error { return runDetached(ctx, s.deadWorkersFile.Run) })
	t.control.run("applications with sessions", func(ctx context.Context) error { return runDetached(ctx, s.rememberSessionApplications) })
	t.control.run("ACME", s.acme.manager.Run)
	t.control.run("rollouts", s.rollouts.Run)
	t.control.run("concurrency limits", s.shareLimits)
	t.control.run("locality", s.planLocality)
	t.control.run("admin", s.admin.Run)
	if s.metricsListener != nil {
		t.control.run("metrics", s.metricsListener.Run)
	}
	if s.adverts != nil {
		t.control.run("advertise", s.adverts.Run)
	}
	s.startReloadSocket(t.control)
	if s.gossip != nil {
		t.control.run("gossip", s.gossip.Run)
	}
	return t
}

// openOrAbort opens all components. If ctx is canceled in the meantime, it waits only briefly, so
// that a hung disk cannot keep the process from exiting.
func (s *Server) openOrAbort(ctx context.Context) error {
	opened := make(chan error, 1)
	go func() {
		err := s.open()
		if err != nil {
			s.close()
		}
		opened <- err
	}()
	select {
	case err := <-opened:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-opened:
		return err
	case <-time.After(3 * time.Second):
		return fmt.Errorf("stopped while still opening the data directory %s", s.cfg.Replica.DataDir)
	}
}

// open binds all addresses and opens all files, but does not serve yet. The proxy has a routing
// table before its listeners accept connections.
func (s *Server) open() error {
	for _, open := range []func() error{s.openReplica, s.checkSameReplica, s.openACME, s.openAccessLog, s.openTracing, s.openTraffic, s.openDeadWorkers, s.openSessionApplications, s.openMCMP, s.openFloatingIPs, s.openAdvertise, s.openAdmin, s.openMetricsListener} {
		if err := open(); err != nil {
			return err
		}
	}
	if p := s.takeover.Predecessor; p != nil {
		p.Sockets.Close() // those of addresses that the configuration no longer has
		s.proxy.Table().InheritEjections(s.takeover.start.Ejections)
		s.proxy.Table().InheritLastResorts(s.takeover.start.LastResorts)
		s.takeover.ended = s.old.Inherit(p, s.takeover.message)
		s.takeover.message = handover.Message{}
	}
	return nil
}

// close releases the resources of a replica that was opened but not run.
func (s *Server) close() {
	if s.admin != nil {
		s.admin.Close()
	}
	if s.gossip != nil {
		s.gossip.Close()
	}
	if s.replica != nil {
		s.replica.Close()
	}
	if s.access != nil {
		s.access.Close()
	}
	s.sockets.Close()
}

// listenAddresses returns the addresses of this replica. The advertised cluster addresses can
// change at run time.
func (s *Server) listenAddresses() api.Addresses {
	all := s.addresses
	if s.gossip != nil {
		all.Cluster, all.Gossip = s.replica.Address(), s.gossip.Addr()
	}
	return all
}

// announceReady reports that the replica is ready, with its listen addresses.
func (s *Server) announceReady() {
	if s.options.Ready != nil {
		s.options.Ready(s.listenAddresses(), len(s.replica.State().State.Nodes()))
		return
	}
	s.log.Info("ready", "traffic", s.addresses.Traffic, "mcmp", s.addresses.MCMP, "admin", s.addresses.Admin,
		"cluster", s.listenAddresses().Cluster, "gossip", s.listenAddresses().Gossip, "took", time.Since(s.start).Round(time.Millisecond))
}
