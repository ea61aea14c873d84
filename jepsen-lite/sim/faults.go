package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
)

// Fault is a type of fault that the nemesis can inject.
type Fault struct {
	Name, Text string

	// inject injects the fault, heals it, and returns its target. An error explains why the fault
	// had no effect.
	inject func(*simRunner, context.Context) (who string, err error)
}

// Faults lists all fault types.
var Faults = slices.Concat(processFaults, networkFaults, rpcFaults, diskFaults, memberFaults, workerFaults, routeFaults, registrationFaults, floatingFaults, siteFaults)

// faultsNamed returns the faults in a comma-separated list of names, or the default faults if the
// list is empty.
func faultsNamed(names string) ([]Fault, error) {
	if names == "" {
		isOptIn := func(f Fault) bool { return slices.Contains(optInFaults, f.Name) }
		return slices.DeleteFunc(slices.Clone(Faults), isOptIn), nil
	}
	var list []Fault
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(Faults, func(f Fault) bool { return f.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("--faults: unknown fault %q (see jepsen-lite list)", name)
		}
		list = append(list, Faults[i])
	}
	return list, nil
}

// planFaults chooses the faults for this seed. One in three seeds gets twice as many, so that a
// fault often starts as soon as the replicas have caught up after the previous one.
func (c *config) planFaults() []Fault {
	rng := c.newRand("plan")
	spacing := 5 * time.Second
	if rng.IntN(3) == 0 {
		spacing /= 2
	}
	var list []Fault
	for range max(1, c.length/spacing) {
		list = append(list, c.faults[rng.IntN(len(c.faults))])
	}
	return list
}

// stepTimeout is how long a fault can take to have its effect and to be healed.
const stepTimeout = 30 * time.Second

// longFaultTimeout replaces stepTimeout as the limit of a whole fault that consists of several steps.
const longFaultTimeout = 10 * time.Minute

// runFault injects a fault and waits until the cluster has recovered.
func (sr *simRunner) runFault(ctx context.Context, f Fault) error {
	timeout := stepTimeout
	longFaults := slices.Concat(siteFaults, routeFaults, registrationFaults, []Fault{divergentTailFault})
	if slices.ContainsFunc(longFaults, func(s Fault) bool { return s.Name == f.Name }) {
		timeout = longFaultTimeout
	}
	after := " after " + runner.InjectFault(ctx, sr.record, f.Name, timeout, func(ctx context.Context) (string, error) {
		return f.inject(sr, ctx)
	})
	sr.awaitRecovery(ctx, history.LeaderAgain+after, leaderWithin, sr.checkLeader)
	if err := sr.poll(ctx, stepTimeout, sr.checkLeader); err != nil {
		return err // the next fault needs a leader
	}
	sr.awaitRecovery(ctx, history.EqualAgain+after, equalWithin, sr.caughtUp())
	if !sr.behindSchedule {
		sr.healing.Store(true)
		sr.awaitRecovery(ctx, history.WorkersAgain+after, workersWithin, sr.allRegistered)
		sr.healing.Store(false)
	}
	return nil
}

// checkLeader returns an error unless the running replicas agree on a leader.
func (sr *simRunner) checkLeader() error { _, err := sr.leader(); return err }

// leader returns the leader that all running replicas report.
func (sr *simRunner) leader() (*Replica, error) {
	var ids, names []string
	for _, r := range sr.runningReplicas() {
		s := r.Node().Status()
		ids, names = append(ids, s.Leader), append(names, r.Name+": "+s.LeaderName)
	}
	if len(ids) == 0 || slices.Contains(ids, "") || len(slices.Compact(ids)) > 1 {
		return nil, fmt.Errorf("the replicas do not agree on a leader: %q", names)
	}
	for _, r := range sr.runningReplicas() {
		if r.Node().ID() == ids[0] {
			return r, nil
		}
	}
	return nil, fmt.Errorf("the reported leader is not running (%s)", names[0])
}

// runningReplicas returns the running replicas, including the spare.
func (sr *simRunner) runningReplicas() []*Replica {
	all := slices.Clone(sr.replicas)
	if sr.spare != nil {
		all = append(all, sr.spare)
	}
	return slices.DeleteFunc(all, func(r *Replica) bool { return !r.Runs() })
}

// awaitOtherLeader waits until the remaining replicas have elected a successor to the old leader.
func (sr *simRunner) awaitOtherLeader(ctx context.Context, old *Replica) error {
	return sr.poll(ctx, stepTimeout, func() error {
		seen := ""
		for _, r := range sr.runningReplicas() {
			if r == old {
				continue
			}
			switch s := r.Node().Status(); {
			case s.Leader == "" || s.LeaderName == old.Name || (seen != "" && s.LeaderName != seen):
				return fmt.Errorf("%s reports %q as the leader", r.Name, s.LeaderName)
			default:
				seen = s.LeaderName
			}
		}
		return nil
	})
}

func (sr *simRunner) randomReplica(rng *rand.Rand) *Replica {
	return sr.replicas[rng.IntN(len(sr.replicas))]
}

// randomFollower returns a random replica other than the leader.
func (sr *simRunner) randomFollower() (*Replica, error) {
	leader, err := sr.leader()
	if err != nil {
		return nil, err
	}
	for {
		if r := sr.randomReplica(sr.rng); r != leader {
			return r, nil
		}
	}
}

func (sr *simRunner) replicasExcept(r *Replica) []*Replica {
	return slices.DeleteFunc(slices.Clone(sr.replicas), func(other *Replica) bool { return other == r })
}

// replicaOtherThan returns the first replica that is not r.
func (sr *simRunner) replicaOtherThan(r *Replica) *Replica {
	if r == sr.replicas[0] {
		return sr.replicas[1]
	}
	return sr.replicas[0]
}

// randomDelay sleeps for a random duration between the given bounds.
func (sr *simRunner) randomDelay(ctx context.Context, least, most time.Duration) error {
	return syncutil.Sleep(ctx, least+time.Duration(sr.rng.Int64N(int64(most-least))))
}
