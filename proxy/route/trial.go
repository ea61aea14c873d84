package route

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/proxy/route/internal/trialstats"
)

// While an application has a rollout or a rolling deployment, each replica counts what the users of its
// two versions experience. Other applications pay nothing for that.

// A trial is the comparison of two versions. It has either a rollout or a roll.
type trial struct {
	rollout *rollout
	roll    *fsm.Roll
	id      int64
	step    int  // of the rollout
	isSplit bool // both versions receive new sessions

	counters *trialstats.Counters
	owed     *atomic.Int64 // the new sessions that the new version of a rollout lacks in this step, in hundredths
}

// trials holds the trials of a table.
type trials struct {
	// The slices from fsm.State, kept to detect changes.
	rollouts []*fsm.Rollout
	rolls    []*fsm.Roll

	byPath map[string][]*trial // nil if there are none
}

func isSameSlice[T any](a, b []T) bool {
	return len(a) == len(b) && unsafe.SliceData(a) == unsafe.SliceData(b)
}

// update compiles the trials of s. Each keeps its counters until it starts another step.
func (all *trials) update(s *fsm.State) {
	if isSameSlice(s.Rollouts(), all.rollouts) && isSameSlice(s.Rolls(), all.rolls) {
		return
	}
	earlier := all.byPath
	*all = trials{rollouts: s.Rollouts(), rolls: s.Rolls()}
	for _, x := range s.Rollouts() {
		all.add(x.Path, &trial{rollout: compileRollout(x), id: x.ID, step: x.Step, isSplit: x.Percent() > 0 && x.Percent() < 100}, earlier)
	}
	for _, x := range s.Rolls() {
		isPending := func(w fsm.RollWorker) bool { return w.Stage == fsm.RollPending }
		if x.Failure == "" {
			all.add(x.Path, &trial{roll: x, id: x.Run, isSplit: slices.ContainsFunc(x.Workers, isPending)}, earlier)
		}
	}
}

func (all *trials) add(path fsm.Path, t *trial, earlier map[string][]*trial) {
	for _, was := range earlier[string(path)] {
		if was.id != t.id || (was.roll == nil) != (t.roll == nil) {
			continue
		}
		if was.step == t.step {
			t.counters, t.owed = was.counters, was.owed
		} else {
			t.counters, t.owed = was.counters.NextStep(), new(atomic.Int64)
		}
	}
	if t.counters == nil {
		t.counters, t.owed = trialstats.New(), new(atomic.Int64)
	}
	if all.byPath == nil {
		all.byPath = map[string][]*trial{}
	}
	all.byPath[string(path)] = append(all.byPath[string(path)], t)
}

func (t *trial) versionOf(n *Node) fsm.Version {
	if t.roll != nil {
		return t.roll.Worker(fsm.JVMRoute(n.Route)).Version()
	}
	return t.rollout.VersionOf(n.Record())
}

// An assignment is the part that a request takes in a trial.
type assignment struct {
	trial *trial // nil if the request takes part in none
	trialstats.Attempt
	setsCookie bool // the response sets the version cookie
	diverted   bool // the new version had no free slot for the request
}

// join makes the request take part in t.
func (a *assignment) join(t *trial, e *selection, f *Request) {
	if e.session.isOnlyRoute {
		e.clientHash = f.clientHash()
	}
	a.trial, a.Address, a.Session = t, t.bucketOfAddress(f.Client), t.bucket(e.rendezvousKey())
}

func (t *trial) bucket(hash uint64) uint8 {
	return uint8(mix(hash, uint64(t.id)) % errorrate.Buckets)
}

// bucketOfAddress treats an IPv6 /64 as one client, because a host can use any address in it.
func (t *trial) bucketOfAddress(client netip.Addr) uint8 {
	b := client.As16()
	if client.Unmap().Is4() {
		return t.bucket(binary.BigEndian.Uint64(b[8:]))
	}
	return t.bucket(binary.BigEndian.Uint64(b[:8]))
}

// joinRoll makes the request take part in the rolling deployment that covers d.Context, if there is one.
func (d *Decision) joinRoll(e *selection, f *Request) {
	if t := e.rollOf(d.Path, d.Node); t != nil {
		d.inRoll.join(t, e, f)
		d.inRoll.Drawn = d.newSession && t.isSplit
	}
}

// rollOf returns the trial of the rolling deployment that covers the context of n at path, or nil.
func (e *selection) rollOf(path string, n *Node) *trial {
	for _, t := range e.table.trials.byPath[path] {
		if t.roll == nil {
			continue
		}
		w := t.roll.Worker(fsm.JVMRoute(n.Route))
		if w.Version() != fsm.NoVersion && (w.Alias == "" || e.hasAlias(w.Alias)) {
			return t
		}
	}
	return nil
}

// hasAlias reports whether one of the virtual hosts that match the request has the alias.
func (e *selection) hasAlias(alias string) bool {
	for i := range e.hostGroups {
		if p := &e.hostGroups[i]; e.filter.admits(p) && slices.Contains(p.aliases.raw, alias) {
			return true
		}
	}
	return false
}

// begin records that the request goes to the worker n.
func (a *assignment) begin(n *Node, crossesZones bool) {
	t := a.trial
	if a.diverted {
		a.Version = fsm.NewVersion
		t.counters.CountDiverted(a.Key)
	} else {
		a.Version = t.versionOf(n)
	}
	if a.Drawn && t.rollout != nil {
		t.recordDraw(a.Version)
	}
	if a.diverted {
		a.Version, a.Drawn = fsm.OldVersion, false
	}
	t.counters.StartTiming(&a.Attempt, crossesZones)
}

// stopTiming ends the wait for the response headers, if the request takes part in a trial.
func (a *assignment) stopTiming(succeeded bool) {
	if a.trial != nil {
		a.trial.counters.StopTiming(&a.Attempt, succeeded)
	}
}

func (a *assignment) record(kind outcome.Kind) { a.trial.counters.Record(&a.Attempt, kind) }

// RecordRejection counts a request for which d.Node had no free slot as a failure of that worker's
// version, if the application is being deployed. Call it instead of Begin.
func (d *Decision) RecordRejection() {
	d.assignment.recordRejection(d.Node)
	d.inRoll.recordRejection(d.Node)
}

func (a *assignment) recordRejection(n *Node) {
	if a.trial != nil {
		a.Version = a.trial.versionOf(n)
		a.record(outcome.Overloaded)
	}
}

// RolloutOutcomes returns this replica's outcomes for each rollout that is running or paused, and for each
// rolling deployment that is running. Call it about every second, because it also finds the requests that hang.
func (t *Table) RolloutOutcomes() (list []errorrate.Step) {
	for path, trials := range t.trials.byPath {
		for _, x := range trials {
			if x.rollout != nil && !x.rollout.IsAnalyzed() {
				continue
			}
			step := errorrate.Step{Context: path, Rollout: x.id, IsRoll: x.roll != nil, Number: x.step}
			step.Old, step.New = x.counters.Collect()
			list = append(list, step)
		}
	}
	return list
}
