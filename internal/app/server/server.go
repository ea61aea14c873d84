// Package server is one replica: it opens the proxy, the listener for workers, the admin port
// and the member of the Raft cluster, connects them, reloads them, and stops them in order.
//
// The packages that it opens do not know each other. What one needs of another is a func in
// its Config, and this package hands it over. An orderly stop cuts off no request that ends
// within replica.drain_timeout.
package server

import (
	"context"
	"fmt"
	"io"
	stdlog "log"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/app/hostenv"
	"github.com/quorate/quorate/internal/app/logging"
	"github.com/quorate/quorate/internal/app/wiring"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/raftnode"
)

// Options are what a replica needs from the command line.
type Options struct {
	Config     *config.Config
	ConfigFile string                         // where Config was read from
	Reload     func() (*config.Config, error) // reads the configuration again, at SIGHUP
	Logs       *logging.Log

	Version, Revision string
	WriteVersion      func(io.Writer) error // the text of `quorate version`, for bundles

	// CheckLog looks for damage in a log file. It does so in another process, because bbolt
	// can end the process that opens a damaged file.
	CheckLog func(path string, thorough bool) error

	// Ready is called once all listeners accept. Nil: a line in the log says so.
	Ready func(listening admin.Addresses, workers int)
}

// Server is one replica: its parts, and what each of them needs to know of the others.
type Server struct {
	options     Options
	conf        *config.Config                // as at the start
	written     atomic.Pointer[config.Config] // as last read
	compared    atomic.Pointer[compared]
	workerDrift workerDrift
	deployed    atomic.Pointer[deployed]
	shown       shownKeys
	log         *slog.Logger
	eventLog    *logging.Sheet // lines of the log about the entry that is applied
	start       time.Time

	replica *raftnode.Replica
	cluster wiring.Cluster // replica, for those who register workers
	gossip  *gossip.Gossip // nil without a cluster
	proxy   *proxy.Proxy
	mcmp    *mcmp.Server
	admin   *admin.Server
	access  *accesslog.Log    // nil: no access log
	adverts *advertise.Sender // nil: no advertising

	certificates *certificates
	supervisor   *hostenv.Supervisor // nil: none listens

	addresses  admin.Addresses // where this replica listens, without those of the cluster, see listens
	registry   *prometheus.Registry
	accepting  atomic.Bool // all listeners accept
	stopping   atomic.Bool // an orderly stop has begun
	knows      atomic.Bool // this replica knows what is deployed, perhaps not the newest
	polls      readinessPolls
	learning   learning
	overslept  atomic.Int64             // pauses of this process after which it has caught up
	behind     atomic.Bool              // this replica cannot follow the log, and others can
	cutOff     atomic.Bool              // this replica reaches no worker, and others do
	diverged   chan raftnode.Divergence // holds one
	lastChange atomic.Pointer[admin.Change]
	moved      atomic.Pointer[raftnode.Moved] // how operators moved the leadership last, through this replica
	workers    workers
	hour       func(context.Context) admin.TrafficHistory // traffic of the last hour, see openHour
	entries    entries
	library    library
	chronicle  chronicle
	answers    answers
	observer   observer
}

// New prepares a replica. Run opens it.
func New(o Options) *Server {
	s := &Server{options: o, conf: o.Config, log: o.Logs.Logger, eventLog: o.Logs.Sheet(), start: time.Now(), registry: prometheus.NewRegistry(),
		entries:      entries{dir: o.Config.Replica.DataDir, log: o.Logs.Logger},
		observer:     observer{name: o.Config.Replica.Name},
		certificates: newCertificates(o.Logs.Logger), diverged: make(chan raftnode.Divergence, 1)}
	s.library.dir = o.Config.Replica.DataDir
	s.chronicle = chronicle{entries: &s.entries, library: &s.library, log: s.log}
	s.written.Store(o.Config)
	s.learning.done = make(chan struct{})
	return s
}

