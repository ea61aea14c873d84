package local

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Fault is one way to break things.
type Fault struct {
	Name, Text string

	// strike does it, heals it, and returns whom it hit. An error says why it had no effect.
	strike func(*lab, context.Context) (who string, err error)

	// lacks says what this system or the run lacks for it, such as root. Then the run leaves it out and
	// says so. nil: it can always be done.
	lacks func(Config) error
}

// Faults are all that there are.
var Faults = slices.Concat(processFaults, networkFaults, diskFaults, memberFaults, workerFaults, userFaults)

// long are the faults that take more than some seconds, mostly until a replica has a new place in the
// cluster.
var long = []string{"rolling-restart", "cut-gossip", "disk-full", "disk-fails", "disk-hangs", "disk-dies", "power-cut", "flipped-bits", "empty-disk", "old-disk", "clock-jumps",
	"join", "remove-leader", "more-voters", "other-version"}

// Short are the faults for a run of a few minutes: each comes more than once.
func Short() (names []string) {
	for _, f := range Faults {
		if !slices.Contains(long, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// Possible divides the faults of a run into those that can be done, and the others with the reason.
func Possible(c Config) (can, leftOut []string) {
	for _, name := range c.Faults {
		i := slices.IndexFunc(Faults, func(f Fault) bool { return f.Name == name })
		if i >= 0 && Faults[i].lacks != nil {
			if err := Faults[i].lacks(c); err != nil {
				leftOut = append(leftOut, name+": "+err.Error())
				continue
			}
		}
		can = append(can, name)
	}
	return can, leftOut
}

// patience is for what takes some seconds on an idle machine, such as the end of a replica.
const patience = 30 * time.Second

// healed is how long a fault may take until it is healed, and the cluster then until it has a leader. A busy
// machine needs much longer than an idle one.
const healed = 2 * time.Minute

// fault does one, and then waits until the cluster has recovered.
func (l *lab) fault(ctx context.Context, name string) error {
	for _, f := range Faults {
		if f.Name != name {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, healed)
		defer cancel()
		o := history.Operation{Kind: history.Fault, What: name, Began: time.Now(), Outcome: history.OK}
		var err error
		if o.Who, err = f.strike(l, limited); err != nil {
			o.Outcome, o.Note = history.Unknown, err.Error()
		}
		o.Ended = time.Now()
		l.record.Add(o)
		last := name + " " + o.Who
		if err := l.led(ctx, last, LeaderWithin, healed); err != nil {
			return err
		}
		l.recovery(ctx, history.EqualAgain+" after "+last, EqualWithin, l.caughtUp)
		l.recovery(ctx, history.WorkersAgain+" after "+last, 2*l.period(), func(ctx context.Context) error {
			return l.untilUsed(ctx, l.workers...)
		})
		return ctx.Err()
	}
	return fmt.Errorf("unknown fault %q", name)
}

// breakThings does one fault after the other until time is up. Each kind comes once before one
// comes again.
func (l *lab) breakThings(ctx context.Context, end time.Time) error {
	var order []int
	shuffle := rand.New(rand.NewPCG(l.Seed, 0))
	for n := uint64(0); ; n++ {
		// How often a fault draws depends on who leads. So each has its own source, and the next one is
		// the same for the same seed.
		l.fate = rand.New(rand.NewPCG(l.Seed, ^n))
		if err := syncutil.Sleep(ctx, time.Duration(l.fate.IntN(600))*time.Millisecond); err != nil {
			return err
		}
		if !time.Now().Before(end) {
			return nil
		}
		if len(order) == 0 {
			order = shuffle.Perm(len(l.Faults))
		}
		name := l.Faults[order[0]]
		order = order[1:]
		if err := l.fault(ctx, name); err != nil {
			return err
		}
	}
}
