package sim

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// processFaults affect replica processes.
var processFaults = []Fault{
	{"kill-leader", "the leader is killed (SIGKILL) and restarted after the election", (*simRunner).killLeader},
	{"kill-follower", "a follower is killed", (*simRunner).killFollower},
	{"kill-all", "all replicas are killed simultaneously", (*simRunner).killAll},
	{"stop", "a replica shuts down gracefully and restarts", (*simRunner).stopOne},
	{"rolling-restart", "each replica in turn shuts down gracefully and restarts", (*simRunner).rollingRestart},
}

// restartAround stops the replicas with the end function, runs the meanwhile callback, and restarts
// them.
func (sr *simRunner) restartAround(end func(*Replica) error, meanwhile func() error, replicas ...*Replica) error {
	began := time.Now()
	var errs []error
	for _, r := range replicas {
		errs = append(errs, end(r))
	}
	return errors.Join(errors.Join(errs...), meanwhile(), sr.startReplicas(began, replicas...))
}

// startReplicas starts replicas that have been down since the given time, and records their
// identities and downtime.
func (sr *simRunner) startReplicas(began time.Time, replicas ...*Replica) error {
	var errs []error
	for _, r := range replicas {
		o := history.Operation{Kind: history.Identity, Who: r.Name, What: sr.nextDisk[r.Name], Began: time.Now()}
		delete(sr.nextDisk, r.Name)
		if err := r.Start(); err != nil {
			errs = append(errs, err)
			continue
		}
		o.ID, o.Saw, o.Ended = r.Node().ID(), r.Node().ClusterID(), time.Now()
		sr.record.Add(o)
		sr.record.Add(history.Operation{Kind: history.Down, Who: r.Name, Began: began, Ended: o.Ended})
	}
	return errors.Join(errs...)
}

func killReplica(r *Replica) error { r.Kill(); return nil }

func (sr *simRunner) killLeader(ctx context.Context) (string, error) {
	old, err := sr.leader()
	if err != nil {
		return "", err
	}
	return old.Name, sr.restartAround(killReplica, func() error { return sr.awaitOtherLeader(ctx, old) }, old)
}

func (sr *simRunner) killFollower(ctx context.Context) (string, error) {
	r, err := sr.randomFollower()
	if err != nil {
		return "", err
	}
	return r.Name, sr.restartAround(killReplica, func() error { return sr.randomDelay(ctx, 0, 3*time.Second) }, r)
}

func (sr *simRunner) killAll(ctx context.Context) (string, error) {
	return "all", sr.restartAround(killReplica, func() error { return sr.randomDelay(ctx, 0, time.Second) }, sr.replicas...)
}

func (sr *simRunner) stopOne(ctx context.Context) (string, error) {
	r := sr.randomReplica(sr.rng)
	return r.Name, sr.restartAround((*Replica).Stop, func() error { return sr.randomDelay(ctx, 0, 3*time.Second) }, r)
}

func (sr *simRunner) rollingRestart(ctx context.Context) (string, error) {
	for _, r := range sr.replicas {
		if err := sr.restartAround((*Replica).Stop, func() error { return nil }, r); err != nil {
			return r.Name, err
		}
		if err := sr.poll(ctx, stepTimeout, func() error { _, err := sr.leader(); return err }); err != nil {
			return r.Name, err
		}
	}
	return "all", nil
}
