package sim

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/raftnode/archive"
)

// The cluster must recover from every fault within these times.
const (
	leaderWithin = 5 * time.Second
	equalWithin  = 2 * time.Second
	// workersWithin allows for a worker that the operator has just removed. The worker notices the
	// removal after one status period and re-registers in the next.
	workersWithin = 4 * statusPeriod
)

// awaitRecovery polls the condition until it is met or the limit expires, and records how long that
// took.
func (sr *simRunner) awaitRecovery(ctx context.Context, what string, limit time.Duration, condition func() error) {
	runner.AwaitRecovery(ctx, sr.record, what, func() error { return sr.poll(ctx, limit, condition) })
}

// poll calls the condition function every 10 ms until it returns nil. If the limit expires first,
// poll returns the last error.
func (sr *simRunner) poll(ctx context.Context, limit time.Duration, condition func() error) error {
	for end := time.Now().Add(limit); ; {
		err := condition()
		if err == nil || !time.Now().Before(end) {
			return err
		}
		if err := syncutil.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// caughtUp returns a condition that is met once all running replicas have every entry that any
// replica had when caughtUp was called.
func (sr *simRunner) caughtUp() func() error { return runner.CaughtUp(sr.runningReplicas, stateOf) }

func stateOf(r *Replica) (runner.State, error) {
	s := r.Node().State()
	return runner.State{Name: r.Name, Index: s.Index, Hash: s.State.Hash().String()}, nil
}

// hasArchiveGaps reports whether any replica's archive is missing entries.
func (sr *simRunner) hasArchiveGaps() bool {
	for _, r := range sr.replicas {
		if a, err := archive.OpenReader(r.Dir); err == nil && len(a.Info()[0].Gaps) > 0 {
			return true
		}
	}
	return false
}
