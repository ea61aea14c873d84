package server

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// A process that replaces another one opens its components as usual, but on the predecessor's listeners. It
// accepts clients only once it is ready. From the start, it counts the predecessor's requests as its own
// (old_processes.go).

const (
	// healthyTimeout is how long a successor has to become as healthy as its predecessor was.
	healthyTimeout = 30 * time.Second
	// catchUpPatience is how long it waits if the predecessor was not healthy either.
	catchUpPatience = 5 * time.Second

	// sharingTime outlasts the predecessor's keep-alive connections.
	sharingTime     = 10 * time.Second
	sharingInterval = 10 * time.Millisecond
	// confirmationTimeout keeps a paused predecessor from stalling the log.
	confirmationTimeout = 250 * time.Millisecond
)

// A takeover is a replica's connection to the process that it has replaced. Predecessor is nil without one.
type takeover struct {
	*handover.Predecessor
	message handover.Message // the one with Start, until the components are open
	start   handover.Start
	orders  chan *handover.TakeOver // receives at most one
	ended   <-chan struct{}         // closed after the predecessor's last message

	mayRoute atomic.Bool   // the predecessor can still route requests, unless it has exited
	routes   atomic.Uint64 // the index that it has confirmed
	mu       sync.Mutex    // keeps the states in order
	sent     uint64        // the index of the last one

	purges atomic.Pointer[sentPurges] // nil until a state is sent
}

// awaitStart tells the predecessor that the configuration is valid, and waits until the data directory is free.
func (s *Server) awaitStart(ctx context.Context) error {
	t := &s.takeover
	if t.Predecessor == nil {
		return nil
	}
	if err := s.checkPredecessorFinalized(ctx); err != nil {
		return err
	}
	if err := s.openAccessLog(); err != nil { // the predecessor could not open it again either
		return err
	}
	t.Send(handover.Message{Prepared: true})
	m, err := t.Receive(ctx)
	if err != nil || m.Start == nil {
		return fmt.Errorf("the previous process has not handed over: %w", err)
	}
	t.message, t.start = m, *m.Start
	t.mayRoute.Store(true)
	s.restarts.record(t.start.Restart)
	s.predecessorReadiness.Store(&t.start.NotReady)
	return nil
}

// listen returns the predecessor's listener for an address, or else calls open.
func (s *Server) listen(address string, open func() (net.Listener, error)) (net.Listener, error) {
	socket, err := s.listenOrKeep(address, func() (handover.Socket, error) {
		l, err := open()
		return handover.Socket{Listener: l}, err
	})
	return socket.Listener, err
}

func (s *Server) listenOrKeep(address string, open func() (handover.Socket, error)) (socket handover.Socket, err error) {
	isInherited := false
	if p := s.takeover.Predecessor; p != nil {
		socket, isInherited = p.Sockets.Take(address)
	}
	if !isInherited {
		if socket, err = open(); err != nil {
			return handover.Socket{}, err
		}
	}
	socket.Address = address
	s.sockets = append(s.sockets, socket)
	return socket, nil
}

// takeOver waits until this replica is ready, and then takes the clients and the floating IP addresses from
// its predecessor.
func (s *Server) takeOver(ctx context.Context, t tasks) error {
	from := &s.takeover
	if from.Predecessor == nil {
		return nil
	}
	t.control.run("state for the predecessor", s.shareState)
	t.control.run("memory limit", s.shareMemoryLimit)
	if err := s.awaitHealth(ctx, t); err != nil {
		return err
	}
	if from.PID != os.Getpid() { // a process that resumes after a failure keeps its settings
		if err := s.reloader.catchUp(); err != nil {
			return err
		}
	}
	from.Send(handover.Message{Ready: &handover.Ready{Version: s.options.Version, Adopts: true}})
	order, err := from.awaitOrder(ctx)
	if err != nil {
		return err
	}
	if order != nil {
		s.floating.Inherit(order.FloatingIPs)
		s.restarts.record(order.Restart)
	} else { // it has been killed
		s.restarts.record(api.Restart{State: api.RestartDone, Started: from.start.Restart.Started, PID: os.Getpid(), Version: s.options.Version})
	}
	s.shareAdmission(s.reloader.running)
	s.proxy.Resume()
	s.predecessorReadiness.Store(nil)
	s.supervisor.SetMuted(false)
	from.Send(handover.Message{Serving: new(s.restarts.Describe())})
	return nil
}

