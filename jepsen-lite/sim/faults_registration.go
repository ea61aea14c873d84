package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/mcmp/client"
)

// registrationFaults affect two workers whose messages alone do not give every replica the right
// registration. If a seed includes one of these faults, both workers run during all of its faults.
var registrationFaults = []Fault{
	{"one-address", "a worker with one proxy address redeploys while its connection leads to a partitioned replica", (*simRunner).cutBehindSharedAddress},
	{"parallel-versions", "a worker deploys, fails, stops or undeploys parallel versions, and replicas then restart", (*simRunner).changeVersionsAndRestart},
}

// The limits for a registration to become right. Each has one status period to spare.
const (
	// confirmedWithin allows for a rejected STATUS, and the registration in the next period.
	confirmedWithin = 3 * statusPeriod
	// reconnectedWithin allows for that twice. The first registration can reach the same partitioned
	// replica, or stop the path on behalf of a stopped version.
	reconnectedWithin = 5 * statusPeriod
)

// settledFor is how long a registration must then stay right. It exceeds one round of rejection and
// registration, so that a path that alternates between enabled and stopped cannot pass.
const settledFor = 3 * statusPeriod

func includesRegistrationFault(names []string) bool {
	return slices.ContainsFunc(registrationFaults, func(f Fault) bool { return slices.Contains(names, f.Name) })
}

// startRegistrationWorkers starts the workers of registrationFaults.
func (sr *simRunner) startRegistrationWorkers() (err error) {
	sr.pod, err = sr.startWorker(workerConfig{
		name: "pod1", address: "10.0.6.1:8080",
		contexts:      []client.Context{{Path: "/pod"}, {Path: "/pod-release"}},
		sharedAddress: &sharedAddress{replicas: sr.replicas, rng: sr.newRand("pod1")},
	})
	if err != nil {
		return err
	}
	rng := sr.newRand("tomcat1")
	tomcat := workerConfig{name: "tomcat1", address: "10.0.6.2:8080", contexts: []client.Context{{Path: versionPath(1)}, {Path: versionPath(2)}}}
	tomcat.contexts[rng.IntN(2)].Stopped = rng.IntN(2) == 0
	if rng.IntN(3) == 0 {
		tomcat.sharedAddress = &sharedAddress{replicas: sr.replicas, rng: rng}
	}
	sr.tomcat, err = sr.startWorker(tomcat)
	return err
}

func (sr *simRunner) cutBehindSharedAddress(ctx context.Context) (string, error) {
	defer sr.pauseOperator()()
	w := sr.pod
	sr.recordSettled(ctx, "before a partition", reconnectedWithin, w, sr.replicas)
	isolated := w.sharedAddress.currentReplica()
	redeploy := func() { w.redeploy(ctx, fmt.Sprint("/pod-release-", sr.rng.IntN(1000))) }
	err := sr.partitionAround(sr.clusterLinksOf(isolated, 0), func() error {
		err := errors.Join(sr.expectLeaderless(ctx, isolated), sr.awaitOtherLeader(ctx, isolated))
		if err != nil {
			return err
		}
		redeploy()
		sr.recordSettled(ctx, "on the majority without "+isolated.Name, reconnectedWithin, w, sr.replicasExcept(isolated))
		if sr.rng.IntN(2) == 0 {
			redeploy() // outdates what the isolated replica has accepted
		}
		return nil
	}, history.Operation{Who: isolated.Name, Via: history.Replicas})
	err = errors.Join(err, sr.awaitReplicas(ctx))
	sr.recordSettled(ctx, "after the return of "+isolated.Name, reconnectedWithin, w, sr.replicas)
	return isolated.Name, err
}

func (sr *simRunner) changeVersionsAndRestart(ctx context.Context) (string, error) {
	defer sr.pauseOperator()()
	w := sr.tomcat
	sr.recordSettled(ctx, "before a change of versions", reconnectedWithin, w, sr.replicas)
	for range 1 + sr.rng.IntN(2) {
		change := w.changeVersion(ctx, sr.rng)
		sr.recordSettled(ctx, "after "+change, confirmedWithin, w, sr.replicas)
	}
	restart := processFaults[sr.rng.IntN(len(processFaults))]
	who, err := restart.inject(sr, ctx)
	err = errors.Join(err, sr.awaitReplicas(ctx))
	sr.recordSettled(ctx, "with parallel versions after "+restart.Name, reconnectedWithin, w, sr.replicas)
	return who, err
}

// awaitReplicas waits until the replicas have a leader and have caught up with it.
func (sr *simRunner) awaitReplicas(ctx context.Context) error {
	return errors.Join(sr.poll(ctx, stepTimeout, sr.checkLeader), sr.poll(ctx, stepTimeout, sr.caughtUp()))
}

// recordSettled records whether checkSettled passes within the limit, and from then on for settledFor.
func (sr *simRunner) recordSettled(ctx context.Context, when string, limit time.Duration, w *worker, replicas []*Replica) {
	runner.AwaitRecovery(ctx, sr.record, history.WorkersAgain+" "+when, func() error {
		began := time.Now()
		for lastWrong := began; time.Since(lastWrong) < settledFor; {
			if err := checkSettled(w, replicas); err != nil {
				lastWrong = time.Now()
				if lastWrong.Sub(began) > limit {
					return err
				}
			}
			if err := syncutil.Sleep(ctx, statusPeriod/10); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkSettled returns an error unless the replicas store and route what the worker runs, and the
// worker has no reason to register again.
func checkSettled(w *worker, replicas []*Replica) error {
	for _, r := range replicas {
		if err := sites.CheckBeliefs([]sites.Belief{compareStored(r, w)}); err != nil {
			return err
		}
		if routed := compareRouted(r, w); routed.Stored != routed.Believed {
			return fmt.Errorf("%s routes to %s as [%s] instead of [%s]", r.Name, w.name, routed.Stored, routed.Believed)
		}
	}
	for _, proxy := range w.client.States() {
		if proxy.State != client.OK {
			return fmt.Errorf("%s must register again with %s", w.name, proxy.Proxy)
		}
	}
	return nil
}
