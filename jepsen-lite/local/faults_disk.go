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

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// What happens to the disks, folders and clocks of replicas.
var diskFaults = []Fault{
	{"disk-full", "a replica's disk is full for up to 3 s", (*lab).diskFull, noIntercept},
	{"disk-fails", "a replica's writes and syncs fail for up to 2 s; it is restarted if it exits", (*lab).diskFails, noIntercept},
	{"disk-hangs", "the leader's writes and syncs block for up to 8 s", (*lab).diskHangs, noIntercept},
	{"disk-dies", "a replica's writes and syncs block until it exits after 30 s and is restarted", (*lab).diskDies, noIntercept},
	{"power-cut", "all replicas crash and lose some unsynced writes", (*lab).powerCut, noIntercept},
	{"flipped-bits", "bits are flipped in a stopped replica's Raft log", (*lab).flippedBits, nil},
	{"empty-disk", "a replica restarts with an empty disk, and its old ID is removed", (*lab).emptyDisk, nil},
	{"clock-jumps", "the leader's clock jumps forward or backward by up to an hour", (*lab).clockJumps, noIntercept},
	{"old-disk", "a replica restarts from a stale copy of its disk, which is then wiped", (*lab).oldDisk, nil},
}

func noIntercept(Config) error { return intercept.Available() }

// prepare decides what happens at each start of a replica: which program runs, and whether the lab answers
// its system calls.
func (l *lab) prepare(ctx context.Context) error {
	l.disks, l.clocks, l.found = map[string]*disk{}, map[string]string{}, map[string]string{}
	for _, r := range l.replicas {
		r.Command = func(cmd *exec.Cmd) {
			if p := l.programs[r.Name]; p != "" {
				cmd.Path = p
			}
			var err error
			if file := l.clocks[r.Name]; file != "" {
				err = intercept.Clock(cmd, file)
			} else if l.watched {
				d := newDisk(r.Dir)
				err = intercept.Wrap(cmd, diskCalls, d.answer)
				l.disks[r.Name] = d
			}
			if err != nil {
				cmd.Err = err // starting it fails
			}
		}
	}
	return l.buildOld(ctx)
}

// watchDisks restarts replicas so that the lab answers their system calls, until their next start. It does so
// only for a fault, because a replica waits for each answer. On a busy machine that may be too slow. Then they are
// restarted without it.
func (l *lab) watchDisks(ctx context.Context, end func(*localcluster.Replica) error, replicas ...*localcluster.Replica) error {
	limited, cancel := context.WithTimeout(ctx, healed/2)
	defer cancel()
	l.watched = true
	err := errors.Join(l.down(limited, end, nothing, replicas...), l.cluster.WaitHealthy(limited, replicas...))
	if l.watched = false; err != nil {
		err = errors.Join(err, l.down(ctx, end, nothing, replicas...))
	}
	return err
}

func nothing() error { return nil }

// problem waits until a replica says that it has a problem, or that it has none of this kind.
func (l *lab) problem(ctx context.Context, r *localcluster.Replica, code string, want bool) error {
	return l.problemSaid(ctx, r, r, code, want)
}

// problemSaid is the same if another replica says it.
func (l *lab) problemSaid(ctx context.Context, by, r *localcluster.Replica, code string, want bool) error {
	return r.Process().Await(ctx, fmt.Sprintf("%s: %s %v", r.Name, code, want), func() error {
		s, err := by.Status(ctx)
		if err != nil {
			return err
		}
		has := false
		for _, p := range s.Problems {
			has = has || p.Code == code && p.Replica == r.Name
		}
		if has != want {
			return errors.New(cmp.Or(localcluster.Problems(s.Problems), "no problem"))
		}
		return nil
	})
}

// sick gives the disk of r a state until whatever meanwhile waits for has happened.
func (l *lab) sick(r *localcluster.Replica, s diskState, meanwhile func() error) error {
	d := l.disks[r.Name]
	d.set(s)
	err := meanwhile()
	hits := d.hits()
	d.set(works)
	if err == nil && hits == 0 {
		err = errors.New("the replica did not write during the fault")
	}
	return err
}

func (l *lab) diskFull(ctx context.Context) (string, error) {
	r, lasts := l.any(), time.Duration(l.fate.IntN(3000))*time.Millisecond
	if err := l.watchDisks(ctx, inOrder, r); err != nil {
		return r.Name, err
	}
	err := l.sick(r, full, func() error {
		return errors.Join(l.problem(ctx, r, "disk_full", true), syncutil.Sleep(ctx, lasts))
	})
	return r.Name, errors.Join(err, l.problem(ctx, r, "disk_full", false), l.down(ctx, inOrder, nothing, r))
}

func (l *lab) diskFails(ctx context.Context) (string, error) {
	who, _, err := l.givesUp(ctx, fails, time.Duration(100+l.fate.IntN(1900))*time.Millisecond)
	return who, err
}

