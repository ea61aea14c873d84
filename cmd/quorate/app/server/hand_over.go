package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// In the second step of a restart, the old process stops everything that only one process can have, such
// as Raft. It keeps serving clients with the state that the successor sends, and keeps its floating IP addresses, until
// the successor is ready.
//
// Components cannot be opened twice. If the successor fails, a second Server of the old process therefore
// takes its place, with the configuration that was in effect.

const (
	// startTimeout is how long a successor has to open the data directory and become ready.
	startTimeout = 5 * time.Minute
	// inFlightInterval is how often a replaced process reports its requests.
	inFlightInterval = 100 * time.Millisecond
	// reopenInterval is the pause before the old process tries again to open its components.
	reopenInterval = time.Second
)

var errRestart = errors.New("restart in place")

// handOver passes the replica to next, or back to this process, and serves the remaining requests. It
// closes sockets, which are duplicates of the listeners.
func (s *Server) handOver(ctx context.Context, t tasks, next *handover.Successor, sockets handover.Sockets) error {
	start := s.freeze()
	s.stopControlPlane(t)

	restart := start.Restart
	ready, err := s.startSuccessor(ctx, next.Link, start)
	if err == nil {
		sockets.Close()
		s.supervisor.HandOver(next.PID)
		restart.State = admin.RestartDone
		restart.PID = next.PID
		restart.Version = ready.Version
		s.log.Info("restarted", "pid", next.PID, "version", ready.Version, "took", time.Since(restart.Started).Round(time.Millisecond))
		s.linger(ctx, t, next.Link, restart)
		s.log.Info("replaced process stopped", "pid", os.Getpid())
		return nil
	}
	err = next.Abandon(err)
	if ctx.Err() == nil {
		restart = s.restarts.fail(err)
	}
	link, result := s.reopen(ctx, sockets, start)
	sockets.Close()
	if link == nil {
		s.stopFrozen(t, context.Cause(ctx))
		return nil
	}
	s.linger(ctx, t, link, restart)
	return <-result
}

// stopFrozen shuts down a replica that has been stopped before any successor has taken over.
func (s *Server) stopFrozen(t tasks, reason error) {
	began := time.Now()
	defer exitOnNextSignal(s.options.Logs, began)()
	s.reportNotReady("stopping")
	readyDelay := s.readyDelay()
	s.supervisor.Stopping(s.shutdownTimeout(readyDelay))
	s.log.Info("stopping", "reason", reason, "in_flight", s.proxy.Stats().InFlight, "ready_delay", readyDelay.Round(time.Millisecond))
	time.Sleep(readyDelay)
	s.drainTraffic(context.Background())
	s.stopTraffic(t)
	s.log.Info("stopped", "took", time.Since(began).Round(time.Millisecond))
}

// freeze records what the proxy and the floating IP agent go on using while Raft is stopped.
func (s *Server) freeze() handover.Start {
	notReady := s.notReady()
	s.floating.frozen.Store(new(s.floatingCluster()))
	s.frozenReadiness.Store(&notReady)
	return handover.Start{
		Restart:        s.restarts.Last(),
		ReplicaID:      s.replica.ID(),
		Index:          s.routedIndex(),
		NotReady:       notReady,
		MustBeReady:    len(notReady) == 0,
		MustHaveLeader: s.replica.HasLeader(),
	}
}

// stopControlPlane frees the data directory and the gossip port.
func (s *Server) stopControlPlane(t tasks) {
	s.transferLeadership(context.Background())
	t.control.stopAndWait("mcmp")
	t.control.stopAll()
	if err := t.control.wait(); err != nil {
		s.log.Warn("component failed during the restart", "error", err)
	}
	s.recordShutdown(errRestart)
	t.logs.stopAndWait("observation files")
}

// startSuccessor waits until a prepared successor is ready to take over.
func (s *Server) startSuccessor(ctx context.Context, link *handover.Link, start handover.Start) (*handover.Ready, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("the new process is not ready after %s", startTimeout))
	start.InFlight = s.proxy.Table().Uses()
	link.Send(handover.Message{Start: &start})
	var reporting sync.WaitGroup
	defer reporting.Wait()
	defer cancel()
	reporting.Go(func() { s.reportInFlight(ctx, link) })
	for {
		m, err := link.Receive(ctx)
		if err != nil || m.Ready != nil {
			return m.Ready, err
		}
		s.obey(link, m)
	}
}

// reportInFlight tells a successor of this process's requests, until ctx is canceled.
func (s *Server) reportInFlight(ctx context.Context, link *handover.Link) {
	for range syncutil.Every(ctx, inFlightInterval) {
		link.Send(handover.Message{InFlight: new(s.proxy.Table().Uses())})
	}
}

