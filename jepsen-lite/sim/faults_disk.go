package sim

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to the disks and folders of replicas.
var diskFaults = []Fault{
	{"power-cut-one", "a replica crashes and loses its unsynced writes", (*lab).powerCutOne},
	{"power-cut", "all replicas crash and lose their unsynced writes", (*lab).powerCut},
	{"disk-full", "a replica's disk is full for up to 3 s", (*lab).diskFull},
	{"disk-fails", "a replica's writes fail for up to 2 s; it is restarted if it exits", (*lab).diskFails},
	{"flipped-bits", "bits are flipped in a stopped replica's Raft log", (*lab).flippedBits},
	{"empty-disk", "a replica restarts with an empty disk, and its old ID is removed", (*lab).emptyDisk},
}

func (l *lab) powerCutOne(ctx context.Context) (string, error) {
	r := l.any(l.fate)
	return r.Name, l.down((*Replica).PowerLoss, func() error { return l.moment(ctx, 0, 2*time.Second) }, r)
}

func (l *lab) powerCut(ctx context.Context) (string, error) {
	return "all", l.down((*Replica).PowerLoss, func() error { return l.moment(ctx, 0, time.Second) }, l.replicas...)
}

func (l *lab) diskFull(ctx context.Context) (string, error) {
	return l.sick(ctx, syscall.ENOSPC, 3*time.Second)
}

func (l *lab) diskFails(ctx context.Context) (string, error) {
	return l.sick(ctx, syscall.EIO, 2*time.Second)
}

// sick makes the writes of a replica fail for a while.
func (l *lab) sick(ctx context.Context, failure error, most time.Duration) (string, error) {
	r, began := l.any(l.fate), time.Now()
	before := r.Disk.Failed()
	r.Disk.Fail(failure)
	err := l.moment(ctx, 200*time.Millisecond, most)
	r.Disk.Fail(nil)
	if r.Disk.Failed() == before {
		err = errors.Join(err, errors.New("no write failed"))
	}
	if !r.Runs() { // as a service it would be started again
		err = errors.Join(err, l.up(began, r))
	}
	return r.Name, errors.Join(err, l.wait(ctx, patience, func() error {
		for _, p := range r.Node().Problems() {
			if p.Code == problem.DiskFull {
				return fmt.Errorf("%s: %s", r.Name, p.Detail)
			}
		}
		return nil
	}))
}

func (l *lab) flippedBits(ctx context.Context) (string, error) {
	r, err := l.follower()
	if err != nil {
		return "", err
	}
	old := r.Node().ID()
	err = l.down(kill, func() error {
		if err := r.Disk.FlipBit("CurrentTerm"); err != nil { // each log has it, also after a snapshot took the place of entries
			return err
		}
		l.found[r.Name] = history.OldDisk // with a new id, if it notices the damage
		return nil
	}, r)
	if err == nil && r.Node().ID() == old {
		err = errors.New("the replica did not detect the corruption")
	}
	if err != nil {
		return r.Name, err
	}
	return r.Name, l.replaced(ctx, r, old)
}

func (l *lab) emptyDisk(ctx context.Context) (string, error) {
	r := l.any(l.fate)
	old := r.Node().ID()
	l.found[r.Name] = history.EmptyDisk
	if err := l.down(kill, func() error { return history.Lose(r.Dir) }, r); err != nil {
		return r.Name, err
	}
	return r.Name, l.replaced(ctx, r, old)
}

// replaced waits until r has joined with a new id, and has an operator remove the old one.
func (l *lab) replaced(ctx context.Context, r *Replica, old string) error {
	err := l.wait(ctx, patience, func() error {
		if r.Node().ClusterID() == "" {
			return fmt.Errorf("%s has not rejoined", r.Name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.remove(ctx, old, r)
}

// remove has an operator remove the member with this id, and waits until r votes.
func (l *lab) remove(ctx context.Context, id string, r *Replica) error {
	err := l.wait(ctx, patience, func() error {
		_, err := r.Node().Remove(ctx, id)
		return err
	})
	if err != nil {
		return err
	}
	return l.wait(ctx, patience, func() error {
		if s := r.Node().Status(); !s.Voter || s.Voters != len(l.replicas) {
			return fmt.Errorf("%s: voter=%t, and the cluster has %d voters", r.Name, s.Voter, s.Voters)
		}
		return nil
	})
}
