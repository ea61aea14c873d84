package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// memberFaults change the cluster's leader or membership.
var memberFaults = []Fault{
	{"transfer", "leadership is transferred", (*simRunner).transferLeadership},
	{"replace", "a fourth replica joins and replaces another, and is later removed", (*simRunner).replaceMember},
}

func (sr *simRunner) transferLeadership(ctx context.Context) (string, error) {
	to, err := sr.randomFollower()
	if err != nil {
		return "", err
	}
	asked := sr.randomReplica(sr.rng)
	return to.Name, sr.poll(ctx, 5*time.Second, func() error { // retry, because a transfer to a just-restarted replica is rejected at first
		if _, err := asked.Node().Transfer(ctx, to.Name); err != nil {
			return err
		}
		now, err := sr.leader()
		if err == nil && now != to {
			err = errors.New(now.Name + " is the leader")
		}
		return err
	})
}

// replaceMember replaces a replica with a spare, and then reverses the replacement. The removed
// replica rejoins with an empty disk, because its ID cannot be reused.
func (sr *simRunner) replaceMember(ctx context.Context) (string, error) {
	old := sr.randomReplica(sr.rng)
	spare, err := sr.newReplica(len(sr.replicas))
	if err != nil {
		return "", err
	}
	began := time.Now()
	if sr.spareEnded != (time.Time{}) {
		began = sr.spareEnded
	}
	sr.nextDisk[spare.Name] = history.EmptyDisk
	if err := errors.Join(history.Lose(spare.Dir), sr.startReplicas(began, spare)); err != nil {
		return spare.Name, err
	}
	sr.spare = spare
	defer func() {
		spare.Kill()
		sr.spare, sr.spareEnded = nil, time.Now()
	}()
	who := fmt.Sprintf("%s by %s", old.Name, spare.Name)
	if err := sr.poll(ctx, stepTimeout, func() error {
		if spare.Node().ClusterID() == "" {
			return fmt.Errorf("%s has not joined", spare.Name)
		}
		return nil
	}); err != nil {
		return who, err
	}
	began = time.Now()
	if err := sr.removeMember(ctx, old.Node().ID(), spare); err != nil {
		return who, err
	}
	if err := sr.randomDelay(ctx, 0, time.Second); err != nil {
		return who, err
	}
	// Record the time since the removal as a partition, because the replica received no updates.
	sr.record.Add(history.Operation{Kind: history.Cut, Who: old.Name, Via: history.Replicas, Began: began, Ended: time.Now()})
	sr.nextDisk[old.Name] = history.EmptyDisk
	if err := sr.restartAround(killReplica, func() error { return history.Lose(old.Dir) }, old); err != nil {
		return who, err
	}
	return who, sr.completeReplacement(ctx, old, spare.Node().ID())
}
