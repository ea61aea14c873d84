package admin

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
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

// visibleTo returns d without the clients if the caller may not read their addresses.
func (d Drain) visibleTo(c caller) Drain {
	if roleRank[c.role] < roleRank[roleDrain] {
		d.Clients = nil
	}
	return d
}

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
	return len(d.Partitioned) == 0 && d.InFlight == 0 && secondsToDuration(d.Idle) >= idle
}

func secondsToDuration(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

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

func (s *Server) getWorkerDrain(c *call, q *WorkerDrainRequest) (Drain, error) {
	return s.drainProgress(c, q.Route, &IntentRequest{Context: q.Context, Alias: q.Alias})
}

func (s *Server) getApplicationDrain(c *call, q *ApplicationDrainRequest) (Drain, error) {
	return s.drainProgress(c, "", &IntentRequest{Context: q.Context, Alias: q.Alias})
}

// drainProgress returns the progress of a drain. An empty worker name stands for all workers.
func (s *Server) drainProgress(c *call, worker string, q *IntentRequest) (Drain, error) {
	state, err := c.latestState()
	if err != nil {
		return Drain{}, err
	}
	route := resolveRoute(state, worker)
	if err := q.resolve(state, route, fsm.OpDrain); err != nil {
		return Drain{}, err
	}
	return s.drained(c.ctx, route, q).visibleTo(c.user), nil
}

// drained returns the remaining traffic of what q selects on a worker, or on all workers.
func (s *Server) drained(ctx context.Context, route fsm.JVMRoute, q *IntentRequest) Drain {
	return s.cfg.Operate.Drained(ctx, route, q.application())
}
