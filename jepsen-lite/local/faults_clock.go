package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// clockJumps gives a replica a clock of its own, has it lead, and sets its clock forward or back, and right
// again. Entries of the log are dated by the leader.
func (l *lab) clockJumps(ctx context.Context) (string, error) {
	other, r, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	usual, own, file := l.programs[r.Name], filepath.Join(l.Dir, "quorate-clock"), filepath.Join(l.Dir, "clock")
	if err := errors.Join(intercept.WithoutVDSO(cmp.Or(usual, l.Program), own), intercept.SetClock(file, 0)); err != nil {
		return r.Name, err
	}
	l.programs[r.Name], l.clocks[r.Name] = own, file
	err = l.down(ctx, inOrder, nothing, r)
	if err == nil {
		err = errors.Join(l.cluster.WaitHealthy(ctx, r), l.command(ctx, r, "replicas", "transfer", r.Name))
	}
	if err == nil {
		ahead := time.Duration(2+l.fate.IntN(3600)) * time.Second
		if l.fate.IntN(2) == 0 {
			ahead = -ahead
		}
		err = errors.Join(intercept.SetClock(file, ahead), l.problemSaid(ctx, other, r, "clock_skew", true), l.moment(ctx)(), syncutil.Sleep(ctx, time.Second),
			datedWell(ctx, other), intercept.SetClock(file, 0))
	}
	l.programs[r.Name] = usual
	delete(l.clocks, r.Name)
	return r.Name, errors.Join(err, l.down(ctx, inOrder, nothing, r))
}

// datedWell returns an error if a change has a date that is still to come.
func datedWell(ctx context.Context, r *localcluster.Replica) error {
	s, err := r.Status(ctx)
	if err == nil && s.LastChange != nil && time.Until(s.LastChange.Time) > time.Second {
		err = fmt.Errorf("the change at index %d is dated in the future: %s", s.LastChange.Index, s.LastChange.Time)
	}
	return err
}
