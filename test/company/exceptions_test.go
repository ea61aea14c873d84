package company

// An exception is a situation in which the model accepts more than one result.
// Each is a known limitation, or intended behavior that the manual describes.
type exception string

const (
	// A request does not show a cookie's path. A visitor who has a session on a worker with both applications
	// therefore counts as a session of either.
	// See docs/rollouts.md#workers-with-several-applications.
	sharedWorkerCookie exception = "the cookie of a shared worker"
	// The release of a domain lists an absent worker instead of releasing it, if quorate cannot tell
	// whether the worker belongs to the domain. See docs/workers.md#managing-workers.
	absentDuringRelease exception = "a worker that is absent during a release"
	// The maintenance of one host name leaves a worker with further names in service, so `release --wait` succeeds.
	// See docs/aliases.md#sites-by-alias.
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
