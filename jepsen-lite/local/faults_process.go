package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// processFaults affect replica processes.
var processFaults = []Fault{
	{Name: "kill-leader", Text: "the leader is killed (SIGKILL) and restarted after the election", inject: (*localRunner).killLeader},
	{Name: "kill-follower", Text: "a follower is killed", inject: (*localRunner).killFollower},
	{Name: "kill-all", Text: "all replicas are killed simultaneously", inject: (*localRunner).killAll},
	{Name: "freeze", Text: "a replica is suspended for up to 4 s with its connections open", inject: (*localRunner).freezeReplica},
	{Name: "stop", Text: "a replica shuts down gracefully and restarts", inject: (*localRunner).stopOne},
	{Name: "rolling-restart", Text: "each replica in turn shuts down gracefully and restarts", inject: (*localRunner).rollingRestart},
	{Name: "restart-in-place", Text: "each replica in turn replaces its process, which excuses no failed request",
		inject: (*localRunner).restartInPlace, unsupported: requireRestartInPlace},
	{Name: "stop-after-restart", Text: "a replica restarts in place, and shuts down gracefully while its old process has a client",
		inject: (*localRunner).stopAfterRestart, unsupported: requireRestartInPlace},
	{Name: "kill-after-restart", Text: "a replica restarts in place, and is killed while its old process has a client",
		inject: (*localRunner).killAfterRestart, unsupported: requireRestartInPlace},
	{Name: "kill-old-process", Text: "a replica restarts in place, and its old process is killed while it has a client",
		inject: (*localRunner).killOldProcess, unsupported: requireRestartInPlace},
	{Name: "stop-without-successor", Text: "a follower is killed, and all other replicas then shut down gracefully at the same time",
		inject: (*localRunner).stopWithoutSuccessor, unsupported: requireOneVersion},
	{Name: "transfer", Text: "leadership is transferred", inject: (*localRunner).transferLeadership},
}

// restartAround stops the replicas with the end function and runs the meanwhile callback. It then
// restarts them and waits until they accept connections.
func (l *localRunner) restartAround(ctx context.Context, end func(*localcluster.Replica) error, meanwhile func() error, replicas ...*localcluster.Replica) error {
	began := time.Now()
	var errs []error
	for _, r := range replicas {
		errs = append(errs, end(r))
	}
	for _, r := range replicas {
		if r.Running() {
			errs = append(errs, fmt.Errorf("%s is still running", r.Name))
		}
	}
	return errors.Join(errors.Join(errs...), meanwhile(), l.startReplicas(ctx, began, replicas...))
}

// startReplicas starts replicas that have been down since the given time, and waits until they
// accept connections.
func (l *localRunner) startReplicas(ctx context.Context, began time.Time, replicas ...*localcluster.Replica) error {
	var errs []error
	how := map[*localcluster.Replica]string{}
	for _, r := range replicas {
		if r.Process().Succeeded() {
			how[r] = history.InOrder
		}
		errs = append(errs, r.Start())
	}
	for _, r := range replicas {
		errs = append(errs, localcluster.Wait(ctx, r.Name+" to accept connections", func() error {
			// The start may have failed because other replicas are still down. Retry after a
			// second, as a service manager would.
			if !r.Running() {
				said := r.Said(1)
				return errors.Join(fmt.Errorf("%s exited: %s", r.Name, said), syncutil.Sleep(ctx, time.Second), r.Start())
			}
			conn, err := net.DialTimeout("tcp", r.Traffic, time.Second)
			if err == nil {
				conn.Close()
			}
			return err
		}))
		l.record.Add(history.Operation{Kind: history.Down, Who: r.Name, What: how[r], Began: began, Ended: time.Now()})
		errs = append(errs, l.recordIdentity(ctx, r, l.nextDisk[r.Name]))
		delete(l.nextDisk, r.Name)
	}
	return errors.Join(errs...)
}

