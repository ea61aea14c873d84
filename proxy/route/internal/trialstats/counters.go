// Package trialstats counts what the users of two versions of an application experience during a rollout
// or a rolling deployment. Package errorrate judges the counts.
package trialstats

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
)

// Counters holds a replica's counts for one step of a deployment. It is safe for concurrent use.
type Counters struct {
	versions [fsm.NewVersion + 1]versionCounters
	watch    *latencyWatch
}

// A Key selects the counters for the outcome of a request.
type Key struct {
	Version          fsm.Version
	Drawn            bool  // the client had no influence on the version
	Address, Session uint8 // the client's buckets, if it had
}

// An Attempt is a request to one worker.
type Attempt struct {
	Key
	watchSlot uint16 // see latencyWatch.start
	pace      pace   // of the response headers
}

// New returns the counters for a first step.
func New() *Counters { return &Counters{watch: &latencyWatch{epoch: time.Now()}} }

// NextStep returns empty counters that still know the old version's usual time and the requests in flight.
func (c *Counters) NextStep() *Counters { return &Counters{watch: c.watch} }

// CountDiverted counts a request for which its version had no free slot.
func (c *Counters) CountDiverted(key Key) { c.add(key, tallyDiverted) }

// StartTiming begins the wait for the response headers.
func (c *Counters) StartTiming(a *Attempt, crossesZones bool) {
	a.watchSlot = c.watch.start(a.Key, crossesZones)
}

// StopTiming ends the wait for the response headers, unless it has already ended.
func (c *Counters) StopTiming(a *Attempt, succeeded bool) {
	if a.watchSlot != 0 {
		a.pace, a.watchSlot = c.watch.stop(a.watchSlot, succeeded), 0
	}
}

// Record counts the outcome of a request, if it says something about the version.
func (c *Counters) Record(a *Attempt, kind outcome.Kind) {
	c.StopTiming(a, kind == outcome.Served)
	if !kind.IsAnswered() && !kind.BlamesVersion() {
		return
	}
	switch a.pace {
	case paceUsual:
		c.add(a.Key, tallyRequests)
	case paceSlow:
		c.add(a.Key, tallyRequests, tallySlow)
	case paceHung: // Collect has counted it
	}
	if kind.BlamesVersion() {
		c.add(a.Key, tallyFailures)
	} else if kind == outcome.ClientError {
		c.add(a.Key, tallyClientErrors)
	}
}

// Collect counts the requests that have begun to hang, and returns the totals of both versions.
func (c *Counters) Collect() (oldVersion, newVersion errorrate.Version) {
	c.watch.sweep(func(key Key) { c.add(key, tallyRequests, tallySlow, tallyHung) })
	return c.versions[fsm.OldVersion].load(), c.versions[fsm.NewVersion].load()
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

func (c *Counters) add(key Key, fields ...tallyField) {
	v := &c.versions[key.Version]
	for _, field := range fields {
		if key.Drawn {
			v.drawn[field].Add(1)
		} else {
			v.byAddress[key.Address][field].Add(1)
			v.bySession[key.Session][field].Add(1)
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
