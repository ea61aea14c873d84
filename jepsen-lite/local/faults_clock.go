package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// clockJumps restarts a replica with its own clock and makes it the leader, because the leader
// timestamps log entries. It then steps the clock forward or backward, and restores it.
func (l *localRunner) clockJumps(ctx context.Context) (string, error) {
	other, r, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	usual, own, file := l.programs[r.Name], filepath.Join(l.Dir, "quorate-clock"), filepath.Join(l.Dir, "clock")
	if err := errors.Join(intercept.WithoutVDSO(cmp.Or(usual, l.Program), own), intercept.SetClock(file, 0)); err != nil {
		return r.Name, err
	}
	l.programs[r.Name], l.clocks[r.Name] = own, file
	err = l.restartAround(ctx, stopGracefully, doNothing, r)
	if err == nil {
		err = errors.Join(l.cluster.WaitHealthy(ctx, r), l.retryCLI(ctx, r, "replicas", "transfer", r.Name))
	}
	if err == nil {
		ahead := time.Duration(2+l.rng.IntN(3600)) * time.Second
		if l.rng.IntN(2) == 0 {
			ahead = -ahead
		}
		err = errors.Join(intercept.SetClock(file, ahead), l.awaitProblemReportedBy(ctx, other, r, "clock_skew", true), l.randomDelay(ctx)(), syncutil.Sleep(ctx, time.Second),
			checkNoFutureChange(ctx, other), intercept.SetClock(file, 0))
	}
	l.programs[r.Name] = usual
	delete(l.clocks, r.Name)
	return r.Name, errors.Join(err, l.restartAround(ctx, stopGracefully, doNothing, r))
}

// checkNoFutureChange returns an error if the last change has a timestamp in the future.
func checkNoFutureChange(ctx context.Context, r *localcluster.Replica) error {
	s, err := r.Status(ctx)
	if err == nil && s.LastChange != nil && time.Until(s.LastChange.Time) > time.Second {
		err = fmt.Errorf("the change at index %d is dated in the future: %s", s.LastChange.Index, s.LastChange.Time)
	}
	return err
}
