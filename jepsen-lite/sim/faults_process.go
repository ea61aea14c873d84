package sim

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to replicas as a whole.
var processFaults = []Fault{
	{"kill-leader", "the leader is killed (SIGKILL) and restarted after the election", (*lab).killLeader},
	{"kill-follower", "a follower is killed", (*lab).killFollower},
	{"kill-all", "all replicas are killed simultaneously", (*lab).killAll},
	{"stop", "a replica shuts down gracefully and restarts", (*lab).stopOne},
	{"rolling-restart", "each replica in turn shuts down gracefully and restarts", (*lab).rolling},
}

// down ends replicas, lets meanwhile happen, and starts them again.
func (l *lab) down(end func(*Replica) error, meanwhile func() error, replicas ...*Replica) error {
	began := time.Now()
	var errs []error
	for _, r := range replicas {
		errs = append(errs, end(r))
	}
	return errors.Join(errors.Join(errs...), meanwhile(), l.up(began, replicas...))
}

// up starts replicas that have not run since began, and records who they are.
func (l *lab) up(began time.Time, replicas ...*Replica) error {
	var errs []error
	for _, r := range replicas {
		o := history.Operation{Kind: history.Identity, Who: r.Name, What: l.found[r.Name], Began: time.Now()}
		delete(l.found, r.Name)
		if err := r.Start(); err != nil {
			errs = append(errs, err)
			continue
		}
		o.ID, o.Saw, o.Ended = r.Node().ID(), r.Node().ClusterID(), time.Now()
		l.record.Add(o)
		l.record.Add(history.Operation{Kind: history.Down, Who: r.Name, Began: began, Ended: o.Ended})
	}
	return errors.Join(errs...)
}

func kill(r *Replica) error { r.Kill(); return nil }

func (l *lab) killLeader(ctx context.Context) (string, error) {
	old, err := l.leader()
	if err != nil {
		return "", err
	}
	return old.Name, l.down(kill, func() error { return l.otherLeader(ctx, old) }, old)
}

func (l *lab) killFollower(ctx context.Context) (string, error) {
	r, err := l.follower()
	if err != nil {
		return "", err
	}
	return r.Name, l.down(kill, func() error { return l.moment(ctx, 0, 3*time.Second) }, r)
}

func (l *lab) killAll(ctx context.Context) (string, error) {
	return "all", l.down(kill, func() error { return l.moment(ctx, 0, time.Second) }, l.replicas...)
}

func (l *lab) stopOne(ctx context.Context) (string, error) {
	r := l.any(l.fate)
	return r.Name, l.down((*Replica).Stop, func() error { return l.moment(ctx, 0, 3*time.Second) }, r)
}

func (l *lab) rolling(ctx context.Context) (string, error) {
	for _, r := range l.replicas {
		if err := l.down((*Replica).Stop, func() error { return nil }, r); err != nil {
			return r.Name, err
		}
		if err := l.wait(ctx, patience, func() error { _, err := l.leader(); return err }); err != nil {
			return r.Name, err
		}
	}
	return "all", nil
}
