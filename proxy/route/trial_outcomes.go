package route

import (
	"sync/atomic"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
)

// stepCounters holds this replica's counters for one step of a trial.
type stepCounters struct {
	owed     atomic.Int64 // the new sessions that the new version of a rollout lacks, in hundredths
	versions [fsm.NewVersion + 1]versionCounters
}

// versionCounters is the concurrent form of errorrate.Version.
type versionCounters struct {
	drawn                tallyCounters
	byAddress, bySession [errorrate.Buckets]tallyCounters
}

// tallyCounters is the concurrent form of errorrate.Tally.
type tallyCounters [tallyFields]atomic.Int64

type tallyField int

const (
	tallyRequests tallyField = iota
	tallyFailures
	tallyClientErrors
	tallySlow
	tallyHung
	tallyDiverted
	tallyFields
)

func (c *stepCounters) add(key tallyKey, fields ...tallyField) {
	v := &c.versions[key.version]
	for _, field := range fields {
		if key.drawn {
			v.drawn[field].Add(1)
		} else {
			v.byAddress[key.address][field].Add(1)
			v.bySession[key.session][field].Add(1)
		}
	}
}

func (c *tallyCounters) load() errorrate.Tally {
	get := func(field tallyField) float64 { return float64(c[field].Load()) }
	return errorrate.Tally{Failures: get(tallyFailures), ClientErrors: get(tallyClientErrors), Slow: get(tallySlow), Hung: get(tallyHung),
		Diverted: get(tallyDiverted), Requests: get(tallyRequests)}
}

func (c *versionCounters) load() (v errorrate.Version) {
	v.Drawn = c.drawn.load()
	for i := range errorrate.Buckets {
		v.ByAddress[i], v.BySession[i] = c.byAddress[i].load(), c.bySession[i].load()
	}
	return v
}

// begin records that the request goes to the worker n.
func (a *assignment) begin(n *Node, crossesZones bool) {
	t := a.trial
	if a.diverted {
		a.version = fsm.NewVersion
		t.counters.add(a.tallyKey, tallyDiverted)
	} else {
		a.version = t.versionOf(n)
	}
	if a.drawn && t.rollout != nil {
		t.recordDraw(a.version)
	}
	if a.diverted {
		a.version, a.drawn = fsm.OldVersion, false
	}
	a.watchSlot = t.watch.start(a.tallyKey, crossesZones)
}

// stopTiming ends the wait for the response headers, unless it has already ended.
func (a *assignment) stopTiming(succeeded bool) {
	if a.watchSlot != 0 {
		a.pace = a.trial.watch.stop(&a.watchSlot, succeeded)
	}
}

// record counts the outcome of a request, if it says something about the version.
func (a *assignment) record(kind outcome.Kind) {
	a.stopTiming(kind == outcome.Served)
	if !kind.IsAnswered() && !kind.BlamesVersion() {
		return
	}
	c := a.trial.counters
	switch a.pace {
	case paceUsual:
		c.add(a.tallyKey, tallyRequests)
	case paceSlow:
		c.add(a.tallyKey, tallyRequests, tallySlow)
	case paceHung: // RolloutOutcomes has counted it
	}
	if kind.BlamesVersion() {
		c.add(a.tallyKey, tallyFailures)
	} else if kind == outcome.ClientError {
		c.add(a.tallyKey, tallyClientErrors)
	}
}

// RecordRejection counts a request for which d.Node had no free slot as a failure of that worker's
// version, if the application is being deployed. Call it instead of Begin.
func (d *Decision) RecordRejection() {
	d.assignment.recordRejection(d.Node)
	d.inRoll.recordRejection(d.Node)
}

func (a *assignment) recordRejection(n *Node) {
	if a.trial != nil {
		a.version = a.trial.versionOf(n)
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
			x.watch.sweep(func(key tallyKey) { x.counters.add(key, tallyRequests, tallySlow, tallyHung) })
			list = append(list, errorrate.Step{Context: path, Rollout: x.id, IsRoll: x.roll != nil, Number: x.step,
				Old: x.counters.versions[fsm.OldVersion].load(), New: x.counters.versions[fsm.NewVersion].load()})
		}
	}
	return list
}
