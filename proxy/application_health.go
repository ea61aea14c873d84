package proxy

import (
	"time"

	"github.com/quorate/quorate/proxy/internal/apphealth"
)

// A HealthFinding is an application that is unhealthy on one worker.
type HealthFinding = apphealth.Finding

// HealthFindings lists the applications that this replica has found unhealthy, sorted by path. The
// result is up to a second old and must not be modified.
func (p *Proxy) HealthFindings() []HealthFinding { return p.workers.applications.Findings() }

// isWorkerFault reports whether the failure counts towards the worker's error rate. Connection failures
// do not, because they make the whole worker unreachable.
func (f *attemptError) isWorkerFault() bool {
	return f.kind == failedClosed || f.kind == failedResponse || f.kind == failedTimeout
}

// minAbandonedWait is how long a client must have waited for its departure to count against the worker.
const minAbandonedWait = time.Second

// isAbandoned reports whether the client gave up on a worker that had the whole request and sent no
// response. That counts towards the worker's error rate, because the clients of a hung application
// usually leave before the response timeout.
func (x *exchange) isAbandoned(f *attemptError) bool {
	return f.kind == failedClientGone && !x.facts.PartialBody && x.timing.firstByte < 0 && !x.trip.began.IsZero() && time.Since(x.trip.began) >= minAbandonedWait
}
