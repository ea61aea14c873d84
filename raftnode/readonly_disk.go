package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
)

var errWritableAgain = errors.New("the file system is writable again: the replica must restart to rejoin its cluster")

// runReadOnly replaces Replica.run for a replica that started on a read-only file system. The
// replica routes traffic with its boot state. It still exchanges reports, so that every replica
// shows the disk_fails problem, and so that it reports itself as not ready once the others have a
// newer state.
//
// Invariant: a replica never votes or acknowledges what it cannot store. Raft is not started at all
// and its connections are refused, so for elections and commits this replica is simply down.
// Propose and Read fail with ErrUnwritable.
//
// When the directory becomes writable, runReadOnly returns an error and the service manager
// restarts the process, as it does for a running replica whose disk was remounted.
func (r *Replica) runReadOnly(ctx context.Context) error {
	if err := r.checkStandalone(); err != nil {
		return err
	}
	r.log.Warn("disk fails", "error", r.store.Unwritten(), "advice", "this replica routes traffic with its last saved state; remount "+r.cfg.Dir+" read-write")
	r.resigned.Store(true) // a leader that shuts down must not choose this replica as its successor
	close(r.bootstrapper.done)
	if free, err := fsutil.Free(r.cfg.Dir); err == nil {
		r.ballast.Free.Store(free)
	}
	defer context.AfterFunc(ctx, func() { r.cancel(stopCause(ctx)) })()

	var duties sync.WaitGroup
	duties.Go(func() { r.pauses.run(r.done) })
	if r.port != nil {
		r.port.Silence(true)
		duties.Go(func() { r.runPort(r.done) })
		duties.Go(func() { r.exchangeReports(r.done) })
	}
	for syncutil.Sleep(r.done, 250*time.Millisecond) == nil {
		r.leader.setLeader(r.reportedLeader(time.Now()), time.Now())
		if r.probeWritable() {
			r.fail(fmt.Errorf("%s: %w", r.cfg.Dir, errWritableAgain))
		}
	}
	duties.Wait()
	if cause := context.Cause(r.done); !errors.Is(cause, ErrStopped) {
		return cause
	}
	return nil
}

// reportedLeader returns the id of a reachable replica that reports that it is the leader, or "".
func (r *Replica) reportedLeader(now time.Time) string {
	for _, c := range r.peers.snapshotAll() {
		if c.report.Role == "leader" && c.report.ClusterID == r.ClusterID() && c.isReachable(now) {
			return c.id
		}
	}
	return ""
}
