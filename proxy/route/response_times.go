package route

import (
	"net/http"
	"sync/atomic"
	"time"
)

// responseTimes measures how long an application on one worker takes to send its response headers.
// lag.go acts on the result.
//
// Only new sessions are timed, because all workers receive the same mix of them. A worker without
// sessions would otherwise be compared by its login pages with the images of the others.
//
// Times are in Unix ns, and come from the clock readings that the proxy takes anyway. Concurrent
// updates can overwrite each other, which only loses a sample.
type responseTimes struct {
	samples    atomic.Int32 // stops at minSamples
	strikes    atomic.Int32 // rises with late responses, and falls with prompt ones
	lateInARow atomic.Int32
	mean       atomic.Int64 // without the responses that count as strikes
	p90        atomic.Int64

	// The mean and the percentile of the worker's own past, or 0 if it has none; see updateExpected.
	usual    atomic.Int64
	usualP90 atomic.Int64
	lasting  atomic.Int64 // the mean of a longer past; see recordPast

	probation probation

	lastSent       atomic.Int64
	lastPromptSent atomic.Int64 // when the request with the latest prompt response was sent
	waitingSince   atomic.Int64 // since when nothing has been answered; 0 if the last request has its response

	// The limits follow from the times of the worker's peers, and are 0 if it has none; see updateLimits.
	limitsUpdated atomic.Int64
	staleTurns    atomic.Int32 // how often the limits were due since then
	lateAfter     atomic.Int64
	stalledAfter  atomic.Int64
	expected      atomic.Int64 // the mean of a sound worker; see isSuspiciouslyFast
}

const (
	minSamples = 16 // before a worker's times set limits for others
	meanWindow = 64 // the approximate number of responses in the mean

	// The strikes rise if more than a third of the responses are late. On an equal worker, fewer than a
	// tenth are. A prompt response removes one strike, or one for each halving of the worker's share,
	// because a worker with few requests would otherwise take a minute to show that it has recovered.
	strikesPerLateResponse = 2
)

// Sent starts the wait for the worker. Call it whenever the request is written to a connection.
func (d *Decision) Sent(at time.Time) {
	if d.isTimed && d.sent == 0 {
		d.sent = at.UnixNano()
		d.Context.times.noteRequest(d.sent)
	}
}

// HeadersArrived ends the wait for the worker, which took the given time to respond with a status.
func (d *Decision) HeadersArrived(status int, took time.Duration) {
	if d.sent != 0 {
		d.Context.times.noteResponse(d.sent, int64(took), status)
		d.sent = 0
	}
}

func (r *responseTimes) noteRequest(sent int64) {
	r.lastSent.Store(sent)
	r.probation.noteRequest()
	if r.waitingSince.Load() == 0 {
		r.waitingSince.Store(sent)
	}
}

func (r *responseTimes) noteResponse(sent, took int64, status int) {
	if sent == r.lastSent.Load() {
		r.waitingSince.Store(0)
	} else if since := r.waitingSince.Load(); since != 0 {
		r.waitingSince.CompareAndSwap(since, sent+took)
	}
	r.add(sent, took, status)
	isDue := r.lateInARow.Load() >= lateBeforeProbation || r.hasLostMostTurns()
	if isDue && status < http.StatusInternalServerError {
		r.probation.begin(sent+took, r.firstRoundSize())
	}
}

func (r *responseTimes) firstRoundSize() int32 {
	if r.expected.Load() < minStall {
		return firstRoundWithCache
	}
	return firstRound
}

// noteNoResponse records a request that has failed, or whose client has left.
func (r *responseTimes) noteNoResponse(sent int64) {
	if sent == r.lastSent.Load() {
		r.waitingSince.Store(0)
	}
	r.add(sent, time.Now().UnixNano()-sent, http.StatusBadGateway)
}

// add records one wait. An error is timed only if it is late, so that failing fast never looks good.
func (r *responseTimes) add(sent, took int64, status int) {
	if r.halvings() > 0 || r.probation.awaitsResponses() {
		isFast := took <= r.stalledAfter.Load() && status < http.StatusInternalServerError
		r.probation.noteResponse(isFast, r.strikes.Load() > 0)
	}
	isError := status >= http.StatusBadRequest
	limit := r.lateAfter.Load()
	isLate := limit > 0 && took > limit
	if isLate {
		r.lateInARow.Add(1)
	} else if r.lateInARow.Load() != 0 {
		r.lateInARow.Store(0)
	}
	if !isLate && status < http.StatusInternalServerError {
		r.removeStrike() // most responses without a session can be 401, and this returns only the worker's own share
	}
	if !isLate && isError {
		return
	}
	took = max(took, int64(time.Millisecond))
	if r.samples.Load() < minSamples {
		r.samples.Add(1)
	}
	r.updateP90(took)
	switch {
	case !isLate:
		r.updateMean(took)
		r.lastPromptSent.Store(sent)
	case sent < r.lastPromptSent.Load() && r.p90.Load() <= limit:
		// A later request has been answered promptly, and few are late, so this one is long by nature, like a report.
		r.updateMean(took)
	default:
		r.strikes.Store(min(r.strikes.Load()+strikesPerLateResponse, maxStrikes))
	}
}

func (r *responseTimes) removeStrike() {
	if strikes := r.strikes.Load(); strikes > 0 {
		r.strikes.Store(max(strikes-int32(max(r.halvings(), 1)), 0))
	}
}

func (r *responseTimes) updateMean(took int64) {
	window := int64(meanWindow)
	if samples := r.samples.Load(); samples < minSamples {
		window = int64(samples)
	}
	mean := r.mean.Load()
	r.mean.Store(mean + (took-mean)/window)
}

// updateP90 moves the 90th percentile towards a sample. It rises nine times as fast as it falls, so it
// settles where a tenth of the samples are above it.
func (r *responseTimes) updateP90(took int64) {
	switch p90 := r.p90.Load(); {
	case r.samples.Load() < minSamples:
		r.p90.Store(max(p90, took))
	case took > p90:
		r.p90.Store(min(took, p90+9*p90/40))
	default:
		r.p90.Store(max(took, p90-p90/40))
	}
}
