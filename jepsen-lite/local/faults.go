package local

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
)

// Fault is a type of fault that the nemesis can inject.
type Fault struct {
	Name, Text string

	// inject injects the fault, heals it, and returns its target. An error explains why the fault
	// had no effect.
	inject func(*localRunner, context.Context) (who string, err error)

	// unsupported returns an error if the host or the configuration lacks something that the fault
	// needs. The run then skips the fault and reports why. It is nil if the fault is always
	// supported.
	unsupported func(Config) error
}

// Faults lists all fault types.
var Faults = slices.Concat(processFaults, networkFaults, siteFaults, diskFaults, memberFaults, zoneFaults, workerFaults, routeFaults, outageFaults, lifecycleFaults, agentFaults, healthFaults, pageFaults, sharedFaults, operatorFaults, userFaults, deploymentFaults)

func faultNamed(name string) (Fault, bool) {
	i := slices.IndexFunc(Faults, func(f Fault) bool { return f.Name == name })
	if i < 0 {
		return Fault{}, false
	}
	return Faults[i], true
}

// slowFaults lists the faults that take more than a few seconds, usually because a replica has to
// rejoin the cluster.
var slowFaults = []string{"rolling-restart", "change-alias", "cut-gossip", "disk-full", "disk-fails", "disk-hangs", "disk-dies", "power-cut", "flipped-bits", "empty-disk", "old-disk", "clock-jumps",
	"join", "remove-leader", "more-voters", "crowd-zone", "other-version", "all-checks-fail", "failing-pages", "worker-errors", "bad-canary", "bad-roll", "bad-rollout", "neighbors", "outage", "outage-and-fault", "broken-pages",
	"cut-site", "restart-in-cut-site", "cut-site-until-expiry", "new-worker-in-cut-site", "replace-worker", "duplicate-worker", "reconfigure-leaderless",
	"swap-sites", "swap-sites-and-kill", dnsFault, "database-fails", "threads-hang", "storage-stalls", "cut-workers", "restart-in-place",
	"stop-after-restart", "kill-after-restart", "kill-old-process", "stop-without-successor", "roll", "rollout", "stop-application"}

// Short returns the names of the faults that are fast enough to occur repeatedly in a run of a few
// minutes.
func Short() (names []string) {
	for _, f := range Faults {
		if !slices.Contains(slowFaults, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// Possible splits c.Faults into the supported faults and the skipped ones, each with its reason.
func Possible(c Config) (can, leftOut []string) {
	for _, name := range c.Faults {
		if f, ok := faultNamed(name); ok && f.unsupported != nil {
			if err := f.unsupported(c); err != nil {
				leftOut = append(leftOut, name+": "+err.Error())
				continue
			}
		}
		can = append(can, name)
	}
	return can, leftOut
}

// requireFeature returns a Fault.unsupported function for a fault that needs the named feature.
func requireFeature(name string) func(Config) error {
	return func(c Config) error {
		if !slices.Contains(c.Features, name) {
			return fmt.Errorf("requires the feature %s", name)
		}
		return nil
	}
}

// stepTimeout limits a step that takes a few seconds on an idle host, such as stopping a replica.
const stepTimeout = 30 * time.Second

// healTimeout limits the time for injecting and healing a fault. The same limit applies separately
// to the wait for a leader afterwards. It is generous, because a busy host is much slower than an
// idle one.
const healTimeout = 2 * time.Minute

// runFault injects the named fault and waits until the cluster has recovered.
func (l *localRunner) runFault(ctx context.Context, name string) error {
	f, ok := faultNamed(name)
	if !ok {
		return fmt.Errorf("unknown fault %q", name)
	}
	fault := runner.InjectFault(ctx, l.record, name, healTimeout, func(ctx context.Context) (string, error) {
		return f.inject(l, ctx)
	})
	if err := l.awaitLeader(ctx, fault, LeaderWithin, healTimeout); err != nil {
		return err
	}
	l.awaitRecovery(ctx, history.EqualAgain+" after "+fault, EqualWithin, func(ctx context.Context) error {
		return localcluster.Wait(ctx, "all replicas to catch up", runner.CaughtUp(l.cluster.Running, stateReader(ctx)))
	})
	l.awaitRecovery(ctx, history.WorkersAgain+" after "+fault, 2*l.statusPeriod(), func(ctx context.Context) error {
		return l.awaitRoutable(ctx, l.workers...)
	})
	l.inspectSteadyState(ctx)
	return ctx.Err()
}

// runNemesis injects faults one at a time until the end time. Every fault type occurs once before
// any is repeated.
func (l *localRunner) runNemesis(ctx context.Context, end time.Time) error {
	var order []int
	shuffle := rand.New(rand.NewPCG(l.Seed, 0))
	for n := uint64(0); ; n++ {
		// The number of random draws in a fault depends on which replica is the leader. Each fault
		// therefore has its own generator, so that the seed alone determines the next fault.
		l.rng = rand.New(rand.NewPCG(l.Seed, ^n))
		if err := syncutil.Sleep(ctx, time.Duration(l.rng.IntN(600))*time.Millisecond); err != nil {
			return err
		}
		faultsMissing := l.EveryFault && n < uint64(len(l.Faults))
		if !time.Now().Before(end) && !faultsMissing {
			return nil
		}
		if len(order) == 0 {
			order = shuffle.Perm(len(l.Faults))
		}
		name := l.Faults[order[0]]
		order = order[1:]
		if err := l.runFault(ctx, name); err != nil {
			return err
		}
	}
}
