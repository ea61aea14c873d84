// Package hour keeps a time series of the last hour's traffic in constant memory.
//
// Traffic counts a replica's requests, errors and latencies in steps of 15 s. Worker counts the
// responses, errors and sessions of one worker, and Meter the last minute of an application or worker.
// Replicas exchange them as a Report, and merge them with Rates, Counted.Add and RecentSum.
package hour

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/maputil"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/tally"
)

const (
	Every = 15 * time.Second       // the length of a step
	Steps = int(time.Hour / Every) // the number of steps retained
)

// Offsets into Traffic.live: the latency buckets of successful requests, those of failed requests,
// and a count of tunnels. Tunnels are separate because their duration is not a latency.
const (
	failedOffset = buckets
	tunnelCell   = 2 * buckets
	cellCount    = tunnelCell + 1
)

// Traffic counts the requests of one replica.
type Traffic struct {
	live *tally.Group // cumulative counters

	mu      sync.Mutex
	seen    [cellCount]int64 // the values of the live counters at the end of the last step
	next    time.Duration    // the uptime at which the current step ends
	steps   [Steps]Step      // a ring buffer
	count   int              // the number of completed steps
	workers map[string]*Worker

	applications map[string]*Meter // by context path
	sites        map[appid.ID]*Meter
	window       window                     // of all requests
	windowStarts [windowSteps]time.Duration // the uptime of each entry in the windows
}

// A Step holds the counts for one 15-second interval (the constant Every).
type Step struct {
	Errors  uint32          `json:"errors"`  // failed requests
	Tunnels uint32          `json:"tunnels"` // requests that were upgraded to tunnels
	Times   [buckets]uint32 `json:"times"`   // a latency histogram of all other requests

	Missing bool `json:"missing,omitempty"` // there is no data, for example because the process was suspended
}

// New returns a Traffic whose first step starts at the given time. The shards argument is passed to
// tally.NewGroup.
func New(shards int, now time.Time) *Traffic {
	return &Traffic{live: tally.NewGroup(shards, cellCount), next: stepLength(now), workers: map[string]*Worker{}, applications: map[string]*Meter{}, sites: map[appid.ID]*Meter{}}
}

// stepLength returns the length of a step that starts at the given time. Steps end at wall-clock
// multiples of 15 s, so that they are aligned across replicas.
func stepLength(now time.Time) time.Duration {
	left := Every - time.Duration(now.UnixNano())%Every
	if left < Every/2 {
		left += Every
	}
	return left
}

// Add records a completed request with one atomic addition. shard can be any int.
func (t *Traffic) Add(shard int, kind outcome.Kind, took time.Duration, isTunnel bool) {
	cell := bucketOf(took)
	switch {
	case isTunnel:
		cell = tunnelCell
	case kind.FailsUser():
		cell += failedOffset
	}
	t.live.Add(shard, cell, 1)
}

// Tick completes the current step if it is due. Call it about once a second with the wall-clock
// time and the uptime, which is the monotonic time since New. Steps are timed by the uptime, so
// changing the clock cannot make them repeat.
func (t *Traffic) Tick(now time.Time, up time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tickLocked(now, up)
}

func (t *Traffic) tickLocked(now time.Time, up time.Duration) {
	if up < t.next {
		return
	}
	for ; t.next+Every <= up; t.next += Every { // add empty steps for any time during which the process was suspended
		t.appendStep(Step{Missing: true}, t.next)
	}
	var s Step
	for i := range t.seen {
		total := t.live.Value(i)
		n := uint32(total - t.seen[i])
		t.seen[i] = total
		switch {
		case i == tunnelCell:
			s.Tunnels = n
		case i >= failedOffset:
			s.Errors += n
			s.Times[i-failedOffset] += n
		default:
			s.Times[i] = n
		}
	}
	t.appendStep(s, up)
	t.next = up + stepLength(now)
}

// appendStep stores a step that ended at the given uptime. Every quarter of an hour it also rotates
// the workers' periods.
func (t *Traffic) appendStep(s Step, end time.Duration) {
	t.steps[t.count%Steps] = s
	if t.count++; t.count%(Steps/(periods-1)) == 0 {
		for _, w := range t.workers {
			w.rotate()
		}
	}
	t.pruneWorkers()
	t.workers = maputil.Shrink(t.workers)
	t.applications = maputil.Shrink(t.applications)
	t.sites = maputil.Shrink(t.sites)
	t.advanceWindows(end)
}

// minDepartedWorkers is the number of removed workers whose counters even a small cluster keeps.
const minDepartedWorkers = 50

// pruneWorkers deletes the removed workers without requests in the last hour. Of the others, it keeps the
// latest, up to the number of registered workers: if there are more, their names are not being reused.
func (t *Traffic) pruneWorkers() {
	var departed []*Worker
	for route, w := range t.workers {
		if w.gone && w.lastHour().Requests == 0 {
			delete(t.workers, route)
		} else if w.gone {
			departed = append(departed, w)
		}
	}
	slices.SortFunc(departed, func(a, b *Worker) int { return b.leftAt - a.leftAt })
	limit := max(minDepartedWorkers, len(t.workers)-len(departed))
	for _, w := range departed[min(limit, len(departed)):] {
		delete(t.workers, w.route)
	}
}

// Worker returns the counters of a worker. They are kept for up to an hour after a call to Leave, because
// most workers return after a redeployment.
func (t *Traffic) Worker(route string) *Worker {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := t.workers[route]
	if w == nil {
		w = &Worker{route: route}
		t.workers[route] = w
	}
	w.gone = false
	return w
}

// Leave marks a worker as removed. Reports omit it until Traffic.Worker is called for it again.
func (t *Traffic) Leave(route string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if w := t.workers[route]; w != nil {
		w.gone, w.leftAt = true, t.count
	}
}

// A Report is one replica's traffic in the last hour.
type Report struct {
	Steps   []Step             `json:"steps"`   // newest first; incomplete during the replica's first hour
	Workers map[string]Counted `json:"workers"` // registered workers that had requests
	Minute  Minute             `json:"minute"`
}

// Backfill extends the report into the past with steps that the same replica reported the given
// number of steps ago. The steps in between are marked as missing.
func (r *Report) Backfill(earlier []Step, age int) {
	for i := len(r.Steps); len(earlier) > 0 && i < min(Steps, age+len(earlier)); i++ {
		if i < age {
			r.Steps = append(r.Steps, Step{Missing: true})
		} else {
			r.Steps = append(r.Steps, earlier[i-age])
		}
	}
}

// Report returns the current report. Its arguments are as for Tick.
func (t *Traffic) Report(now time.Time, up time.Duration) Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tickLocked(now, up)
	r := Report{Steps: make([]Step, min(t.count, Steps)), Workers: map[string]Counted{}, Minute: t.lastMinute(up)}
	for i := range r.Steps {
		r.Steps[i] = t.steps[(t.count-1-i)%Steps]
	}
	for route, w := range t.workers {
		if c := w.lastHour(); c.Requests > 0 && !w.gone {
			r.Workers[route] = c
		}
	}
	return r
}
