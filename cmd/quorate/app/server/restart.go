package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/internal/syncutil"
)

// A restart replaces the process without closing a listener. This file has its first step, in which the
// replica still runs in full and the new process only checks its configuration. The old process continues
// in hand_over.go, and the new one is in take_over.go.

// prepareTimeout is how long a new process has to load its configuration.
const prepareTimeout = 30 * time.Second

// maxOutageWait is how long a restart is put off while requests wait for a worker, whose return only the
// running process expects.
const maxOutageWait = time.Minute

// restartingStatus is what `systemctl status` shows during a restart.
const restartingStatus = "Restarting in place"

// A restarter starts the successors of a replica, one at a time.
type restarter struct {
	s        *Server
	obstacle error // why this process cannot be replaced, or nil
	signals  chan os.Signal
	requests chan struct{}
	prepared chan *handover.Successor // Server.Run receives the successor whose configuration is valid

	mu      sync.Mutex
	last    api.Restart
	result  *api.Restart        // of the restart that Begin has begun; nil until it is known
	waiting []func(api.Restart) // see After
}

func newRestarter(s *Server) *restarter {
	return &restarter{
		s:        s,
		signals:  make(chan os.Signal, 1),
		requests: make(chan struct{}, 1),
		prepared: make(chan *handover.Successor),
		last:     api.Restart{State: api.RestartNone},
	}
}

// open finds out whether this process can be replaced, and installs the signal handler.
func (r *restarter) open() {
	switch s := r.s; {
	case len(s.options.Command) == 0:
		r.obstacle = errors.New("only a replica that quorate serve has started can restart in place")
	case s.options.Predecessor == nil: // otherwise the first process has decided, and the parent has changed since
		r.obstacle = handover.Obstacle(s.supervisor != nil)
	}
	handover.Notify(r.signals)
}

func (r *restarter) close() {
	signal.Stop(r.signals)
	r.announce(r.Last())
}

// Last describes the last restart.
func (r *restarter) Last() api.Restart {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Describe is like Last, and adds what the restart has left to do.
func (r *restarter) Describe() api.Restart {
	last := r.Last()
	last.Remaining = r.s.old.remaining()
	if last.State == api.RestartDone {
		last.IgnoredShared = slices.Sorted(maps.Keys(r.s.sharedKeyDrift()))
	}
	return last
}

func (r *restarter) record(restart api.Restart) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = restart
}

// After calls f with the result of the most recent restart. If this process does not receive the result,
// the state is still running.
func (r *restarter) After(f func(api.Restart)) {
	r.mu.Lock()
	result := r.result
	if result == nil {
		r.waiting = append(r.waiting, f)
	}
	r.mu.Unlock()
	if result != nil {
		f(*result)
	}
}

// announce passes the result of the current restart to the callers of After.
func (r *restarter) announce(result api.Restart) {
	r.mu.Lock()
	waiting := r.waiting
	r.last = result
	r.result = &result
	r.waiting = nil
	r.mu.Unlock()
	for _, f := range waiting {
		f(result)
	}
}

// Begin requests a restart, and returns without waiting for it.
func (r *restarter) Begin() (api.Restart, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.obstacle != nil:
		return api.Restart{}, r.obstacle
	case r.s.stopping.Load():
		return api.Restart{}, errors.New("the replica is stopping: start it again once it has stopped")
	case r.last.State == api.RestartRunning:
		return api.Restart{}, errors.New("another restart is in progress: wait for it")
	}
	r.last = api.Restart{State: api.RestartRunning, Started: time.Now().UTC()}
	r.result = nil
	r.requests <- struct{}{}
	return r.last, nil
}

// fail logs and returns the failure of the current restart.
func (r *restarter) fail(cause error) api.Restart {
	r.s.log.Error("restart failed", "error", cause, "advice", "this process keeps running; correct the cause, and restart again")
	return api.Restart{State: api.RestartFailed, Started: r.Last().Started, Error: strings.ReplaceAll(cause.Error(), "\n", "; ")}
}

// Run prepares a successor for each request, until ctx is canceled.
func (r *restarter) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.signals:
			if _, err := r.Begin(); err != nil {
				r.s.log.Warn("restart refused", "error", err)
			}
		case <-r.requests:
			if err := r.prepare(ctx); err != nil && ctx.Err() == nil {
				r.announce(r.fail(err))
			}
		}
	}
}

// prepare starts a successor, and passes it to Server.Run once it has checked its configuration.
func (r *restarter) prepare(ctx context.Context) error {
	s := r.s
	s.log.Info("restarting", "program", s.options.Command[0])
	s.supervisor.Tell("STATUS=" + restartingStatus)
	if err := s.checkNothingIsLost(); err != nil {
		return err
	}
	next, err := handover.Spawn(s.options.Command, s.sockets.StillOpen(), &s.old.OldProcesses, s.supervisor.Environment(), s.supervisor != nil)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeoutCause(ctx, prepareTimeout, fmt.Errorf("the new process has not responded within %s", prepareTimeout))
	defer cancel()
	if _, err := next.Receive(limited); err != nil {
		return next.Abandon(err)
	}
	s.announceRestartToPeers(ctx)
	for began := time.Now(); s.proxy.ExpectsWorker() && time.Since(began) < maxOutageWait; {
		if syncutil.Sleep(ctx, 100*time.Millisecond) != nil {
			break
		}
	}
	select {
	case r.prepared <- next:
		return nil
	case <-ctx.Done():
		return next.Abandon(ctx.Err())
	}
}

// checkNothingIsLost returns an error if this process has something in memory that no successor could read
// from the files, not even the one that resumes after a failure.
func (s *Server) checkNothingIsLost() error {
	const otherwise = "or stop and start the replica"
	if failures := s.certificates.ReloadFailures(); len(failures) > 0 {
		return fmt.Errorf("a new process would lose a working certificate: %w; correct or restore the file, %s", failures[0].Failure, otherwise)
	}
	if workers := wiring.ProvisionalWorkers(s.proxy.Table()); len(workers) > 0 {
		return fmt.Errorf("a new process would not know %s, which registered without a quorum; restore the quorum, %s", workers[0], otherwise)
	}
	// If the file cannot be read, the new configuration can name another one.
	if secrets, _ := localconfig.ClusterSecrets(s.latestCfg.Load()); len(secrets) > 0 && !s.cfg.Standalone() {
		if err := s.replica.CheckSecrets(secrets); err != nil {
			return fmt.Errorf("cluster.secret_file: %w; restore the file, %s", err, otherwise)
		}
	}
	return nil
}

// failedRestartMemory is how long the status reports a failed restart.
const failedRestartMemory = time.Hour

// recentFailure returns the last restart if it has failed recently.
func (r *restarter) recentFailure() (api.Restart, bool) {
	last := r.Last()
	return last, last.State == api.RestartFailed && time.Since(last.Started) < failedRestartMemory
}
