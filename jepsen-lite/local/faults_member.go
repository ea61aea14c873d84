package local

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// memberFaults change the cluster's membership or configuration.
var memberFaults = []Fault{
	{"join", "a new replica joins and is then removed", (*localRunner).joinGuest, nil},
	{"remove-leader", "the leader is removed and rejoins with an empty disk", (*localRunner).removeLeader, nil},
	{"more-voters", "two more voters join and then leave", (*localRunner).moreVoters, requireVoterCapacity},
	{"new-secret", "the cluster secret is rotated without a restart", (*localRunner).newSecret, nil},
	{"other-version", "a replica is upgraded from, or rolled back to, the --old version", (*localRunner).otherVersion, requireOldVersion},
}

func requireVoterCapacity(c Config) error {
	if c.Replicas+2 > 7 {
		return errors.New("the cluster already has 7 voters")
	}
	return nil
}

// startGuests starts n additional replicas with empty disks and waits until they have joined.
// Guests are kept in a separate list, so that no worker, client or other fault relies on them.
func (l *localRunner) startGuests(ctx context.Context, n int) ([]*localcluster.Replica, error) {
	if l.guests == nil {
		visitors := *l.cluster
		visitors.Replicas = nil
		l.guests = &visitors
	}
	for len(l.guests.Replicas) < n {
		r, err := l.guests.Add("lb" + strconv.Itoa(len(l.replicas)+len(l.guests.Replicas)+1))
		if err != nil {
			return nil, err
		}
		l.useNameServer(r)
	}
	list, now := l.guests.Replicas[:n], time.Now()
	l.recordGuestDowntime(now)
	for _, r := range l.guests.Replicas[n:] {
		l.guestDowntime = append(l.guestDowntime, history.Operation{Kind: history.Down, Who: r.Name, Began: now})
	}
	for _, r := range list {
		if err := errors.Join(history.Lose(r.Dir), r.Start()); err != nil {
			return list, err
		}
	}
	for _, r := range list {
		if err := errors.Join(l.awaitMembership(ctx, r), l.recordIdentity(ctx, r, history.EmptyDisk)); err != nil {
			return list, err
		}
	}
	return list, nil
}

// recordGuestDowntime records the downtime of the stopped guests up to the given time.
func (l *localRunner) recordGuestDowntime(until time.Time) {
	for _, o := range l.guestDowntime {
		o.Ended = until
		l.record.Add(o)
	}
	l.guestDowntime = nil
}

// removeGuests removes guests from the cluster and stops them.
func (l *localRunner) removeGuests(ctx context.Context, guests ...*localcluster.Replica) (err error) {
	for _, r := range guests {
		if r.Running() {
			err = errors.Join(err, l.retryCLI(ctx, l.randomReplica(), "replicas", "remove", r.Name), r.Stop(stepTimeout))
			l.guestDowntime = append(l.guestDowntime, history.Operation{Kind: history.Down, Who: r.Name, Began: time.Now()})
		}
	}
	return errors.Join(err, l.cluster.WaitHealthy(ctx, l.replicas...))
}

func (l *localRunner) joinGuest(ctx context.Context) (string, error) {
	guests, err := l.startGuests(ctx, 1)
	return joinNames(guests), errors.Join(err, l.randomDelay(ctx)(), l.removeGuests(ctx, guests...))
}

func (l *localRunner) moreVoters(ctx context.Context) (string, error) {
	guests, err := l.startGuests(ctx, 2)
	if err == nil {
		err = l.setVoters(ctx, len(l.replicas)+2)
	}
	return joinNames(guests), errors.Join(err, l.randomDelay(ctx)(), l.setVoters(ctx, len(l.replicas)), l.removeGuests(ctx, guests...))
}

// setVoters configures the number of voters and waits until the cluster has that many.
func (l *localRunner) setVoters(ctx context.Context, n int) error {
	file := filepath.Join(l.Dir, "voters.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "shared: {voters: %d}\n", n), 0o600); err != nil {
		return err
	}
	r := l.randomReplica()
	if err := l.retryCLI(ctx, r, "config", "apply", file); err != nil {
		return err
	}
	return localcluster.Wait(ctx, fmt.Sprintf("%d voters", n), func() error {
		s, err := r.Status(ctx)
		if err == nil && s.Cluster.Voters != n {
			err = fmt.Errorf("the cluster has %d voters", s.Cluster.Voters)
		}
		return err
	})
}

func (l *localRunner) removeLeader(ctx context.Context) (string, error) {
	r, err := l.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	_, other, err := l.leaderAndFollower(ctx)
	if err != nil {
		return r.Name, err
	}
	old, err := r.Status(ctx)
	if err != nil {
		return r.Name, err
	}
	// Record the removal as a partition: a removed replica keeps serving from its last state and
	// receives no updates.
	cut := history.Operation{Kind: history.Cut, Who: r.Name, Began: time.Now()}
	if err := l.retryCLI(ctx, other, "replicas", "remove", r.Name); err != nil {
		return r.Name, err
	}
	l.nextDisk[r.Name] = history.EmptyDisk
	err = l.restartAround(ctx, stopGracefully, func() error { return history.Lose(r.Dir) }, r)
	if err == nil {
		err = l.awaitNewID(ctx, r, old.Replica.ID)
	}
	cut.Ended = time.Now()
	l.record.Add(cut)
	return r.Name, errors.Join(err, l.cluster.WaitHealthy(ctx, l.replicas...))
}

// newSecret rotates the cluster secret as docs/security.md describes: in three rounds, each of
// which reloads every replica.
func (l *localRunner) newSecret(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)() // its reloads would be mistaken for those below
	old, err := os.ReadFile(l.cluster.Secret)
	if err != nil {
		return "all", err
	}
	fresh, err := exec.CommandContext(ctx, l.Program, "secret").Output()
	if err != nil {
		return "all", err
	}
	for _, lines := range [][]byte{slices.Concat(old, fresh), slices.Concat(fresh, old), fresh} {
		if err := os.WriteFile(l.cluster.Secret, lines, 0o600); err != nil {
			return "all", err
		}
		for _, r := range l.replicas {
			if err := l.reloadConfig(ctx, r); err != nil {
				return r.Name, err
			}
		}
	}
	return "all", nil
}

// reloadConfig sends SIGHUP to r and waits until it logs the reload.
func (l *localRunner) reloadConfig(ctx context.Context, r *localcluster.Replica) error {
	const says = "configuration reloaded"
	before, err := r.LogLines(says)
	if err != nil {
		return err
	}
	if err := r.Process().Signal(syscall.SIGHUP); err != nil {
		return err
	}
	return r.Process().Await(ctx, r.Name+": "+says, func() error {
		now, err := r.LogLines(says)
		if err == nil && len(now) == len(before) {
			err = errors.New("the replica did not log the reload")
		}
		return err
	})
}
