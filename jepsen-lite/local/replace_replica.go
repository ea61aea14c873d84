package local

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// replaceDisk wipes the disk of r and replaces the replica as docs/cluster.md describes.
func (l *localRunner) replaceDisk(ctx context.Context, r *localcluster.Replica, end func(*localcluster.Replica) error) error {
	old, err := r.Status(ctx)
	if err != nil {
		return err
	}
	l.nextDisk[r.Name] = history.EmptyDisk
	if err := l.restartAround(ctx, end, func() error { return history.Lose(r.Dir) }, r); err != nil {
		return err
	}
	return l.completeReplacement(ctx, r, old.Replica.ID)
}

// completeReplacement waits until r has joined with a new ID, and then removes the old ID from the
// cluster.
func (l *localRunner) completeReplacement(ctx context.Context, r *localcluster.Replica, old string) error {
	if err := l.awaitNewID(ctx, r, old); err != nil {
		return err
	}
	return errors.Join(l.retryCLI(ctx, r, "replicas", "remove", old[:8]), l.cluster.WaitHealthy(ctx, l.replicas...))
}

// awaitNewID waits until r is a member, and returns an error if it still has the old ID.
func (l *localRunner) awaitNewID(ctx context.Context, r *localcluster.Replica, old string) error {
	if err := l.awaitMembership(ctx, r); err != nil {
		return err
	}
	s, err := r.Status(ctx)
	if err == nil && s.Replica.ID == old {
		err = fmt.Errorf("the replica still has the ID %s", old)
	}
	return err
}

// awaitMembership waits until r is a ready member of a cluster.
func (l *localRunner) awaitMembership(ctx context.Context, r *localcluster.Replica) error {
	return r.Process().Await(ctx, r.Name+" to be a member", func() error {
		s, err := r.Status(ctx)
		if err == nil && (!s.Replica.Ready || s.Cluster.ID == "") {
			err = fmt.Errorf("%+v", s.Replica)
		}
		return err
	})
}

// retryCLI runs a quorate command against r until it succeeds.
func (l *localRunner) retryCLI(ctx context.Context, r *localcluster.Replica, args ...string) error {
	return localcluster.Wait(ctx, "quorate "+strings.Join(args, " "), func() error {
		code, out, complaint, err := r.Run(args...)
		if err == nil && code != 0 {
			err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(out+complaint))
		}
		return err
	})
}
