package sim

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// floatingFaults target the holder of a floating IP address.
var floatingFaults = []Fault{
	{"kill-holder-quorum", "a floating IP's holder and a second replica are killed for 6 s", (*simRunner).killHolderAndQuorum},
	{"freeze-holder", "the floating IP agent of a holder is suspended for 6 s", (*simRunner).freezeHolder},
	{"cut-holder", "a holder is partitioned from the other replicas for 6 s, including ARP and NDP", (*simRunner).cutHolder},
}

// holderFaultDuration is so long that the check fails unless another replica takes over.
const holderFaultDuration = check.MaxWithoutHolder + time.Second

// randomHolder returns the replica that clients reach at a random floating IP address.
func (sr *simRunner) randomHolder(ctx context.Context) (holder *Replica, err error) {
	address := floatingAddresses[sr.rng.IntN(len(floatingAddresses))]
	err = sr.poll(ctx, holderFaultDuration, func() error {
		if _, holder = sr.holdersOf(address); holder == nil {
			return errors.New(address + " has no holder")
		}
		return nil
	})
	return holder, err
}

func (sr *simRunner) killHolderAndQuorum(ctx context.Context) (string, error) {
	holder, err := sr.randomHolder(ctx)
	if err != nil {
		return "", err
	}
	other := sr.replicaOtherThan(holder)
	return holder.Name + " " + other.Name, sr.restartAround(killReplica, func() error { return syncutil.Sleep(ctx, holderFaultDuration) }, holder, other)
}

func (sr *simRunner) freezeHolder(ctx context.Context) (string, error) {
	holder, err := sr.randomHolder(ctx)
	if err != nil {
		return "", err
	}
	holder.segmentHost.Freeze(holderFaultDuration)
	return holder.Name, syncutil.Sleep(ctx, holderFaultDuration)
}

// cutHolder creates a second holder, so one of them has to yield when the partition heals.
func (sr *simRunner) cutHolder(ctx context.Context) (string, error) {
	holder, err := sr.randomHolder(ctx)
	if err != nil {
		return "", err
	}
	holder.segmentHost.SetIsolated(true)
	defer holder.segmentHost.SetIsolated(false)
	return holder.Name, sr.partitionAround(sr.clusterLinksOf(holder, 0), func() error {
		return syncutil.Sleep(ctx, holderFaultDuration)
	}, history.Operation{Who: holder.Name, Via: history.Replicas})
}
