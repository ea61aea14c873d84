package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// diskFaults affect the disks and clocks of replicas.
var diskFaults = []Fault{
	{"disk-full", "a replica's disk is full for up to 3 s", (*localRunner).diskFull, requireIntercept},
	{"disk-fails", "a replica's writes and syncs fail for up to 2 s; it is restarted if it exits", (*localRunner).diskFails, requireIntercept},
	{"disk-hangs", "the leader's writes and syncs block for up to 8 s", (*localRunner).diskHangs, requireIntercept},
	{"disk-dies", "a replica's writes and syncs block for 40 s, which it must survive", (*localRunner).diskDies, requireIntercept},
	{"power-cut", "all replicas crash and lose some unsynced writes", (*localRunner).powerCut, requireIntercept},
	{"flipped-bits", "bits are flipped in a stopped replica's Raft log", (*localRunner).flippedBits, nil},
	{"empty-disk", "a replica restarts with an empty disk, and its old ID is removed", (*localRunner).emptyDisk, nil},
	{"clock-jumps", "the leader's clock jumps forward or backward by up to an hour", (*localRunner).clockJumps, requireIntercept},
	{"old-disk", "a replica restarts from a stale copy of its disk, which is then wiped", (*localRunner).oldDisk, nil},
}

func requireIntercept(Config) error { return intercept.Available() }

// installStartHooks installs the hook that selects, at each start of a replica, which binary runs
// and whether its system calls are intercepted. It also builds the old version, if one is
// configured.
func (l *localRunner) installStartHooks(ctx context.Context) error {
	l.disks, l.clocks, l.nextDisk = map[string]*disk{}, map[string]string{}, map[string]string{}
	for _, r := range l.replicas {
		r.Command = func(cmd *exec.Cmd) {
			if p := l.programs[r.Name]; p != "" {
				cmd.Path = p
			}
			var err error
			if file := l.clocks[r.Name]; file != "" {
				err = intercept.Clock(cmd, file)
			} else if l.intercepting {
				d := newDisk(r.Dir)
				err = intercept.Wrap(cmd, diskCalls, d.handleCall)
				l.disks[r.Name] = d
			}
			if err != nil {
				cmd.Err = err // makes the start fail
			}
		}
	}
	return l.buildOld(ctx)
}

// interceptDisks restarts replicas with their disk system calls intercepted. Interception lasts
// only until the next restart, because it delays every call. If the replicas do not become healthy
// in time, which can happen on a busy host, they are restarted without interception.
func (l *localRunner) interceptDisks(ctx context.Context, end func(*localcluster.Replica) error, replicas ...*localcluster.Replica) error {
	limited, cancel := context.WithTimeout(ctx, healTimeout/2)
	defer cancel()
	l.intercepting = true
	err := errors.Join(l.restartAround(limited, end, doNothing, replicas...), l.cluster.WaitHealthy(limited, replicas...))
	if l.intercepting = false; err != nil {
		err = errors.Join(err, l.restartAround(ctx, end, doNothing, replicas...))
	}
	return err
}

func doNothing() error { return nil }

// awaitProblem waits until r reports a problem with the given code about itself. If the want
// argument is false, it waits until r no longer reports the problem.
func (l *localRunner) awaitProblem(ctx context.Context, r *localcluster.Replica, code string, want bool) error {
	return l.awaitProblemReportedBy(ctx, r, r, code, want)
}

// awaitProblemReportedBy is like awaitProblem, but queries the first replica about a problem of the
// second.
func (l *localRunner) awaitProblemReportedBy(ctx context.Context, by, r *localcluster.Replica, code string, want bool) error {
	return r.Process().Await(ctx, fmt.Sprintf("%s: %s %v", r.Name, code, want), func() error {
		s, err := by.Status(ctx)
		if err != nil {
			return err
		}
		has := false
		for _, p := range s.Problems {
			has = has || (p.Code == code && p.Replica == r.Name)
		}
		if has != want {
			return errors.New(cmp.Or(localcluster.Problems(s.Problems), "no problem"))
		}
		return nil
	})
}

