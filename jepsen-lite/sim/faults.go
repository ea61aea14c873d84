package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Fault is one way to break things.
type Fault struct {
	Name, Text string

	// strike does it, heals it, and returns whom it hit. An error says why it had no effect.
	strike func(*lab, context.Context) (who string, err error)
}

// Faults are all that there are.
var Faults = slices.Concat(processFaults, networkFaults, rpcFaults, diskFaults, memberFaults, workerFaults)

// faultsNamed returns the faults with these names, with commas between them; "": all.
func faultsNamed(names string) ([]Fault, error) {
	if names == "" {
		return Faults, nil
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

// plan chooses the faults of this seed. In one of three seeds there are twice as many, so that the next one
// often comes as soon as all replicas have the same entries.
func (c *config) plan() []Fault {
	dice := c.source("plan")
	spacing := 5 * time.Second
	if dice.IntN(3) == 0 {
		spacing /= 2
	}
	var list []Fault
	for range max(1, c.length/spacing) {
		list = append(list, c.faults[dice.IntN(len(c.faults))])
	}
	return list
}

// patience is how long a fault may take to have its effect, and to be healed.
const patience = 30 * time.Second

// fault does one, and then waits for a leader.
func (l *lab) fault(ctx context.Context, f Fault) error {
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	o := history.Operation{Kind: history.Fault, What: f.Name, Began: time.Now(), Outcome: history.OK}
	var err error
	if o.Who, err = f.strike(l, limited); err != nil {
		o.Outcome, o.Note = history.Unknown, err.Error()
	}
	o.Ended = time.Now()
	l.record.Add(o)
	after := " after " + f.Name + " " + o.Who
	l.recovery(ctx, history.LeaderAgain+after, leaderWithin, l.led)
	if err := l.wait(ctx, patience, l.led); err != nil {
		return err // the next fault needs a leader
	}
	l.recovery(ctx, history.EqualAgain+after, equalWithin, l.caughtUp())
	if !l.hurry {
		l.healing.Store(true)
		l.recovery(ctx, history.WorkersAgain+after, workersWithin, l.allRegistered)
		l.healing.Store(false)
	}
	return nil
}

// led says why there is no leader.
func (l *lab) led() error { _, err := l.leader(); return err }

// leader is the one that all replicas name that run.
func (l *lab) leader() (*Replica, error) {
	var ids, names []string
	for _, r := range l.running() {
		s := r.Node().Status()
		ids, names = append(ids, s.Leader), append(names, r.Name+": "+s.LeaderName)
	}
	if len(ids) == 0 || slices.Contains(ids, "") || len(slices.Compact(ids)) > 1 {
		return nil, fmt.Errorf("the replicas do not agree on a leader: %q", names)
	}
	for _, r := range l.running() {
		if r.Node().ID() == ids[0] {
			return r, nil
		}
	}
	return nil, fmt.Errorf("the reported leader is not running (%s)", names[0])
}

// running are the replicas that run.
func (l *lab) running() []*Replica {
	all := slices.Clone(l.replicas)
	if l.spare != nil {
		all = append(all, l.spare)
	}
	return slices.DeleteFunc(all, func(r *Replica) bool { return !r.Runs() })
}

// otherLeader waits until the replicas other than old have a leader among them.
func (l *lab) otherLeader(ctx context.Context, old *Replica) error {
	return l.wait(ctx, patience, func() error {
		seen := ""
		for _, r := range l.running() {
			if r == old {
				continue
			}
			switch s := r.Node().Status(); {
			case s.Leader == "" || s.LeaderName == old.Name || seen != "" && s.LeaderName != seen:
				return fmt.Errorf("%s reports %q as the leader", r.Name, s.LeaderName)
			default:
				seen = s.LeaderName
			}
		}
		return nil
	})
}

// any is a replica by chance.
func (l *lab) any(dice *rand.Rand) *Replica { return l.replicas[dice.IntN(len(l.replicas))] }

// follower is a replica that does not lead.
func (l *lab) follower() (*Replica, error) {
	leader, err := l.leader()
	if err != nil {
		return nil, err
	}
	for {
		if r := l.any(l.fate); r != leader {
			return r, nil
		}
	}
}

// replicaBeside is another replica than r.
func (l *lab) replicaBeside(r *Replica) *Replica {
	if r == l.replicas[0] {
		return l.replicas[1]
	}
	return l.replicas[0]
}

// moment waits between least and most.
func (l *lab) moment(ctx context.Context, least, most time.Duration) error {
	return syncutil.Sleep(ctx, least+time.Duration(l.fate.Int64N(int64(most-least))))
}