// awaitOrder returns the order to take over, or nil if the predecessor has exited without giving it.
func (t *takeover) awaitOrder(ctx context.Context) (*handover.TakeOver, error) {
	select {
	case order := <-t.orders:
		return order, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-t.ended:
	}
	if len(t.orders) > 0 {
		return <-t.orders, nil
	}
	return nil, nil
}

// shareState sends each new state to the predecessor, until that routes no more requests. It returns when ctx is canceled.
func (s *Server) shareState(ctx context.Context) error {
	for serving := time.Now(); time.Since(serving) < sharingTime; {
		began := time.Now()
		if s.predecessorReadiness.Load() != nil {
			serving = began
		}
		if s.catchUp.isDone() && s.takeover.isSharing() {
			s.takeover.sendState(s.replica.State())
		}
		// A large state is sent less often.
		if err := syncutil.Sleep(ctx, max(sharingInterval, 20*time.Since(began))); err != nil {
			return err
		}
	}
	s.takeover.mayRoute.Store(false)
	<-ctx.Done()
	return nil
}

// isSharing reports whether the predecessor needs each new state.
func (t *takeover) isSharing() bool {
	if !t.mayRoute.Load() {
		return false
	}
	select {
	case <-t.Ended():
		return false
	default:
		return true
	}
}

// sendState sends a state to the predecessor, unless it has that or a later one.
func (t *takeover) sendState(a raftnode.Applied) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var snapshot bytes.Buffer
	if a.Index > max(t.sent, t.start.Index) && a.State.WriteSnapshot(&snapshot) == nil {
		t.Send(handover.Message{State: &handover.State{Index: a.Index, Snapshot: snapshot.Bytes()}})
		t.sent = a.Index
		t.notePurges(a.State.Purges().Count, a.Index)
	}
}

// awaitPredecessor delays an entry that stops or holds an application until the predecessor obeys it too,
// because the worker or the operator is then told that no more requests arrive.
func (s *Server) awaitPredecessor(a raftnode.Applied, e fsm.Entry) {
	t := &s.takeover
	endsRequests := func(c fsm.Command) bool { return c.Op == fsm.OpStop || c.Op == fsm.OpRemove || c.Op == fsm.OpHold }
	if !t.isSharing() || !s.catchUp.isDone() || a.Index <= t.start.Index || !slices.ContainsFunc(e.Commands, endsRequests) {
		return
	}
	t.sendState(a)
	for began := time.Now(); t.routes.Load() < a.Index && t.isSharing() && time.Since(began) < confirmationTimeout; {
		time.Sleep(time.Millisecond)
	}
}

// checkSameReplica returns an error unless the data directory is that of the predecessor.
func (s *Server) checkSameReplica() error {
	if s.takeover.Predecessor == nil || s.replica.ID() == s.takeover.start.ReplicaID {
		return nil
	}
	return fmt.Errorf("replica.data_dir: %s does not have this replica's data; to move it, stop the replica first", s.cfg.Replica.DataDir)
}

// awaitHealth waits until this replica is ready and has a leader.
func (s *Server) awaitHealth(ctx context.Context, t tasks) error {
	for began := time.Now(); ; {
		start := &s.takeover.start
		reasons := s.notReady()
		isDemanded := len(reasons) > 0 && start.MustBeReady
		if !s.replica.HasLeader() {
			reasons = append(reasons, "no leader")
			isDemanded = isDemanded || start.MustHaveLeader
		}
		switch waited := time.Since(began); {
		case len(reasons) == 0 || (!isDemanded && waited > catchUpPatience):
			return nil
		case waited > healthyTimeout:
			return fmt.Errorf("the new process is not ready after %s: %s", healthyTimeout, strings.Join(reasons, ", "))
		case len(t.control.failed) > 0:
			return <-t.control.failed
		}
		if err := syncutil.Sleep(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
}

// drainAddress carries out a step of a floating IP address's move, in this process and in the old ones.
func (s *Server) drainAddress(step handover.DrainAddress) {
	s.old.Send(handover.Message{DrainAddress: &step})
	if step.End {
		s.proxy.EndAddressDrain(step.Address, step.Reset)
	} else {
		s.proxy.DrainAddress(step.Address, step.StreamsBefore)
	}
}