func (l *lab) diskDies(ctx context.Context) (string, error) {
	who, gaveUp, err := l.givesUp(ctx, hangs, patience+15*time.Second)
	if err == nil && !gaveUp {
		err = errors.New("the replica did not exit")
	}
	return who, err
}

// givesUp gives the disk of a replica a state for some time, or until the replica ends because of that.
func (l *lab) givesUp(ctx context.Context, s diskState, lasts time.Duration) (who string, gaveUp bool, err error) {
	r := l.any()
	if err := l.watchDisks(ctx, inOrder, r); err != nil {
		return r.Name, false, err
	}
	began := time.Now()
	err = l.sick(r, s, func() error {
		select {
		case <-r.Process().Ended():
		case <-time.After(lasts):
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	if !r.Running() { // as a service it would be started again
		return r.Name, true, errors.Join(err, l.up(ctx, began, r))
	}
	return r.Name, false, errors.Join(err, l.down(ctx, inOrder, nothing, r))
}

func (l *lab) diskHangs(ctx context.Context) (string, error) {
	_, r, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	if err := l.watchDisks(ctx, inOrder, r); err != nil {
		return r.Name, err
	}
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := l.command(limited, r, "replicas", "transfer", r.Name); err != nil {
		return r.Name, errors.Join(err, l.down(ctx, inOrder, nothing, r))
	}
	long, lasts := l.fate.IntN(2) == 0, time.Duration(100+l.fate.IntN(4000))*time.Millisecond
	err = l.sick(r, hangs, func() error {
		if long { // then it steps down, and says why
			err = l.problem(ctx, r, "disk_slow", true)
		}
		return errors.Join(err, syncutil.Sleep(ctx, lasts))
	})
	return r.Name, errors.Join(err, l.problem(ctx, r, "disk_slow", false), l.down(ctx, inOrder, nothing, r))
}

func (l *lab) powerCut(ctx context.Context) (string, error) {
	if err := l.watchDisks(ctx, (*localcluster.Replica).Kill, l.replicas...); err != nil {
		return "all", err
	}
	// At once is too kind: between two writes everything is safe. So each disk stops in the middle of one.
	for _, r := range l.replicas {
		l.disks[r.Name].set(races)
	}
	end := time.Now().Add(time.Second)
	for _, r := range l.replicas {
		for l.disks[r.Name].hits() == 0 && time.Now().Before(end) {
			if err := syncutil.Sleep(ctx, time.Millisecond); err != nil {
				return "all", err
			}
		}
	}
	lost := 0
	return "all", l.down(ctx, (*localcluster.Replica).Kill, func() error {
		for _, r := range l.replicas {
			d := l.disks[r.Name]
			n, err := d.cutPower(l.fate)
			d.set(works) // nobody waits for it any more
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

// flips is how many bits change at once. All of them may hit pages that the log does not use any more.
// Then some more change.
const flips = 20

func (l *lab) flippedBits(ctx context.Context) (string, error) {
	_, r, err := l.follower(ctx)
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
	if l.fate.IntN(2) == 0 {
		end = inOrder
	}
	for range 10 {
		l.found[r.Name] = history.OldDisk // with a new id, if it notices the damage
		if err := l.down(ctx, end, func() error { return l.flip(filepath.Join(r.Dir, "raft", "log.db")) }, r); err != nil {
			return r.Name, err
		}
		after, err := r.LogLines(says)
		if err != nil || len(after) > len(before) {
			return r.Name, errors.Join(err, l.replaced(ctx, r, old.Replica.ID))
		}
	}
	return r.Name, errors.New("the replica did not detect the corruption")
}

func (l *lab) flip(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for n := 0; n < flips; {
		if at := l.fate.IntN(len(text)); text[at] != 0 { // else it is probably a page without content
			text[at] ^= 1 << l.fate.IntN(8)
			n++
		}
	}
	return os.WriteFile(file, text, 0o600)
}

func (l *lab) emptyDisk(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.replace(ctx, r, (*localcluster.Replica).Kill)
}

func (l *lab) oldDisk(ctx context.Context) (string, error) {
	_, r, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	kept := r.Dir + "-old"
	defer os.RemoveAll(kept)
	if err := l.down(ctx, (*localcluster.Replica).Kill, func() error { return os.CopyFS(kept, os.DirFS(r.Dir)) }, r); err != nil {
		return r.Name, err
	}
	if err := errors.Join(l.cluster.WaitHealthy(ctx, r), l.moment(ctx)()); err != nil {
		return r.Name, err
	}
	before, err := r.Status(ctx)
	if err != nil {
		return r.Name, err
	}
	l.found[r.Name] = history.OldDisk
	err = l.down(ctx, (*localcluster.Replica).Kill, func() error {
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
	// A replica that has forgotten a vote must not stay.
	return r.Name, errors.Join(err, l.replace(ctx, r, inOrder))
}
