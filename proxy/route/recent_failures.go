package route

import "sync/atomic"

// recentFailures holds the latest results of a context's requests and checks. They are known before its Health
// changes, and decide only about single requests.
type recentFailures struct {
	failures        atomic.Int32 // consecutive responses with a server error, and the first failed check
	lastCheckFailed atomic.Bool
	checkRequests   atomic.Pointer[chan struct{}]
}

// RecordResponse records whether the worker has responded with a server error.
func (r *recentFailures) RecordResponse(isFailure bool) {
	if isFailure {
		r.failures.Add(1)
	} else if r.failures.Load() != 0 {
		r.failures.Store(0)
	}
}

// RecordCheck records the result of a single health check. A check that keeps failing counts only once, because
// the application can be serving its users all the same.
func (r *recentFailures) RecordCheck(hasPassed bool) {
	wasFailing := r.lastCheckFailed.Swap(!hasPassed)
	if hasPassed {
		r.failures.Store(0)
	} else if !wasFailing {
		r.failures.Add(1)
	}
}

// HasJustFailed reports whether the last response or the last health check was a failure.
func (r *recentFailures) HasJustFailed() bool {
	return r.failures.Load() > 0 || r.lastCheckFailed.Load()
}

// FailsUsersAndCheck reports whether the last response and the last health check were failures. If a response has
// succeeded since the check began to fail, the last two responses must have failed.
func (r *recentFailures) FailsUsersAndCheck() bool {
	return r.failures.Load() > 1 && r.lastCheckFailed.Load()
}

// CheckRequests returns a new channel that receives the calls of RequestCheck from now on.
func (r *recentFailures) CheckRequests() <-chan struct{} {
	requests := make(chan struct{}, 1)
	r.checkRequests.Store(&requests)
	return requests
}

// RequestCheck asks for the application's health check to run soon. It does not block.
func (r *recentFailures) RequestCheck() {
	if requests := r.checkRequests.Load(); requests != nil {
		select {
		case *requests <- struct{}{}:
		default:
		}
	}
}

// IsJudged reports whether a deployment judges a version by the request.
func (d *Decision) IsJudged() bool { return d.assignment.trial != nil || d.inRoll.trial != nil }
