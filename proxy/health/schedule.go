package health

import (
	"math/rand/v2"
	"time"
)

// slotsPerInterval is the number of points in each interval at which periodic probes start. Waking
// the process costs more CPU time than a probe, so probes that are due at about the same time start
// together. Larger batches would delay client requests.
const slotsPerInterval = 250

// Start starts the periodic probes of the watched workers.
func (c *Checker) Start() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started = true
	for w := range c.watched {
		w.startProbing()
	}
}

// Stop stops the periodic probes. It does not abort running probes; see Wait.
func (c *Checker) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started = false
	for w := range c.watched {
		w.stopProbing()
	}
}

// Watch enables periodic probes of the worker until Retire is called.
func (w *Worker) Watch() {
	w.checker.mu.Lock()
	defer w.checker.mu.Unlock()
	w.checker.watched[w] = true
	if w.checker.started {
		w.startProbing()
	}
}

// Retire stops the periodic probes. Call it when the node is no longer in any routing table.
func (w *Worker) Retire() {
	w.retired.Store(true)
	w.checker.mu.Lock()
	defer w.checker.mu.Unlock()
	delete(w.checker.watched, w)
	w.stopProbing()
}

// startProbing schedules the first periodic probe, at a random time within one interval. Checker.mu
// must be held.
func (w *Worker) startProbing() {
	interval := w.checker.settings().Interval
	delay := rand.N(interval) + interval/slotsPerInterval // round up, so that the probe does not start immediately
	w.timer = time.AfterFunc(w.checker.untilSlot(delay), w.probeOnSchedule)
}

// stopProbing cancels the next periodic probe. Checker.mu must be held.
func (w *Worker) stopProbing() {
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

// restartInterval schedules the next periodic probe one interval from now, ±20%. Every probe calls it
// when it finishes, so a probe for a STATUS message replaces a periodic one.
func (w *Worker) restartInterval() {
	c := w.checker
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.timer != nil {
		w.timer.Reset(c.untilSlot(time.Duration(float64(c.settings().Interval) * (0.8 + 0.4*rand.Float64()))))
	}
}

// untilSlot shortens a delay so that it ends at the start of a time slot.
func (c *Checker) untilSlot(delay time.Duration) time.Duration {
	slot := max(1, c.settings().Interval/slotsPerInterval)
	return delay - (time.Since(c.epoch)+delay)%slot
}

// probeOnSchedule runs a periodic probe, unless a probe is already running.
func (w *Worker) probeOnSchedule() {
	c := w.checker
	c.mu.Lock()
	if w.timer == nil { // stopped after the timer fired
		c.mu.Unlock()
		return
	}
	c.probes++
	c.mu.Unlock()
	defer c.probeFinished()
	if !w.needsPeriodicProbe() {
		w.restartInterval()
	} else if run, isNew := w.joinProbe(c.settings().Fails); isNew {
		w.runProbe(run)
	}
}

// needsPeriodicProbe is false for a worker whose type gets no traffic, and if probes are disabled. A worker
// behind a closed gate needs even the probe that always passes, because no request can end its wait.
func (w *Worker) needsPeriodicProbe() bool {
	c := w.checker
	return c.Carries(w.node.Record().Config.Type) && (c.settings().Probe != "none" || w.Gate().IsClosed())
}
