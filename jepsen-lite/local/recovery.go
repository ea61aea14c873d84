package local

import (
	"context"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
)

// The cluster must recover from every fault within these times.
const (
	LeaderWithin = 5 * time.Second  // time until all running replicas report the same leader
	EqualWithin  = 10 * time.Second // time until all replicas have applied the same entries
)

// awaitLeader waits for a leader after a fault, and records whether one was elected within the
// limit. If not, it keeps waiting for up to the timeout, because the next fault needs a leader. It
// returns an error only if there is still no leader after that.
func (l *localRunner) awaitLeader(ctx context.Context, fault string, limit, timeout time.Duration) error {
	leader := func(ctx context.Context) error {
		_, err := l.cluster.Leader(ctx)
		return err
	}
	if l.awaitRecovery(ctx, history.LeaderAgain+" after "+fault, limit, leader) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return leader(ctx)
}

// awaitRecovery records how long the wait function takes, and reports whether it succeeded within
// the limit.
func (l *localRunner) awaitRecovery(ctx context.Context, what string, limit time.Duration, wait func(context.Context) error) bool {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return runner.AwaitRecovery(ctx, l.record, what, func() error { return wait(limited) })
}

// stateReader returns a function that queries a replica's state through its admin listener.
func stateReader(ctx context.Context) func(*localcluster.Replica) (runner.State, error) {
	return func(r *localcluster.Replica) (runner.State, error) {
		s, err := r.Status(ctx)
		return runner.State{Name: r.Name, Index: s.Replica.AppliedIndex, Hash: s.Replica.StateHash}, err
	}
}
