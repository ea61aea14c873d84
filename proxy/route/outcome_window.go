package route

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/outlier"
	"github.com/quorate/quorate/proxy/route/internal/trialstats"
)

// An outcomeWindow holds the recent outcomes of one application on one worker. It is the only place that counts
// them: worker selection, the wait of a session and the zones read the latest outcomes in their order, and outlier
// detection takes their sums once a second.
type outcomeWindow struct {
	failedRequests history // of all requests and health checks
	failedSessions history // of the new sessions
	emptySessions  history // of the new sessions, those that got no content
	failedPages    history // of the new sessions that began with a page

	pausedSince     atomic.Int64 // when a page last failed, or tried a failing worker, in Unix ns
	lastCheckFailed atomic.Bool

	// The sums since the last call of TakeOutcomes. Only new sessions can take part in an experiment.
	newSessions outlier.Counter
	others      outlier.Counter
	abandoned   outlier.Counter // of the others
	lastSuccess atomic.Int64    // when TakeOutcomes last found one, in Unix ns
}

// A history holds one bit for each of the latest historyLength outcomes, with the newest in the lowest bit.
// Concurrent updates can overwrite each other, which only loses an outcome.
type history struct{ bits atomic.Uint32 }

const historyLength = 32

func (h *history) add(isSet bool) {
	old := h.bits.Load()
	next := old << 1
	if isSet {
		next |= 1
	}
	if next != old { // a healthy worker's requests then share the cache line without writing to it
		h.bits.Store(next)
	}
}

// among returns how many of the latest n outcomes are set.
func (h *history) among(n int) int { return bits.OnesCount32(h.bits.Load() << (historyLength - n)) }

// inARow returns how many of the latest outcomes are set without a gap.
func (h *history) inARow() int { return bits.TrailingZeros32(^h.bits.Load()) }

// A Result describes how an attempt has ended.
type Result struct {
	Kind outcome.Kind
	// IsPage is false for requests that often succeed while the application is broken, such as those for scripts.
	IsPage bool
	// HasContent is false for an error, a redirect and an empty response, which a broken worker produces at once.
	HasContent bool
}

// addNewSession records the first request of a client without a session.
func (w *outcomeWindow) addNewSession(r Result) {
	hasFailed := r.Kind.BlamesWorker()
	w.newSessions.Add(hasFailed)
	w.failedSessions.add(hasFailed)
	w.emptySessions.add(!r.HasContent)
	if !r.IsPage {
		return
	}
	if hasFailed {
		w.pausedSince.Store(time.Now().UnixNano())
	}
	w.failedPages.add(hasFailed)
}

// TakeOutcomes returns and resets the sums of the outcomes that Decision.RecordResult has counted. Sessions abandon
// long polls all the time, and are not spread evenly, so that counts only while nothing succeeds on the worker.
func (w *outcomeWindow) TakeOutcomes() (others, newSessions outlier.Counts) {
	others, newSessions = w.others.Take(), w.newSessions.Take()
	if others.Requests+newSessions.Requests > others.Failures+newSessions.Failures {
		w.lastSuccess.Store(time.Now().UnixNano())
	}
	if abandoned := w.abandoned.Take(); abandoned.Requests > 0 && time.Since(time.Unix(0, w.lastSuccess.Load())) >= trialstats.MinHang {
		others.Add(abandoned)
	}
	return others, newSessions
}

// ForgetOutcomes discards what new sessions have experienced, because it no longer describes the application.
func (w *outcomeWindow) ForgetOutcomes() {
	w.failedSessions.bits.Store(0)
	w.emptySessions.bits.Store(0)
	w.failedPages.bits.Store(0)
}

// RecordCheck records the result of a single health check. A check that keeps failing counts only once, because
// the application can be serving its users all the same.
func (w *outcomeWindow) RecordCheck(hasPassed bool) {
	wasFailing := w.lastCheckFailed.Swap(!hasPassed)
	if hasPassed || !wasFailing {
		w.failedRequests.add(!hasPassed)
	}
}

// HasJustFailed reports whether the last request or the last health check has failed.
func (w *outcomeWindow) HasJustFailed() bool {
	return w.failedRequests.inARow() > 0 || w.lastCheckFailed.Load()
}

// FailsUsersAndCheck reports whether the last request and the last health check have failed. If a request has
// succeeded since the check began to fail, the last two requests must have failed.
func (w *outcomeWindow) FailsUsersAndCheck() bool {
	return w.failedRequests.inARow() > 1 && w.lastCheckFailed.Load()
}

// failsOften reports whether more than a fifth of the new sessions fail, whatever they do on other workers.
func (w *outcomeWindow) failsOften() bool {
	return w.failedSessions.among(historyLength) > historyLength/5
}

// deliversLessThan reports whether the share of new sessions without content exceeds that of another
// worker by a third of them.
func (w *outcomeWindow) deliversLessThan(other *outcomeWindow) bool {
	return w.emptySessions.among(historyLength) > other.emptySessions.among(historyLength)+historyLength/3
}