// recordIdentity records the ID of a replica that has just started, and the state of its disk.
func (l *localRunner) recordIdentity(ctx context.Context, r *localcluster.Replica, disk string) error {
	o := history.Operation{Kind: history.Identity, Who: r.Name, What: disk, Began: time.Now()}
	return r.Process().Await(ctx, r.Name+" to report its ID", func() error {
		s, err := r.Status(ctx)
		if err == nil {
			o.ID, o.Saw, o.Ended = s.Replica.ID, s.Cluster.ID, time.Now()
			l.record.Add(o)
		}
		return err
	})
}

func (l *localRunner) randomDelay(ctx context.Context) func() error {
	d := time.Duration(l.rng.IntN(1000)) * time.Millisecond
	return func() error { return syncutil.Sleep(ctx, d) }
}

func (l *localRunner) randomReplica() *localcluster.Replica {
	return l.cluster.Replicas[l.rng.IntN(len(l.cluster.Replicas))]
}

// leaderAndFollower returns the leader and a random follower.
func (l *localRunner) leaderAndFollower(ctx context.Context) (leader, follower *localcluster.Replica, err error) {
	if leader, err = l.cluster.Leader(ctx); err != nil {
		return nil, nil, err
	}
	for follower = l.randomReplica(); follower == leader; {
		follower = l.randomReplica()
	}
	return leader, follower, nil
}

func (l *localRunner) killLeader(ctx context.Context) (string, error) {
	old, err := l.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	return old.Name, l.deposeLeader(ctx, old, (*localcluster.Replica).Kill)
}

// deposeLeader stops the leader with the end function, and restarts it once the other replicas have
// elected a new leader.
func (l *localRunner) deposeLeader(ctx context.Context, old *localcluster.Replica, end func(*localcluster.Replica) error) error {
	return l.restartAround(ctx, end, func() error {
		what := "a leader other than " + old.Name
		if !l.awaitRecovery(ctx, what, LeaderWithin, func(ctx context.Context) error {
			return localcluster.Wait(ctx, what, func() error {
				now, err := l.cluster.Leader(ctx)
				if err == nil && now == old {
					err = errors.New("the other replicas still report the old leader")
				}
				return err
			})
		}) {
			return errors.New("the other replicas did not elect a new leader in time")
		}
		return nil
	}, old)
}

func (l *localRunner) killFollower(ctx context.Context) (string, error) {
	_, r, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	return r.Name, l.restartAround(ctx, (*localcluster.Replica).Kill, l.randomDelay(ctx), r)
}

func (l *localRunner) killAll(ctx context.Context) (string, error) {
	return "all", l.restartAround(ctx, (*localcluster.Replica).Kill, l.randomDelay(ctx), l.cluster.Replicas...)
}

func stopGracefully(r *localcluster.Replica) error { return r.Stop(stepTimeout) }

func (l *localRunner) stopOne(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.restartAround(ctx, stopGracefully, l.randomDelay(ctx), r)
}

func (l *localRunner) rollingRestart(ctx context.Context) (string, error) {
	for _, r := range l.cluster.Replicas {
		if err := l.restartAround(ctx, stopGracefully, doNothing, r); err != nil {
			return r.Name, err
		}
		if err := l.cluster.WaitHealthy(ctx, l.cluster.Replicas...); err != nil {
			return r.Name, err
		}
	}
	return "all", nil
}

func (l *localRunner) freezeReplica(ctx context.Context) (string, error) {
	r, lasts := l.randomReplica(), time.Duration(100+l.rng.IntN(3900))*time.Millisecond
	p := r.Process()
	if err := p.Freeze(); err != nil {
		return r.Name, err
	}
	answered := time.Now() // time of the last response; SIGSTOP does not take effect immediately
	short, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	for short.Err() == nil {
		if _, err := r.Status(short); err == nil {
			answered = time.Now()
		}
		syncutil.Sleep(short, 5*time.Millisecond)
	}
	if err := p.Thaw(); err != nil {
		return r.Name, err
	}
	if silent := time.Since(answered); silent < lasts/2 {
		return r.Name, fmt.Errorf("the replica was suspended for %s, but unresponsive for only %s", lasts, silent)
	}
	return r.Name, localcluster.Wait(ctx, r.Name+" to respond again", func() error { _, err := r.Status(ctx); return err })
}