// Run opens everything, runs everything, and stops it in order once ctx has ended. A further
// SIGINT or SIGTERM then ends the process at once.
func (s *Server) Run(ctx context.Context) error {
	reload := newReloader(s, s.options.Reload)
	defer reload.close()
	// net/http's Transport reports answers without a request to the standard logger only.
	stdlog.SetFlags(0)
	stdlog.SetOutput(slog.NewLogLogger(s.log.Handler(), slog.LevelDebug).Writer())
	// If the program that reads the output ends, a write fails. That must not end the replica.
	signal.Ignore(syscall.SIGPIPE)
	// A crash must end in SIGABRT. Go's own exit code for it, 2, means a wrong configuration
	// here, after which a service manager does not start the replica again.
	debug.SetTraceback("crash")
	s.log.Info("starting", "version", s.options.Version, "config", s.options.ConfigFile)
	s.supervisor = hostenv.OpenSupervisor(s.log)
	if err := s.openBefore(ctx); err != nil {
		return err
	}

	running := newTasks()
	accessLog := newTasks() // ends after all others, which write to it
	if s.access != nil {
		accessLog.run("access log", s.access.Run)
	}
	running.run("replica", s.replica.Run)
	running.run("first state", s.learn)
	running.run("readiness", s.compare)
	running.run("traffic", s.proxy.Run)
	running.run("mcmp", s.mcmp.Run)
	running.run("admin", s.admin.Run)
	if s.adverts != nil {
		running.run("advertise", s.adverts.Run)
	}
	running.run("reload", reload.Run)
	if s.gossip != nil {
		running.run("gossip", s.gossip.Run)
	}
	s.accepting.Store(true)
	s.tellReady()
	if s.supervisor != nil {
		s.supervisor.Tell("READY=1")
		running.run("service status", func(ctx context.Context) error { return s.supervisor.Follow(ctx, s.headline) })
	}

	failed := s.untilEnd(ctx, running)
	began := time.Now()
	defer endAtNextSignal(s.options.Logs, began)()
	s.stopping.Store(true) // not ready, from now on
	readyDelay := s.readyDelay()
	s.supervisor.Stopping(s.shutdownTimeout(readyDelay))
	if failed != nil {
		s.log.Error("stopping", "reason", failed)
	} else {
		s.stop(running, context.Cause(ctx), readyDelay)
	}
	running.stopAll()
	if err := running.wait(); failed == nil {
		failed = err
	}
	accessLog.stopAll()
	if err := accessLog.wait(); err != nil {
		s.log.Warn("access log is incomplete", "error", err)
	}
	s.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond))
	return failed
}

// openBefore opens everything. If ctx ends meanwhile it does not wait for a disk that hangs: the process
// must end then.
func (s *Server) openBefore(ctx context.Context) error {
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
		return fmt.Errorf("stopped while still opening the data directory %s", s.conf.Replica.DataDir)
	}
}

// open takes every address and opens every file. Nothing is answered yet. The proxy has a
// routing table before its listeners accept.
func (s *Server) open() error {
	for _, open := range []func() error{s.openReplica, s.openAccessLog, s.openTraffic, s.openMCMP, s.openAdvertise, s.openAdmin} {
		if err := open(); err != nil {
			return err
		}
	}
	return nil
}

// close gives back what open has taken, if the replica does not run.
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
}

// listens returns where this replica listens. What the other replicas are told may change.
func (s *Server) listens() admin.Addresses {
	all := s.addresses
	if s.gossip != nil {
		all.Cluster, all.Gossip = s.replica.Address(), s.gossip.Addr()
	}
	return all
}

// tellReady says where this replica listens.
func (s *Server) tellReady() {
	if s.options.Ready != nil {
		s.options.Ready(s.listens(), len(s.replica.State().State.Nodes()))
		return
	}
	s.log.Info("ready", "traffic", s.addresses.Traffic, "mcmp", s.addresses.MCMP, "admin", s.addresses.Admin,
		"cluster", s.listens().Cluster, "gossip", s.listens().Gossip, "took", time.Since(s.start).Round(time.Millisecond))
}

// untilEnd returns nil at the first signal, or the reason why a task has ended by itself.
func (s *Server) untilEnd(ctx context.Context, running *tasks) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-running.failed:
			return err
		case o := <-s.diverged:
			s.endRegistrations(running, o)
		}
	}
}

// stop ends the service in an order that costs no user a request and no worker a registration.
func (s *Server) stop(running *tasks, reason error, readyDelay time.Duration) {
	s.log.Info("stopping", "reason", reason, "in_flight", s.proxy.Stats().InFlight, "ready_delay", readyDelay.Round(time.Millisecond))
	ctx, cancel := context.WithTimeout(context.Background(), s.shutdownTimeout(readyDelay))
	defer cancel()

	// Workers remember the addresses that were advertised, so no further one may hear of this
	// replica.
	if s.adverts != nil {
		running.stop("advertise")
	}
	// Load balancers in front of this replica need time to see that it is not ready.
	syncutil.Sleep(ctx, readyDelay)
	handOver, done := context.WithTimeout(ctx, 5*time.Second)
	if err := s.replica.HandOver(handOver); err != nil {
		s.log.Warn("leadership transfer failed", "error", err)
	}
	done()
	running.stop("mcmp")
	drain, done := context.WithTimeout(ctx, s.conf.Replica.DrainTimeout)
	if err := s.proxy.Drain(drain); err != nil {
		s.log.Warn("in-flight requests were aborted", "in_flight", s.proxy.Stats().InFlight, "error", err)
	}
	done()
	if s.gossip != nil {
		s.gossip.Leave(time.Second)
	}
}

// shutdownTimeout is how long a graceful shutdown can take.
func (s *Server) shutdownTimeout(readyDelay time.Duration) time.Duration {
	return readyDelay + s.conf.Replica.DrainTimeout + 10*time.Second
}

// endAtNextSignal ends the process at the next signal, however far the orderly stop has come,
// until cancel is called.
func endAtNextSignal(log *logging.Log, began time.Time) (cancel func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	done := make(chan struct{})
	go func() {
		select {
		case <-signals:
			log.Warn("stopped immediately", "after", time.Since(began).Round(time.Millisecond))
			log.Flush(time.Second)
			os.Exit(1)
		case <-done:
		}
	}()
	return func() {
		signal.Stop(signals)
		close(done)
	}
}
