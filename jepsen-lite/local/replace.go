package local

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// replace does what docs/cluster.md says for a lost disk.
func (l *lab) replace(ctx context.Context, r *localcluster.Replica, end func(*localcluster.Replica) error) error {
	old, err := r.Status(ctx)
	if err != nil {
		return err
	}
	l.found[r.Name] = history.EmptyDisk
	if err := l.down(ctx, end, func() error { return history.Lose(r.Dir) }, r); err != nil {
		return err
	}
	return l.replaced(ctx, r, old.Replica.ID)
}

// replaced waits until r has joined with a new id, and has an operator remove the old one.
func (l *lab) replaced(ctx context.Context, r *localcluster.Replica, old string) error {
	if err := l.untilNew(ctx, r, old); err != nil {
		return err
	}
	return errors.Join(l.command(ctx, r, "replicas", "remove", old[:8]), l.cluster.WaitHealthy(ctx, l.replicas...))
}

// untilNew waits until r is a member with another id than its old one.
func (l *lab) untilNew(ctx context.Context, r *localcluster.Replica, old string) error {
	if err := l.untilMember(ctx, r); err != nil {
		return err
	}
	s, err := r.Status(ctx)
	if err == nil && s.Replica.ID == old {
		err = fmt.Errorf("the replica still has the ID %s", old)
	}
	return err
}

// untilMember waits until r is ready as a member.
func (l *lab) untilMember(ctx context.Context, r *localcluster.Replica) error {
	return r.Process().Await(ctx, r.Name+" to be a member", func() error {
		s, err := r.Status(ctx)
		if err == nil && (!s.Replica.Ready || s.Cluster.ID == "") {
			err = fmt.Errorf("%+v", s.Replica)
		}
		return err
	})
}

// command has an operator run a command of quorate, again and again until it succeeds.
func (l *lab) command(ctx context.Context, r *localcluster.Replica, args ...string) error {
	return localcluster.Wait(ctx, "quorate "+strings.Join(args, " "), func() error {
		code, out, complaint, err := r.Run(args...)
		if err == nil && code != 0 {
			err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(out+complaint))
		}
		return err
	})
}
