package route

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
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
	others   *otherTrials
}

// trials holds the trials of a table.
type trials struct {
	// The values from fsm.State, kept to detect changes.
	rollouts []*fsm.Rollout
	rolls    []*fsm.Roll

	byPath         map[string][]*trial // nil if there are none
	ofWholeWorkers []*trial            // the rolls that restart workers
	moves          []*fsm.Roll         // the rolls that change the balancer, including those that have stopped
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
		if x.ToBalancer != "" {
			all.moves = append(all.moves, x)
		}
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
		t.others = was.others
		if was.step == t.step {
			t.counters = was.counters
			t.owed = was.owed
		} else {
			t.counters = was.counters.NextStep()
			t.owed = new(atomic.Int64)
		}
	}
	if t.counters == nil {
		t.counters = trialstats.New()
		t.owed = new(atomic.Int64)
		t.others = newOtherTrials()
	}
	if t.roll != nil && !t.roll.OnlyContext {
		all.ofWholeWorkers = append(all.ofWholeWorkers, t)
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
	isOther    bool // the request is for another application of a worker in a roll
}

// join makes the request take part in t.
func (a *assignment) join(t *trial, e *selection, f *Request) {
	if e.session.isOnlyRoute {
		e.clientHash = f.clientHash()
	}
	a.trial = t
	a.Address = t.bucketOfAddress(f.Client)
	a.Session = t.bucket(e.rendezvousKey())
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

// joinRoll makes the request take part in the rolling deployment that covers d.Context or its worker.
func (d *Decision) joinRoll(e *selection, f *Request) {
	t := e.rollOf(d.Path, d.Node)
	if t == nil {
		t, d.inRoll.isOther = e.table.trials.rollOfWorker(d.Node), true
	}
	if t != nil {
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

// begin records that the request goes to the worker that d has selected. An exempt request counts only
// towards its version's share of the new sessions.
func (a *assignment) begin(d *Decision) {
	t := a.trial
	n := d.Node
	c := d.Context
	if a.diverted {
		a.Version = fsm.NewVersion
	} else {
		a.Version = t.versionOf(n)
	}
	if a.diverted && !d.Exempt {
		t.counters.CountDiverted(a.Key)
	}
	if a.Drawn && t.rollout != nil {
		t.recordDraw(a.Version)
	}
	if a.diverted {
		a.Version = fsm.OldVersion
		a.Drawn = false
	}
	a.selectCounters(n, c)
	if a.trial == nil || d.Exempt {
		return
	}
	if a.Version == fsm.NewVersion {
		a.trial.counters.NoteRequest(c)
	}
	a.trial.counters.StartTiming(&a.Attempt, d.crossesZones())
}

// selectCounters replaces the trial of a roll with that of the other application, if the request is for one.
func (a *assignment) selectCounters(n *Node, c *Context) {
	if a.isOther {
		a.trial, a.isOther = a.trial.others.of(n, c), false
	}
}

// responded ends the wait for the response headers, if the request takes part in a trial.
func (a *assignment) responded(c *Context, status int) {
	if a.trial != nil {
		a.trial.counters.NoteResponse(c)
		a.trial.counters.Responded(&a.Attempt, status)
	}
}

func (a *assignment) record(kind outcome.Kind) { a.trial.counters.Record(&a.Attempt, kind) }

// RecordRejection counts a request for which d.Node had no free slot as a failure of that worker's
// version, if the application is being deployed. Call it instead of Begin.
func (d *Decision) RecordRejection() {
	if d.Exempt {
		return
	}
	d.assignment.recordRejection(d.Node, d.Context)
	d.inRoll.recordRejection(d.Node, d.Context)
}

func (a *assignment) recordRejection(n *Node, c *Context) {
	if a.trial == nil {
		return
	}
	rejected := *a
	rejected.Version = a.trial.versionOf(n)
	rejected.selectCounters(n, c)
	if rejected.trial != nil {
		rejected.record(outcome.Overloaded)
	}
}

// maxColdRequests is the number of requests that a cold worker receives. It suffices to prove that it hangs.
const maxColdRequests = errorrate.MinFailures

// isCold reports whether enough requests are waiting for the first response of a new version on c.
func (t *Table) isCold(c *candidate) bool {
	return c.context.InFlight() >= maxColdRequests &&
		slices.ContainsFunc(t.trials.byPath[string(c.context.Path)], func(x *trial) bool { return x.counters.IsCold(c.context) })
}

// skipCold replaces a selected worker that is cold with an ordinary one, preferably of the same version.
func (d *Decision) skipCold(e *selection, selected *candidate, f *Request, tr *trace) *candidate {
	if e.method() != methodRoundRobin || !e.table.isCold(selected) {
		return selected
	}
	before := *e
	e.skipsCold = true
	other, _ := e.scanCandidates(min(e.passOf(selected), passEnabled) + 1) // a session stays in its domain
	if other == nil && e.version == fsm.NewVersion && d.assignment.mayDivert(e, f) {
		e.version = fsm.OldVersion
		other, _ = e.scanCandidates(passEnabled + 1)
	}
	if other == nil {
		*e = before
		return selected
	}
	d.assignment.Drawn = d.assignment.Drawn && e.version == before.version
	if tr != nil {
		tr.add("choose", "skipping %s, which has not answered its first requests yet", selected.node.Route)
	}
	return e.refine(other)
}

// RolloutOutcomes returns this replica's outcomes for each rollout that is running or paused, and for each
// rolling deployment that is running. Call it about every second, because it also finds the requests that hang.
func (t *Table) RolloutOutcomes() (list []errorrate.Step) {
	for path, trials := range t.trials.byPath {
		for _, x := range trials {
			if x.rollout != nil && !x.rollout.IsAnalyzed() {
				continue
			}
			step := x.counters.Collect()
			step.Context = path
			step.Rollout = x.id
			step.IsRoll = x.roll != nil
			step.Number = x.step
			step.Others = x.others.collect()
			list = append(list, step)
		}
	}
	return list
}
