package sim

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// floatingFaults target the holder of a floating IP address, or a standby.
var floatingFaults = []Fault{
	{"kill-holder-quorum", "a floating IP's holder and a second replica are killed for 6 s", (*simRunner).killHolderAndQuorum},
	{"freeze-holder", "the floating IP agent of a holder is suspended for 6 s", (*simRunner).freezeHolder},
	{"cut-holder", "a holder is partitioned from the other replicas for 6 s, including ARP and NDP", (*simRunner).cutHolder},
	{"cut-holder-clients", "a holder loses only the client network for 6 s", (*simRunner).cutHolderFromClients},
	{"cut-standby", "a standby for a floating IP loses both networks for 0.2 to 10 s", (*simRunner).cutStandby},
	{"cut-standby-clients", "a standby loses only the client network for 0.2 to 10 s", (*simRunner).cutStandbyFromClients},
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

func (sr *simRunner) cutHolderFromClients(ctx context.Context) (string, error) {
	holder, err := sr.randomHolder(ctx)
	if err != nil {
		return "", err
	}
	holder.segmentHost.SetIsolated(true)
	defer holder.segmentHost.SetIsolated(false)
	return holder.Name, syncutil.Sleep(ctx, holderFaultDuration)
}

func (sr *simRunner) cutStandby(ctx context.Context) (string, error) {
	return sr.isolateStandby(ctx, func(standby *Replica, wait func() error) error {
		return sr.partitionAround(sr.clusterLinksOf(standby, 0), wait, history.Operation{Who: standby.Name, Via: history.Replicas})
	})
}

func (sr *simRunner) cutStandbyFromClients(ctx context.Context) (string, error) {
	return sr.isolateStandby(ctx, func(_ *Replica, wait func() error) error { return wait() })
}

// isolateStandby disconnects a standby from the client network while during runs. The fault lasts
// beyond the gap, because a standby does harm when it returns.
func (sr *simRunner) isolateStandby(ctx context.Context, during func(standby *Replica, wait func() error) error) (string, error) {
	const minGap, maxGap, aftermath = 200 * time.Millisecond, 10 * time.Second, 3 * time.Second
	if err := sr.poll(ctx, holderFaultDuration, sr.checkHoldersRecorded); err != nil {
		return "", err
	}
	holder, err := sr.randomHolder(ctx)
	if err != nil {
		return "", err
	}
	standbys := slices.DeleteFunc(slices.Clone(sr.replicas), func(r *Replica) bool { return r == holder })
	standby := standbys[sr.rng.IntN(len(standbys))]
	// The distribution is logarithmic, because most of the agent's timers are short.
	gap := time.Duration(float64(minGap) * math.Pow(float64(maxGap/minGap), sr.rng.Float64()))
	began := time.Now()
	standby.segmentHost.SetIsolated(true)
	err = during(standby, func() error { return syncutil.Sleep(ctx, gap) })
	standby.segmentHost.SetIsolated(false)
	if err == nil {
		err = syncutil.Sleep(ctx, aftermath)
	}
	if err == nil {
		sr.record.Add(history.Operation{Kind: history.StandbyGap, Who: standby.Name, Began: began, Ended: time.Now()})
	}
	return standby.Name, err
}

// checkHoldersRecorded returns an error unless every address has one holder, which all replicas have
// in their state. No move from an earlier fault is then in progress.
func (sr *simRunner) checkHoldersRecorded() error {
	for _, r := range sr.runningReplicas() {
		for _, record := range r.Node().State().State.FloatingIPs() {
			if names, reached := sr.holdersOf(record.Address); len(names) != 1 || reached == nil || reached.Name != record.Holder {
				return errors.New(record.Address + " is still moving")
			}
		}
	}
	return nil
}
