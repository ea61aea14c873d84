package api

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/drainclient"
	"github.com/quorate/quorate/internal/textfmt"
)

// Drain is the response to POST /api/v1/workers/{route}/{drain|hold|release} and GET
// /api/v1/workers/{route}/drain. It reports the remaining traffic to the worker or context, summed
// over all replicas.
type Drain struct {
	Route       string   `json:"route"`           // the worker; empty for an application on all workers
	Context     string   `json:"context"`         // the context path; empty for an entire worker
	Alias       string   `json:"alias,omitempty"` // the host name to which a change on all workers is restricted
	Hold        *Hold    `json:"hold"`            // the drain or hold in effect; null if there is none
	InFlight    int      `json:"in_flight"`       // the requests in flight on all replicas
	Idle        float64  `json:"idle"`            // seconds since the last request completed
	Silent      []string `json:"silent"`          // the unreachable replicas, whose requests cannot be counted
	Unconfirmed []string `json:"unconfirmed"`     // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	// Partitioned lists the unreachable replicas that [appear to be running](workers.md#draining-a-worker)
	// and may still use the worker. While there is one, the drain is not complete and `idle` is 0.
	Partitioned []string `json:"partitioned,omitempty"`
	// Names lists the host names that a change on all workers covers, if it has an `alias`.
	Names []string `json:"names,omitempty"`
	// ForeignNames lists further names of the application's workers that it leaves out, because they
	// [belong to another site](workers.md#application-maintenance).
	ForeignNames []string `json:"foreign_names,omitempty"`
	// Applications lists the applications that a drain, hold or release concerns. Its dry run lists the same.
	Applications []string `json:"applications,omitempty"`
	// Unserved lists the applications that would be left without a worker for new sessions. Only a dry
	// run has it.
	Unserved []string `json:"unserved,omitempty"`
	// Impact lists the [applications](sites.md#naming-an-application) that the change would make
	// unavailable. Only a dry run has it.
	Impact []string `json:"impact,omitempty"`
	TCP    bool     `json:"tcp,omitempty"` // the target is a [TCP](tcp.md) worker or application, so `in_flight` counts open connections
	// Sessions is present if one of the applications has a
	// [`session_timeout`](workers.md#draining-a-worker).
	Sessions *DrainSessions `json:"sessions,omitempty"`
	// UntimedSessions lists the contexts that have shown sessions, but have no `session_timeout`. The drain assumes
	// 30 minutes for them.
	UntimedSessions []string `json:"untimed_sessions,omitempty"`
	// DrainedAfter is the value of `idle` at which the drain is complete: the one that is stored with it, or else the
	// [default](workers.md#draining-a-worker).
	DrainedAfter float64 `json:"drained_after"`
	// Clients lists the clients that delay the drain the longest. It is omitted for the `view` and `deploy` roles.
	Clients []DrainClient `json:"clients,omitempty"`
	// Losing lists the worker's versions that stay out of service. Only the release of a worker has it.
	Losing []LosingVersion `json:"losing,omitempty"`
	// Returned is always absent, because no release returns a losing version to service.
	Returned []LosingVersion `json:"returned,omitempty"`
}

// DrainClient is a client that has recently sent a request to a draining worker, or has streams open to it.
type DrainClient = drainclient.Client

// ActiveClients returns the clients that have been idle for less than the given time.
func (d Drain) ActiveClients(idle time.Duration) []DrainClient {
	return slices.DeleteFunc(slices.Clone(d.Clients), func(c DrainClient) bool { return c.Streams == 0 && c.Idle >= idle.Seconds() })
}

// DrainedAfter is the default time without requests after which a draining worker is considered
// drained, for applications without sessions.
const DrainedAfter = time.Minute

// tcpDrainedAfter replaces DrainedAfter for TCP workers, which have no sessions beyond their connections.
const tcpDrainedAfter = 2 * time.Second

// Traffic returns the plural noun for what the target receives.
func (d Drain) Traffic() string {
	if d.TCP {
		return "connections"
	}
	return "requests"
}

// NewTraffic returns the phrase for what a drain withholds.
func (d Drain) NewTraffic() string {
	if d.TCP {
		return "new connections"
	}
	return "new sessions"
}

// DescribeInFlight returns a phrase such as "2 requests in flight" or "1 open connection".
func (d Drain) DescribeInFlight() string {
	if d.TCP {
		return textfmt.Plural(d.InFlight, "open connection", "open connections")
	}
	return textfmt.Plural(d.InFlight, "request", "requests") + " in flight"
}

