package company

// An exception is a situation in which the model accepts more than one result.
// Each is a known limitation, or intended behavior that the manual describes.
type exception string

const (
	// A request does not show a cookie's path. The cookie of a worker that has both applications therefore
	// selects that worker, unless the application is held there.
	// See docs/limitations.md#deployments.
	sharedWorkerCookie exception = "the cookie of a shared worker"
	// A rollout cannot drain a worker that it has never seen, unless it has seen another of its domain. One to a
	// domain also releases the absent losers of earlier rollouts in its balancer.
	// See docs/limitations.md#deployments.
	absentDuringRollout exception = "a worker that is absent during a rollout"
	// A context stores one drain or hold. If an operator has set it, either mode can apply after a loss by name.
	// See docs/limitations.md#deployments.
	lossBehindOwnDrain exception = "a loss by name where an operator has already drained the context"
	// Releasing a worker keeps an operator's drain of a losing version, so that it outlasts the next rollout.
	// See docs/deploying.md#the-next-release.
	ownDrainOfLoser exception = "an operator's drain of a losing version, after a release of the worker"
	// A version that loses once with a drain and once with a hold stays out of service in either mode.
	// See docs/limitations.md#deployments.
	repeatedLoss exception = "two losses with different modes"
	// A release can miss a worker that is absent. The release of a losing version also opens its domain to such workers.
	// See docs/limitations.md#workers-drains-and-holds and #deployments.
	absentDuringRelease exception = "a worker that is absent during a release"
	// A restore recognizes a later rollout only by a version that has newly lost it, and has not been released.
	// See docs/limitations.md#deployments.
	untracedRollout exception = "a restore after a rollout that has left no new loser"
	// The maintenance of one host name leaves a worker with further names in service, so `release --wait` succeeds.
	// See docs/sites.md#sites-by-alias.
	maintenanceOfOneName exception = "the maintenance of one of several host names"
)

func (w *world) except(e exception) { w.counts["exception: "+string(e)]++ }

// allow extends a restriction by a second possible result.
func (w *world) allow(e exception, r *restriction, other restriction) {
	if wider := r.or(other); wider != *r {
		*r = wider
		w.except(e)
	}
}

// allowHiddenLoss is called when the loss of x no longer follows from its domain.
func (w *world) allowHiddenLoss(x *instance) {
	if x.own.most > inService && x.loss.most > inService {
		w.allow(lossBehindOwnDrain, &x.own, x.own.and(x.loss))
		w.allow(lossBehindOwnDrain, &x.loss, exactly(drained))
	}
}

// allowReleaseOfAbsentLosers is called when a rollout of a to a domain has succeeded.
func (w *world) allowReleaseOfAbsentLosers(a *application) {
	for _, x := range a.instances {
		if !x.worker.isRunning {
			w.allow(absentDuringRollout, &x.loss, x.app.lostDomains[x.worker.domain])
		}
	}
}
