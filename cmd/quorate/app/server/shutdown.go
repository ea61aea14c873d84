package server

import (
	"cmp"
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/logging"
	"github.com/quorate/quorate/internal/syncutil"
)

// stop ends a replica: immediately after a failure, and otherwise gracefully for the given reason.
func (s *Server) stop(t tasks, failed, reason error) error {
	began := time.Now()
	defer exitOnNextSignal(s.options.Logs, began)()
	s.stopping.Store(true) // readiness checks fail from now on
	readyDelay := s.readyDelay()
	if s.predecessorReadiness.Load() == nil { // otherwise the service goes on
		s.supervisor.Stopping(s.shutdownTimeout(readyDelay))
	}
	if failed != nil {
		s.log.Error("stopping", "reason", failed)
	} else {
		s.shutDownGracefully(t.control, reason, readyDelay)
	}
	t.traffic.stopAll()
	t.control.stopAll()
	failed = cmp.Or(failed, t.traffic.wait(), t.control.wait())
	s.recordShutdown(cmp.Or(failed, reason))
	s.stopLogs(t)
	s.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond))
	if failed == nil && reason == errMustRejoin {
		return errMustRejoin
	}
	return failed
}

func (s *Server) stopLogs(t tasks) {
	t.logs.stopAll()
	if err := t.logs.wait(); err != nil {
		s.log.Warn("access log is incomplete", "error", err)
	}
}

// shutDownGracefully stops the components in an order that loses no request and no registration.
func (s *Server) shutDownGracefully(running *taskGroup, reason error, readyDelay time.Duration) {
	s.log.Info("stopping", "reason", reason, "in_flight", s.proxy.Stats().InFlight, "ready_delay", readyDelay.Round(time.Millisecond))
	ctx, cancel := context.WithTimeout(context.Background(), s.shutdownTimeout(readyDelay))
	defer cancel()

	// Workers remember advertised addresses, so stop advertising first.
	if s.adverts != nil {
		running.stop("advertise")
	}
	// Front-end load balancers need time to notice that the replica is not ready.
	noticed := time.Now().Add(readyDelay)
	s.floating.HandOver(ctx)
	syncutil.Sleep(ctx, time.Until(noticed))
	s.transferLeadership(ctx)
	running.stop("mcmp")
	s.drainTraffic(ctx)
	if s.gossip != nil {
		s.gossip.Leave(time.Second)
	}
}

func (s *Server) transferLeadership(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := s.replica.HandOver(ctx); err != nil {
		s.log.Warn("leadership transfer failed", "error", err)
	}
}

// drainTraffic ends the connections of this process, and those of the processes that it has replaced.
func (s *Server) drainTraffic(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Replica.DrainTimeout)
	defer cancel()
	s.old.Send(handover.Message{Stop: true})
	if err := s.proxy.Drain(ctx); err != nil {
		s.log.Warn("in-flight requests were aborted", "in_flight", s.proxy.Stats().InFlight, "error", err)
	}
	s.awaitOldProcesses(ctx)
}

// shutdownTimeout returns the maximum duration of a graceful shutdown.
func (s *Server) shutdownTimeout(readyDelay time.Duration) time.Duration {
	return max(readyDelay, s.floating.HandOverTimeout()) + s.cfg.Replica.DrainTimeout + 10*time.Second
}

// exitOnNextSignal makes the next SIGINT or SIGTERM terminate the process immediately. The returned
// function undoes this.
func exitOnNextSignal(log *logging.Log, began time.Time) (cancel func()) {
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
