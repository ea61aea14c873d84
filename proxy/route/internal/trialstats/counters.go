// Package trialstats counts what the users of two versions of an application experience during a rollout
// or a rolling deployment. Package errorrate judges the counts.
package trialstats

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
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
	watchSlot  uint16 // see latencyWatch.start
	pace       pace   // of the response headers
	isRedirect bool
}

// New returns the counters for a first step.
func New() *Counters { return &Counters{watch: &latencyWatch{epoch: time.Now()}} }

// NextStep returns empty counters that still know the old version's usual time and the requests in flight.
func (c *Counters) NextStep() *Counters { return &Counters{watch: c.watch} }

// CountDiverted counts a request for which its version had no free slot.
func (c *Counters) CountDiverted(key Key) { c.add(key, 1, tallyDiverted) }

// StartTiming begins the wait for the response headers.
func (c *Counters) StartTiming(a *Attempt, crossesZones bool) {
	a.watchSlot = c.watch.start(a.Key, crossesZones)
}

// Responded ends the wait for the response headers, which have the given status.
func (c *Counters) Responded(a *Attempt, status int) {
	a.isRedirect = status/100 == 3 && status != http.StatusNotModified
	c.stopTiming(a, outcome.OfStatus(status) == outcome.Served)
}

func (c *Counters) stopTiming(a *Attempt, succeeded bool) {
	if a.watchSlot != 0 {
		a.pace, a.watchSlot = c.watch.stop(a.watchSlot, succeeded), 0
	}
}

// Record counts the worst result of a request, if its outcome says something about the version.
func (c *Counters) Record(a *Attempt, kind outcome.Kind) {
	c.stopTiming(a, kind == outcome.Served)
	switch {
	case a.pace == paceHung && kind.BlamesVersion():
		c.add(a.Key, 1, tallyFailures)
		c.add(a.Key, -1, tallySlow, tallyHung)
	case a.pace == paceHung: // Collect has counted it
	case kind.BlamesVersion():
		c.add(a.Key, 1, tallyRequests, tallyFailures)
	case !kind.IsAnswered():
	case kind == outcome.ClientError:
		c.add(a.Key, 1, tallyRequests, tallyClientErrors)
	case a.isRedirect:
		c.add(a.Key, 1, tallyRequests, tallyRedirects)
	case a.pace == paceSlow:
		c.add(a.Key, 1, tallyRequests, tallySlow)
	default:
		c.add(a.Key, 1, tallyRequests)
	}
}

// Collect counts the requests that have begun to hang, and returns the totals of both versions.
func (c *Counters) Collect() errorrate.Step {
	waiting, longest := c.watch.sweep(func(key Key) { c.add(key, 1, tallyRequests, tallySlow, tallyHung) })
	return errorrate.Step{Old: c.versions[fsm.OldVersion].load(), New: c.versions[fsm.NewVersion].load(), Waiting: waiting, LongestWait: longest}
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
	tallyRedirects
	tallySlow
	tallyHung
	tallyDiverted
	tallyFields
)

func (c *Counters) add(key Key, n int64, fields ...tallyField) {
	v := &c.versions[key.Version]
	for _, field := range fields {
		if key.Drawn {
			v.drawn[field].Add(n)
		} else {
			v.byAddress[key.Address][field].Add(n)
			v.bySession[key.Session][field].Add(n)
		}
	}
}

func (c *tallyCounters) load() errorrate.Tally {
	get := func(field tallyField) float64 { return float64(c[field].Load()) }
	return errorrate.Tally{Failures: get(tallyFailures), ClientErrors: get(tallyClientErrors), Slow: get(tallySlow), Hung: get(tallyHung),
		Redirects: get(tallyRedirects), Diverted: get(tallyDiverted), Requests: get(tallyRequests)}
}

func (c *versionCounters) load() (v errorrate.Version) {
	v.Drawn = c.drawn.load()
	for i := range errorrate.Buckets {
		v.ByAddress[i] = c.byAddress[i].load()
		v.BySession[i] = c.bySession[i].load()
	}
	return v
}