// withDiskState puts the disk of r into state s while the callback runs. It returns an error if no
// system call was affected.
func (l *localRunner) withDiskState(r *localcluster.Replica, s diskState, meanwhile func() error) error {
	d := l.disks[r.Name]
	d.setState(s)
	err := meanwhile()
	hits := d.hitCount()
	d.setState(stateHealthy)
	if err == nil && hits == 0 {
		err = errors.New("the replica did not write during the fault")
	}
	return err
}

func (l *localRunner) diskFull(ctx context.Context) (string, error) {
	r, lasts := l.randomReplica(), time.Duration(l.rng.IntN(3000))*time.Millisecond
	if err := l.interceptDisks(ctx, stopGracefully, r); err != nil {
		return r.Name, err
	}
	err := l.withDiskState(r, stateFull, func() error {
		return errors.Join(l.awaitProblem(ctx, r, "disk_full", true), syncutil.Sleep(ctx, lasts))
	})
	return r.Name, errors.Join(err, l.awaitProblem(ctx, r, "disk_full", false), l.restartAround(ctx, stopGracefully, doNothing, r))
}

func (l *localRunner) diskFails(ctx context.Context) (string, error) {
	who, _, err := l.failDisk(ctx, stateFailing, time.Duration(100+l.rng.IntN(1900))*time.Millisecond)
	return who, err
}

func (l *localRunner) diskDies(ctx context.Context) (string, error) {
	who, gaveUp, err := l.failDisk(ctx, stateHanging, 40*time.Second)
	if err == nil && gaveUp {
		err = errors.New("the replica exited")
	}
	return who, err
}