// reopen starts a second Server in this process. It returns the link to it once it is ready, and a channel
// for the result of its Run. Both are nil if ctx is canceled first.
func (s *Server) reopen(ctx context.Context, sockets handover.Sockets, start handover.Start) (*handover.Link, <-chan error) {
	start.MustBeReady = false // nothing else could take over
	start.MustHaveLeader = false
	options := s.options
	options.Config = s.reloader.running
	options.Ready = nil
	for ctx.Err() == nil {
		link, predecessor, err := handover.WithinProcess(sockets)
		if err == nil {
			options.Predecessor = predecessor
			second := New(options)
			second.supervisor = s.supervisor
			result := make(chan error, 1)
			go func() { result <- second.run(ctx) }()
			if _, err = s.startSuccessor(ctx, link, start); err == nil {
				return link, result
			}
			link.Close()
			<-result
		}
		if ctx.Err() == nil {
			s.log.Error("cannot resume after the failed restart", "error", err, "advice", "this process serves with its last routing table, and tries again")
			s.reportNotReady("cannot resume after a failed restart")
			s.supervisor.Tell("STATUS=Restart failed, and the replica cannot resume: " + textfmt.Plain(err.Error()))
			_ = syncutil.Sleep(ctx, reopenInterval)
		}
	}
	return nil, nil
}

// reportNotReady lets other replicas take the traffic of a frozen one.
func (s *Server) reportNotReady(reason string) {
	s.frozenReadiness.Store(&[]string{reason})
	cluster := *s.floating.frozen.Load()
	cluster.Ready = false
	cluster.HasLeader = false
	s.floating.frozen.Store(&cluster)
}

// linger lets a ready successor take over, and serves the remaining requests and tunnels. After
// replica.restart_drain_timeout, or when the replica stops, it drains them like any shutdown.
func (s *Server) linger(ctx context.Context, t tasks, link *handover.Link, restart admin.Restart) {
	defer link.Close()
	s.floating.Detach()
	t.traffic.stopAndWait("floating IPs")
	link.Send(handover.Message{TakeOver: &handover.TakeOver{Restart: restart, FloatingIPs: s.floating.Held()}})
	s.proxy.ReleaseListeners()

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if restart.State == admin.RestartDone { // after a failure, the process stays anyway
		defer time.AfterFunc(s.cfg.Replica.RestartDrainTimeout, stop).Stop()
	}
	following, endFollowing := context.WithCancel(context.Background())
	var followers sync.WaitGroup
	followers.Go(func() { s.reportInFlight(following, link) })
	followers.Go(func() { s.obeySuccessor(following, link, stop) })
	followers.Go(func() { s.watchClientTrust(following) })
	s.proxy.Linger(ctx)
	// The successor hears of an earlier process only through this one.
	s.takeover.await(ctx)
	s.drainTraffic(context.Background())
	endFollowing()
	followers.Wait()
	s.stopTraffic(t)
}

// stopTraffic stops the tasks that stopControlPlane has left.
func (s *Server) stopTraffic(t tasks) {
	t.traffic.stopAll()
	if err := t.traffic.wait(); err != nil {
		s.log.Warn("component failed during the restart", "error", err)
	}
	s.stopLogs(t)
}

// obeySuccessor carries out the successor's orders. It calls stop if the successor stops.
func (s *Server) obeySuccessor(ctx context.Context, link *handover.Link, stop func()) {
	defer stop()
	for {
		m, err := link.Receive(ctx)
		if err != nil {
			return
		}
		if m.Stop {
			stop()
		}
		s.obey(link, m)
	}
}

func (s *Server) obey(link *handover.Link, m handover.Message) {
	switch {
	case m.State != nil:
		// A later release's state can be unreadable, and the current one is then the best there is.
		if state, err := fsm.ReadSnapshot(bytes.NewReader(m.State.Snapshot)); err == nil {
			s.proxy.Reset(m.State.Index, state)
		}
		link.Send(handover.Message{Routes: m.State.Index, InFlight: new(s.proxy.Table().Uses())})
	case m.ReopenLogs:
		_ = s.reloader.reopenLogs() // it logs a failure
	case m.DrainAddress != nil:
		s.drainAddress(*m.DrainAddress)
	case len(m.Closings) > 0:
		s.takeover.send(m)
		s.proxy.CloseConnections(m.Closings)
	case m.Admission != nil:
		s.takeover.send(m)
		s.followAdmission(m.Admission)
	}
}
