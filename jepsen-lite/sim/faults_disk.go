package sim

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// diskFaults affect the disks of replicas.
var diskFaults = []Fault{
	{"power-cut-one", "a replica crashes and loses its unsynced writes", (*simRunner).powerCutOne},
	{"power-cut", "all replicas crash and lose their unsynced writes", (*simRunner).powerCut},
	{"disk-full", "a replica's disk is full for up to 3 s", (*simRunner).diskFull},
	{"disk-fails", "a replica's writes fail for up to 2 s; it is restarted if it exits", (*simRunner).diskFails},
	{"flipped-bits", "bits are flipped in a stopped replica's Raft log", (*simRunner).flippedBits},
	{"empty-disk", "a replica restarts with an empty disk, and its old ID is removed", (*simRunner).emptyDisk},
}

func (sr *simRunner) powerCutOne(ctx context.Context) (string, error) {
	r := sr.randomReplica(sr.rng)
	return r.Name, sr.restartAround((*Replica).PowerLoss, func() error { return sr.randomDelay(ctx, 0, 2*time.Second) }, r)
}

func (sr *simRunner) powerCut(ctx context.Context) (string, error) {
	return "all", sr.restartAround((*Replica).PowerLoss, func() error { return sr.randomDelay(ctx, 0, time.Second) }, sr.replicas...)
}

func (sr *simRunner) diskFull(ctx context.Context) (string, error) {
	return sr.failWrites(ctx, syscall.ENOSPC, 3*time.Second)
}

func (sr *simRunner) diskFails(ctx context.Context) (string, error) {
	return sr.failWrites(ctx, syscall.EIO, 2*time.Second)
}

// failWrites makes a random replica's writes fail for a random duration, up to the given maximum.
func (sr *simRunner) failWrites(ctx context.Context, failure error, most time.Duration) (string, error) {
	r, began := sr.randomReplica(sr.rng), time.Now()
	before := r.Disk.Failed()
	r.Disk.Fail(failure)
	err := sr.randomDelay(ctx, 200*time.Millisecond, most)
	r.Disk.Fail(nil)
	if r.Disk.Failed() == before {
		err = errors.Join(err, errors.New("no write failed"))
	}
	if !r.Runs() { // restart the replica, as a service manager would
		err = errors.Join(err, sr.startReplicas(began, r))
	}
	return r.Name, errors.Join(err, sr.poll(ctx, stepTimeout, func() error {
		for _, p := range r.Node().Problems() {
			if p.Code == problem.DiskFull {
				return fmt.Errorf("%s: %s", r.Name, p.Detail)
			}
		}
		return nil
	}))
}

func (sr *simRunner) flippedBits(ctx context.Context) (string, error) {
	r, err := sr.randomFollower()
	if err != nil {
		return "", err
	}
	old := r.Node().ID()
	err = sr.restartAround(killReplica, func() error {
		if err := r.Disk.FlipBit("CurrentTerm"); err != nil { // every log has this key, even after compaction
			return err
		}
		sr.nextDisk[r.Name] = history.OldDisk // the replica gets a new ID if it detects the corruption
		return nil
	}, r)
	if err == nil && r.Node().ID() == old {
		err = errors.New("the replica did not detect the corruption")
	}
	if err != nil {
		return r.Name, err
	}
	return r.Name, sr.completeReplacement(ctx, r, old)
}

func (sr *simRunner) emptyDisk(ctx context.Context) (string, error) {
	r := sr.randomReplica(sr.rng)
	old := r.Node().ID()
	sr.nextDisk[r.Name] = history.EmptyDisk
	if err := sr.restartAround(killReplica, func() error { return history.Lose(r.Dir) }, r); err != nil {
		return r.Name, err
	}
	return r.Name, sr.completeReplacement(ctx, r, old)
}

// completeReplacement waits until r has joined with a new ID, and then removes the old ID from the
// cluster.
func (sr *simRunner) completeReplacement(ctx context.Context, r *Replica, old string) error {
	err := sr.poll(ctx, stepTimeout, func() error {
		if r.Node().ClusterID() == "" {
			return fmt.Errorf("%s has not rejoined", r.Name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return sr.removeMember(ctx, old, r)
}

// removeMember removes the member with the given ID, and waits until r is a voter.
func (sr *simRunner) removeMember(ctx context.Context, id string, r *Replica) error {
	err := sr.poll(ctx, stepTimeout, func() error {
		_, err := r.Node().Remove(ctx, id)
		return err
	})
	if err != nil {
		return err
	}
	return sr.poll(ctx, stepTimeout, func() error {
		if s := r.Node().Status(); !s.Voter || s.Voters != len(sr.replicas) {
			return fmt.Errorf("%s: voter=%t, and the cluster has %d voters", r.Name, s.Voter, s.Voters)
		}
		return nil
	})
}
