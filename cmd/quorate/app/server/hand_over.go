package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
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
	// servingTimeout is how long a process without clients waits for its successor to confirm the restart.
	servingTimeout = 5 * time.Second
	// reopenInterval is the pause before the old process tries again to open its components.
	reopenInterval = time.Second
)

var errRestart = errors.New("restart in place")

// A process holds what the Servers of one process share. There is one for each failed restart, and each
// ends when it has no clients left.
type process struct {
	lifetime context.Context // that of Run
	resumed  errgroup.Group  // the Servers after the first

	lingering    context.Context // done at replica.restart_drain_timeout after the process has been replaced
	endLingering context.CancelFunc
}

func newProcess(ctx context.Context) *process {
	p := &process{lifetime: ctx}
	p.lingering, p.endLingering = context.WithCancel(ctx)
	return p
}

// handOver passes the replica to next, or back to this process, and serves the remaining requests. It
// closes sockets, which are duplicates of the listeners.
func (s *Server) handOver(ctx context.Context, t tasks, next *handover.Successor, sockets handover.Sockets) error {
	start := s.freeze()
	s.stopControlPlane(t)

	restart := start.Restart
	to, err := s.startSuccessor(ctx, next.Link, start)
	if err == nil {
		sockets.Close()
		s.supervisor.HandOver(next.PID)
		restart.State = api.RestartDone
		restart.PID = next.PID
		restart.Version = to.ready.Version
		s.log.Info("restarted", "pid", next.PID, "version", restart.Version, "took", time.Since(restart.Started).Round(time.Millisecond))
		time.AfterFunc(s.cfg.Replica.RestartDrainTimeout, s.process.endLingering)
		time.AfterFunc(sharingTime, hostenv.YieldMemory) // its keep-alive connections have closed by then
		s.linger(t, to, restart)
		s.log.Info("replaced process stopped", "pid", os.Getpid())
		return nil
	}
	err = next.Abandon(err)
	if ctx.Err() == nil {
		restart = s.restarts.fail(err)
	}
	to = s.reopen(ctx, sockets, start)
	sockets.Close()
	if to == nil {
		s.stopFrozen(t, context.Cause(ctx))
		return nil
	}
	s.linger(t, to, restart)
	return nil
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
func (s *Server) startSuccessor(ctx context.Context, link *handover.Link, start handover.Start) (*successorLink, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("the new process is not ready after %s", startTimeout))
	to := newSuccessorLink(s, link)
	to.sendStart(start)
	var reporting sync.WaitGroup
	defer reporting.Wait()
	defer cancel()
	reporting.Go(func() { to.reportUse(ctx) })
	for {
		m, err := link.Receive(ctx)
		if err != nil {
			return nil, err
		}
		if m.Ready != nil {
			to.ready = *m.Ready
			return to, nil
		}
		s.obey(to, m)
	}
}

// reopen starts a second Server in this process. It returns the link to it once it is ready, or nil if ctx is
// canceled first.
func (s *Server) reopen(ctx context.Context, sockets handover.Sockets, start handover.Start) *successorLink {
	start.MustBeReady = false // nothing else could take over
	start.MustHaveLeader = false
	options := s.options
	options.Config = s.reloader.running
	options.Ready = nil
	for ctx.Err() == nil {
		link, predecessor, err := handover.WithinProcess(sockets, &s.old.OldProcesses)
		if err == nil {
			options.Predecessor = predecessor
			second := New(options)
			second.supervisor, second.process = s.supervisor, s.process
			result := make(chan error, 1)
			go func() { result <- second.run(second.process.lifetime) }()
			var to *successorLink
			if to, err = s.startSuccessor(ctx, link, start); err == nil {
				s.process.resumed.Go(func() error { return <-result })
				return to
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
	return nil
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
func (s *Server) linger(t tasks, to *successorLink, restart api.Restart) {
	defer to.Close()
	following, endFollowing := context.WithCancel(context.Background())
	s.floating.Detach()
	t.traffic.stopAndWait("floating IPs")
	s.proxy.ReleaseListeners() // first, so that the order counts all connections
	order := &handover.TakeOver{Restart: restart, FloatingIPs: s.floating.Held()}
	if to.ready.Adopts {
		s.concurrency.RequireApproval(following, to.reportSoon)
		order.OldProcesses = s.old.Release()
		to.report(handover.Message{TakeOver: order})
	} else {
		to.Send(handover.Message{TakeOver: order}) // 0.9.0 overlooks an order that comes with InFlight
	}

	ctx, stop := context.WithCancel(s.process.lingering)
	defer stop()
	var followers sync.WaitGroup
	followers.Go(func() { to.reportUse(following) })
	followers.Go(func() { to.reportCounters(following) })
	followers.Go(func() { s.reloader.forwardSignals(following, to.Link) })
	followers.Go(func() { s.watchClientTrust(following) })
	followers.Go(func() {
		s.obeySuccessor(following, to, stop)
		endFollowing()
		stop()
	})
	s.awaitServing(ctx, to)
	s.proxy.Linger(ctx)
	s.awaitOldProcesses(ctx) // there are none, unless the successor hears of them only through this process
	s.drainTraffic(context.Background())
	endFollowing()
	followers.Wait()
	s.stopTraffic(t)
	to.sendCounters()
}

// awaitServing waits until the client that has requested the restart has its response. If the successor does not
// confirm the restart, the client must ask the successor.
func (s *Server) awaitServing(ctx context.Context, to *successorLink) {
	if to.ready.Adopts {
		select {
		case <-to.serving.Done():
			return
		case <-ctx.Done():
		case <-time.After(servingTimeout):
		}
	}
	s.restarts.announce(s.restarts.Last())
}

// stopTraffic stops the tasks that stopControlPlane has left.
func (s *Server) stopTraffic(t tasks) {
	t.traffic.stopAll()
	if err := t.traffic.wait(); err != nil {
		s.log.Warn("component failed during the restart", "error", err)
	}
	s.stopLogs(t)
}

// obeySuccessor carries out the successor's orders, until it has exited or ctx is canceled. It calls stop if
// the successor stops.
func (s *Server) obeySuccessor(ctx context.Context, to *successorLink, stop func()) {
	for {
		m, err := to.Receive(ctx)
		if err != nil {
			return
		}
		if m.Stop {
			stop()
		}
		s.obey(to, m)
	}
}

func (s *Server) obey(to *successorLink, m handover.Message) {
	switch {
	case m.Serving != nil:
		s.restarts.announce(*m.Serving)
		to.confirmServing()
	case m.State != nil:
		// A later release's state can be unreadable, and the current one is then the best there is.
		if state, err := fsm.ReadSnapshot(bytes.NewReader(m.State.Snapshot)); err == nil {
			s.proxy.Reset(m.State.Index, state)
		}
		to.report(handover.Message{Routes: m.State.Index})
	case m.Approved != nil:
		s.concurrency.Approve(m.Approved)
	case m.ReopenLogs:
		_ = s.reloader.reopenLogs() // it logs a failure
	case m.DrainAddress != nil:
		s.drainAddress(*m.DrainAddress)
	case len(m.Closings) > 0:
		s.old.Send(m)
		s.proxy.CloseConnections(m.Closings)
	case m.Admission != nil:
		s.old.Send(m)
		s.followAdmission(m.Admission)
	case m.ResetTCP:
		s.proxy.ResetTCPConnections()
	}
}