// DescribeClient returns a phrase for one of d.Clients.
func (d Drain) DescribeClient(c DrainClient) string {
	if d.TCP && c.Streams > 0 {
		return c.Address + ", " + textfmt.Plural(c.Streams, "open connection", "open connections")
	}
	return c.String()
}

// Over reports whether the drain is complete: no request is in flight, and none has been for at
// least the given idle time. That is unknown while a replica is partitioned.
func (d Drain) Over(idle time.Duration) bool {
	return len(d.Partitioned) == 0 && d.InFlight == 0 && Seconds(d.Idle) >= idle
}

func Seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// WorkerDrainRequest selects the drain of a worker.
type WorkerDrainRequest struct {
	Route   string `path:"route" json:"-"`    // the worker
	Context string `query:"context" json:"-"` // selects the drain of one of its applications
	Alias   string `query:"alias" json:"-"`   // selects the drain under this host name
}

// ApplicationDrainRequest selects the drain of an application on all workers.
type ApplicationDrainRequest struct {
	Context string `query:"context" json:"-" required:"true"` // the [application](sites.md#naming-an-application)
	Alias   string `query:"alias" json:"-"`                   // selects the drain under this host name
}

// IntentRequest is the request for a drain, hold or release.
type IntentRequest struct {
	DryRun bool `query:"dry_run" json:"-"`

	Context string `json:"context,omitempty"` // one [application](sites.md#naming-an-application); required without a worker
	Alias   string `json:"alias,omitempty"`   // selects the application with this host name; requires a context
	Reason  string `json:"reason,omitempty"`  // one line of text for the history, which `quorate workers` also shows
	Page    string `json:"page,omitempty"`    // the text of the maintenance page; only for an application on all workers

	// AllNames lets a change on all workers without a host name affect every site that has the context path.
	AllNames bool `json:"all_names,omitempty"`

	// Timeout makes a drain wait up to this many seconds until it is complete. By default, the response is
	// immediate.
	Timeout float64 `json:"timeout,omitempty"`
	// Idle is the number of seconds without requests after which a drain is complete. It is stored with the drain.
	// With 0, a repeated drain keeps its idle time, and a new one has the [default](workers.md#draining-a-worker).
	// With 0.001, a drain waits only for the requests in flight.
	Idle float64 `json:"idle,omitempty"`

	// Keep makes the drain or hold of a worker fail with 409 if an application would have fewer available
	// workers than this.
	Keep       int      `json:"keep,omitempty"`
	Without    []string `json:"without,omitempty"`     // workers that Keep and a dry run must not count as available
	WorkerOnly bool     `json:"worker_only,omitempty"` // for a release: keeps the drains and holds of the worker's applications

	// ForZone marks the change of a worker or its context as part of the [maintenance of its zone](data-centers.md#planned-maintenance-of-a-zone).
	// Such a release keeps an operator's drain or hold that lacks the mark.
	ForZone bool `json:"for_zone,omitempty"`
}

// WorkerIntentRequest is the request for a drain, hold or release of one worker.
type WorkerIntentRequest struct {
	Route string `path:"route" json:"-"` // the worker
	IntentRequest
}

// MaxWait is the longest timeout or idle time of a drain, in seconds. It is far from overflowing a time.Duration.
const MaxWait = 1_000_000_000

// MaxKeep is the largest value of keep. It exceeds any number of workers.
const MaxKeep = 1_000_000

// Validate returns an InvalidRequestError for values that would otherwise be ignored, resulting in
// a different change than intended.
func (q *IntentRequest) Validate() error {
	switch {
	case q.Alias != "" && q.Context == "":
		return InvalidField("context", "alias requires a context")
	case q.Keep < 0 || q.Keep > MaxKeep:
		return InvalidField("keep", "keep is %d: must be 0 to %d", q.Keep, MaxKeep)
	case q.Timeout < 0 || q.Timeout > MaxWait:
		return InvalidField("timeout", "timeout is %v: must be 0 to %d seconds", q.Timeout, MaxWait)
	case q.Idle < 0 || q.Idle > MaxWait:
		return InvalidField("idle", "idle is %v: must be 0 to %d seconds", q.Idle, MaxWait)
	}
	return checkReason(q.Reason)
}

// Selector returns the selector of q, once resolve has accepted it.
func (q *IntentRequest) Selector() appid.ID {
	return appid.ID{Host: q.Alias, Path: fsm.Path(q.Context)}
}

// Waits reports whether the response waits for the end of the drain.
func (q *IntentRequest) Waits() bool { return q.Timeout > 0 }
