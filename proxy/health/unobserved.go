package health

import "github.com/quorate/quorate/internal/worker/restartgate"

// A replica that has been down may have missed a worker's restart, so it sends the worker no
// requests until it has a STATUS. Nothing says that the worker has failed, and a peer usually
// supplies that STATUS at once. Until a check fails or the proof is overdue, the worker is
// therefore reported as unchecked rather than unreachable.

const unobservedProblem = "is not known to have sent STATUS since this replica was down, so another server may have its address"

// errUnobserved is the error of a worker that is reported as unchecked.
var errUnobserved = &AnswerError{problem: unobservedProblem}

// errStillUnobserved replaces it once the address has responded for restartgate.MaxWait.
var errStillUnobserved = awaitingError{&AnswerError{problem: "accepts connections, but " + unobservedProblem}}

// RecordUnobserved keeps the worker out of service until it has shown who it is. Call it after a
// downtime of the replica, before it accepts requests.
func (w *Worker) RecordUnobserved() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.restart.RecordUnobserved() {
		w.markSuspect(errUnobserved)
	}
}

// isUnjudged reports whether the replica's downtime is all that keeps the worker out of service.
// w.mu must be held.
func (w *Worker) isUnjudged() bool { return w.err == errUnobserved }

// unobservedError is waitError for a gate that is closed without a refusal. w.mu must be held.
func (w *Worker) unobservedError() error {
	if w.isUnjudged() && w.checker.Now().Sub(w.restart.RespondsSince()) < restartgate.MaxWait {
		return errUnobserved
	}
	return errStillUnobserved
}
