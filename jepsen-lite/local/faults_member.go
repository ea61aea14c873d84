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

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to the membership of the cluster.
var memberFaults = []Fault{
	{"join", "a new replica joins and is then removed", (*lab).join, nil},
	{"remove-leader", "the leader is removed and rejoins with an empty disk", (*lab).removeLeader, nil},
	{"more-voters", "two more voters join and then leave", (*lab).moreVoters, roomForVoters},
	{"new-secret", "the cluster secret is rotated without a restart", (*lab).newSecret, nil},
	{"other-version", "a replica is upgraded from, or rolled back to, the --old version", (*lab).otherVersion, hasOld},
}

func roomForVoters(c Config) error {
	if c.Replicas+2 > 7 {
		return errors.New("the cluster already has 7 voters")
	}
	return nil
}

// guests starts further replicas with empty disks, and waits until they have joined. They are in a list of
// their own, so that no worker, user or other fault counts on them.
func (l *lab) guests(ctx context.Context, n int) ([]*localcluster.Replica, error) {
	if l.visitors == nil {
		visitors := *l.cluster
		visitors.Replicas = nil
		l.visitors = &visitors
	}
	for len(l.visitors.Replicas) < n {
		if _, err := l.visitors.Add("lb" + strconv.Itoa(len(l.replicas)+len(l.visitors.Replicas)+1)); err != nil {
			return nil, err
		}
	}
	list, now := l.visitors.Replicas[:n], time.Now()
	l.away(now)
	for _, r := range l.visitors.Replicas[n:] {
		l.left = append(l.left, history.Operation{Kind: history.Down, Who: r.Name, Began: now})
	}
	for _, r := range list {
		if err := errors.Join(history.Lose(r.Dir), r.Start()); err != nil {
			return list, err
		}
	}
	for _, r := range list {
		if err := errors.Join(l.untilMember(ctx, r), l.identify(ctx, r, history.EmptyDisk)); err != nil {
			return list, err
		}
	}
	return list, nil
}

// away records that no guest has run since the last one left.
func (l *lab) away(until time.Time) {
	for _, o := range l.left {
		o.Ended = until
		l.record.Add(o)
	}
	l.left = nil
}

// farewell has an operator remove guests, which then end.
func (l *lab) farewell(ctx context.Context, guests ...*localcluster.Replica) (err error) {
	for _, r := range guests {
		if r.Running() {
			err = errors.Join(err, l.command(ctx, l.any(), "replicas", "remove", r.Name), r.Stop(patience))
			l.left = append(l.left, history.Operation{Kind: history.Down, Who: r.Name, Began: time.Now()})
		}
	}
	return errors.Join(err, l.cluster.WaitHealthy(ctx, l.replicas...))
}

func (l *lab) join(ctx context.Context) (string, error) {
	guests, err := l.guests(ctx, 1)
	return names(guests), errors.Join(err, l.moment(ctx)(), l.farewell(ctx, guests...))
}

func (l *lab) moreVoters(ctx context.Context) (string, error) {
	guests, err := l.guests(ctx, 2)
	if err == nil {
		err = l.voters(ctx, len(l.replicas)+2)
	}
	return names(guests), errors.Join(err, l.moment(ctx)(), l.voters(ctx, len(l.replicas)), l.farewell(ctx, guests...))
}

// voters has an operator say how many replicas shall vote, and waits until they do.
func (l *lab) voters(ctx context.Context, n int) error {
	file := filepath.Join(l.Dir, "voters.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "shared: {voters: %d}\n", n), 0o600); err != nil {
		return err
	}
	r := l.any()
	if err := l.command(ctx, r, "config", "apply", file); err != nil {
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

func (l *lab) removeLeader(ctx context.Context) (string, error) {
	r, err := l.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	_, other, err := l.follower(ctx)
	if err != nil {
		return r.Name, err
	}
	old, err := r.Status(ctx)
	if err != nil {
		return r.Name, err
	}
	// From its removal on it serves by what it knew, and hears nothing new.
	cut := history.Operation{Kind: history.Cut, Who: r.Name, Began: time.Now()}
	if err := l.command(ctx, other, "replicas", "remove", r.Name); err != nil {
		return r.Name, err
	}
	l.found[r.Name] = history.EmptyDisk
	err = l.down(ctx, inOrder, func() error { return history.Lose(r.Dir) }, r)
	if err == nil {
		err = l.untilNew(ctx, r, old.Replica.ID)
	}
	cut.Ended = time.Now()
	l.record.Add(cut)
	return r.Name, errors.Join(err, l.cluster.WaitHealthy(ctx, l.replicas...))
}

// newSecret does what docs/security.md says: three rounds, in which each replica reads its file again.
func (l *lab) newSecret(ctx context.Context) (string, error) {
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
			if err := l.reload(ctx, r); err != nil {
				return r.Name, err
			}
		}
	}
	return "all", nil
}

// reload has r read its files again, and waits until it says that it did.
func (l *lab) reload(ctx context.Context, r *localcluster.Replica) error {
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