// failDisk puts the disk of a random replica into state s for the given time, or until the replica
// exits because of it. It then restarts the replica.
func (l *localRunner) failDisk(ctx context.Context, s diskState, lasts time.Duration) (who string, gaveUp bool, err error) {
	r := l.randomReplica()
	if err := l.interceptDisks(ctx, stopGracefully, r); err != nil {
		return r.Name, false, err
	}
	began := time.Now()
	err = l.withDiskState(r, s, func() error {
		select {
		case <-r.Process().Ended():
		case <-time.After(lasts):
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	if !r.Running() { // restart the replica, as a service manager would
		return r.Name, true, errors.Join(err, l.startReplicas(ctx, began, r))
	}
	return r.Name, false, errors.Join(err, l.restartAround(ctx, stopGracefully, doNothing, r))
}

func (l *localRunner) diskHangs(ctx context.Context) (string, error) {
	_, r, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	if err := l.interceptDisks(ctx, stopGracefully, r); err != nil {
		return r.Name, err
	}
	limited, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := l.retryCLI(limited, r, "replicas", "transfer", r.Name); err != nil {
		return r.Name, errors.Join(err, l.restartAround(ctx, stopGracefully, doNothing, r))
	}
	long, lasts := l.rng.IntN(2) == 0, time.Duration(100+l.rng.IntN(4000))*time.Millisecond
	err = l.withDiskState(r, stateHanging, func() error {
		if long { // wait until the leader steps down and reports why
			err = l.awaitProblem(ctx, r, "disk_slow", true)
		}
		return errors.Join(err, syncutil.Sleep(ctx, lasts))
	})
	return r.Name, errors.Join(err, l.awaitProblem(ctx, r, "disk_slow", false), l.restartAround(ctx, stopGracefully, doNothing, r))
}

func (l *localRunner) powerCut(ctx context.Context) (string, error) {
	if err := l.interceptDisks(ctx, (*localcluster.Replica).Kill, l.replicas...); err != nil {
		return "all", err
	}
	// An immediate kill would rarely lose data, because everything is synced between two writes.
	// Block each disk in the middle of a write first.
	for _, r := range l.replicas {
		l.disks[r.Name].setState(stateBlockLogSync)
	}
	end := time.Now().Add(time.Second)
	for _, r := range l.replicas {
		for l.disks[r.Name].hitCount() == 0 && time.Now().Before(end) {
			if err := syncutil.Sleep(ctx, time.Millisecond); err != nil {
				return "all", err
			}
		}
	}
	lost := 0
	return "all", l.restartAround(ctx, (*localcluster.Replica).Kill, func() error {
		for _, r := range l.replicas {
			d := l.disks[r.Name]
			n, err := d.cutPower(l.rng)
			d.setState(stateHealthy) // release the blocked calls of the killed process
			if err != nil {
				return err
			}
			lost += n
		}
		if lost == 0 {
			return errors.New("there were no unsynced writes")
		}
		return nil
	}, l.replicas...)
}

// bitsPerFlip is the number of bits that flipBits changes. All of them may fall in unused pages of
// the log, in which case flippedBits tries again.
const bitsPerFlip = 20

func (l *localRunner) flippedBits(ctx context.Context) (string, error) {
	_, r, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	const says = "log damaged: beginning anew, refilled from the others"
	before, err := r.LogLines(says)
	if err != nil {
		return r.Name, err
	}
	old, err := r.Status(ctx)
	if err != nil {
		return r.Name, err
	}
	end := (*localcluster.Replica).Kill
	if l.rng.IntN(2) == 0 {
		end = stopGracefully
	}
	for range 10 {
		l.nextDisk[r.Name] = history.OldDisk // the replica gets a new ID if it detects the corruption
		if err := l.restartAround(ctx, end, func() error { return l.flipBits(filepath.Join(r.Dir, "raft", "log.db")) }, r); err != nil {
			return r.Name, err
		}
		after, err := r.LogLines(says)
		if err != nil || len(after) > len(before) {
			return r.Name, errors.Join(err, l.completeReplacement(ctx, r, old.Replica.ID))
		}
	}
	return r.Name, errors.New("the replica did not detect the corruption")
}

func (l *localRunner) flipBits(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for n := 0; n < bitsPerFlip; {
		if at := l.rng.IntN(len(text)); text[at] != 0 { // skip zero bytes, which are probably in unused pages
			text[at] ^= 1 << l.rng.IntN(8)
			n++
		}
	}
	return os.WriteFile(file, text, 0o600)
}

func (l *localRunner) emptyDisk(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.replaceDisk(ctx, r, (*localcluster.Replica).Kill)
}

func (l *localRunner) oldDisk(ctx context.Context) (string, error) {
	_, r, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	kept := r.Dir + "-old"
	defer os.RemoveAll(kept)
	if err := l.restartAround(ctx, (*localcluster.Replica).Kill, func() error { return os.CopyFS(kept, os.DirFS(r.Dir)) }, r); err != nil {
		return r.Name, err
	}
	if err := errors.Join(l.cluster.WaitHealthy(ctx, r), l.randomDelay(ctx)()); err != nil {
		return r.Name, err
	}
	before, err := r.Status(ctx)
	if err != nil {
		return r.Name, err
	}
	l.nextDisk[r.Name] = history.OldDisk
	err = l.restartAround(ctx, (*localcluster.Replica).Kill, func() error {
		return errors.Join(history.Lose(r.Dir), os.Rename(kept, r.Dir))
	}, r)
	if err != nil {
		return r.Name, err
	}
	err = r.Process().Await(ctx, r.Name+" to catch up", func() error {
		s, err := r.Status(ctx)
		if err == nil && s.Replica.AppliedIndex < before.Replica.AppliedIndex {
			err = fmt.Errorf("the replica is at index %d, but was at %d before", s.Replica.AppliedIndex, before.Replica.AppliedIndex)
		}
		return err
	})
	// With its old disk, the replica may have forgotten a Raft vote, so it must be replaced.
	return r.Name, errors.Join(err, l.replaceDisk(ctx, r, stopGracefully))
}