func (l *localRunner) transferLeadership(ctx context.Context) (string, error) {
	_, to, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	code, _, complaint, err := to.Run("replicas", "transfer", to.Name)
	if err == nil && code != 0 {
		err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(complaint))
	}
	if err != nil {
		return to.Name, err
	}
	now, err := l.cluster.Leader(ctx)
	if err == nil && now != to {
		err = fmt.Errorf("%s is the leader", now.Name)
	}
	return to.Name, err
}

func requireRestartInPlace(c Config) error {
	if runtime.GOOS == "windows" {
		return errors.New("requires Unix")
	}
	return requireOneVersion(c)
}

func (l *localRunner) restartInPlace(context.Context) (string, error) {
	for _, r := range l.replicas {
		if err := r.RestartInPlace(); err != nil {
			return r.Name, err
		}
	}
	return "all", nil
}

// holdConnection starts a request that never ends, which keeps the replica's current process from exiting early.
func holdConnection(r *localcluster.Replica) (net.Conn, error) {
	conn, err := net.DialTimeout("tcp", r.Traffic, stepTimeout)
	if err == nil {
		fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: localhost\r\n") // a failure shows in the status
	}
	return conn, err
}

// afterRestart restarts a replica in place, and calls the fault while the old process still has a client.
func afterRestart(ctx context.Context, r *localcluster.Replica, fault func(oldPID int) error) error {
	old := r.PID()
	restarted := make(chan error, 1)
	restart := sync.OnceFunc(func() { go func() { restarted <- r.RestartInPlace() }() })
	// A restart can wait a minute for a worker, which outlasts the replica's patience with one connection.
	for isRestarting := true; isRestarting; {
		if conn, err := holdConnection(r); err == nil { // the status shows whether any has worked
			defer conn.Close()
		}
		restart()
		select {
		case err := <-restarted:
			if err != nil {
				return err
			}
			isRestarting = false
		case <-time.After(2 * time.Second):
		}
	}
	if isListed, err := hasOldProcess(ctx, r, old); err != nil || !isListed {
		return errors.Join(fmt.Errorf("the status does not list the old process %d", old), err)
	}
	return fault(old)
}

func hasOldProcess(ctx context.Context, r *localcluster.Replica, pid int) (bool, error) {
	s, err := r.Status(ctx)
	return err == nil && slices.ContainsFunc(s.Replica.OldProcesses, func(p api.OldProcess) bool { return p.PID == pid }), err
}

func (l *localRunner) stopAfterRestart(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, afterRestart(ctx, r, func(int) error { return l.restartAround(ctx, stopGracefully, l.randomDelay(ctx), r) })
}

func (l *localRunner) killAfterRestart(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, afterRestart(ctx, r, func(int) error { return l.restartAround(ctx, (*localcluster.Replica).Kill, l.randomDelay(ctx), r) })
}

func (l *localRunner) killOldProcess(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, afterRestart(ctx, r, func(pid int) error {
		// The clients of that process lose their connections, as in a crash of the replica.
		down := history.Operation{Kind: history.Down, Who: r.Name, Began: time.Now()}
		if err := r.Process().KillReplaced(pid); err != nil {
			return err
		}
		err := localcluster.Wait(ctx, r.Name+" to notice the exit", func() error {
			isListed, err := hasOldProcess(ctx, r, pid)
			if isListed {
				return errors.New("it still lists the process")
			}
			return err
		})
		down.Ended = time.Now()
		l.record.Add(down)
		return err
	})
}

// stopWithoutSuccessor leaves the leader no voter that would keep the leadership.
func (l *localRunner) stopWithoutSuccessor(ctx context.Context) (string, error) {
	_, killed, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	began := time.Now()
	errs := make([]error, len(l.cluster.Replicas))
	if err := killed.Kill(); err != nil {
		return killed.Name, err
	}
	var stopping sync.WaitGroup
	for i, r := range l.cluster.Replicas {
		if r == killed {
			continue
		}
		stopping.Go(func() {
			conn, err := holdConnection(r)
			if err == nil {
				defer conn.Close()
			}
			errs[i] = errors.Join(err, stopGracefully(r))
		})
	}
	stopping.Wait()
	return "all", errors.Join(errors.Join(errs...), l.startReplicas(ctx, began, l.cluster.Replicas...))
}
