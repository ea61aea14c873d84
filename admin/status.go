package admin

import (
	"cmp"
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/overload"
	"github.com/quorate/quorate/internal/base/problem"
)

// Status is the response to GET /api/v1/status. Times are RFC 3339 in UTC, and durations are in
// seconds.
type Status struct {
	Cluster    Cluster    `json:"cluster"`
	Replica    Self       `json:"replica"`
	Replicas   []Replica  `json:"replicas"`
	Problems   []Problem  `json:"problems"`
	Notices    []string   `json:"notices,omitempty"` // things to know that are not problems
	LastChange *Change    `json:"last_change"`
	Workers    WorkerSums `json:"workers"`
	Traffic    Traffic    `json:"traffic"`

	FloatingIPs  []FloatingIP     `json:"floating_ips,omitempty"`
	Certificates []Certificate    `json:"certificates,omitempty"`
	Rollouts     []Rollout        `json:"rollouts,omitempty"`
	Concurrency  []overload.Usage `json:"concurrency,omitempty"` // the applications with limits, on all reachable replicas

	At    *Moment  `json:"at,omitempty"`    // set for a historical status
	Notes []string `json:"notes,omitempty"` // caveats about a historical status
}

// Cluster is the cluster-wide part of the status.
type Cluster struct {
	ID               string     `json:"id"`
	Leader           string     `json:"leader"` // name of the leader; empty if there is none
	Term             uint64     `json:"term"`
	Voters           int        `json:"voters"`
	WantedVoters     int        `json:"wanted_voters"`
	FailureTolerance int        `json:"failure_tolerance"`
	Healthy          bool       `json:"healthy"`
	LeaderSince      *time.Time `json:"leader_since"`
	Schema           uint16     `json:"schema,omitempty"`  // the version of the log schema
	Forming          *Forming   `json:"forming,omitempty"` // nil once the replica belongs to a cluster
}

// Forming describes the bootstrap progress of a replica that has not joined a cluster yet.
type Forming struct {
	Found    int          `json:"found"`    // replicas that could form a cluster, this one included
	Expected int          `json:"expected"` // cluster.bootstrap_expect
	Why      string       `json:"why"`
	Silent   []SilentSeed `json:"silent"` // addresses in cluster.join at which no replica responds
}

// SilentSeed is an unresponsive address in cluster.join, with the error.
type SilentSeed struct {
	Address string `json:"address"`
	Why     string `json:"why"`
}

// Self describes the responding replica.
type Self struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"`
	Role         string    `json:"role"` // leader, follower, candidate or non-voter
	Voter        bool      `json:"voter"`
	Version      string    `json:"version"`
	StartedAt    time.Time `json:"started_at"`
	Ready        bool      `json:"ready"`
	AppliedIndex uint64    `json:"applied_index"` // index of the state used for routing
	CommitIndex  uint64    `json:"commit_index"`
	LastIndex    uint64    `json:"last_index"`
	FirstIndex   uint64    `json:"first_index"`
	StateHash    string    `json:"state_hash"`
	Addresses    Addresses `json:"addresses"`
}

// Addresses holds the listen addresses of a replica.
type Addresses struct {
	Traffic []string `json:"traffic,omitempty"`
	MCMP    []string `json:"mcmp,omitempty"`
	Admin   string   `json:"admin,omitempty"`
	Metrics string   `json:"metrics,omitempty"`
	Cluster string   `json:"cluster,omitempty"`
	Gossip  string   `json:"gossip,omitempty"`
}

// Replica describes a cluster member, which can be the responding replica.
type Replica struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"`
	Role         string    `json:"role"`
	Voter        bool      `json:"voter"`
	Reachable    bool      `json:"reachable"`
	Ready        bool      `json:"ready"`
	LastContact  float64   `json:"last_contact"` // seconds since the last contact; -1 if there has been none
	AppliedIndex uint64    `json:"applied_index"`
	StateHash    string    `json:"state_hash"`
	Version      string    `json:"version"`
	Addresses    Addresses `json:"addresses"`

	UnreachableWorkers int `json:"unreachable_workers"` // number of workers it cannot reach
}

// Problem is a condition that needs an operator's attention.
type Problem struct {
	Code    string    `json:"code"` // stable code from internal/base/problem
	Replica string    `json:"replica"`
	Detail  string    `json:"detail"`
	Since   time.Time `json:"since"`

	Summary string `json:"summary,omitempty"` // optional short form of Detail for the status line

	// Context and Alias identify the first affected application and one of its host names. In the
	// problem of an ACME certificate, Alias is the certificate's host.
	Context string `json:"context,omitempty"`
	Alias   string `json:"alias,omitempty"`

	Worker string `json:"worker,omitempty"` // set if the problem concerns one worker
}

// Advice returns the remedy for one of the problems of s, in Markdown. Its commands name the replica,
// worker and application as far as s knows them. Without a leader, it omits steps that require one.
func (s *Status) Advice(p Problem) string {
	names := problem.Names{Replica: p.Replica, Worker: p.Worker, Context: p.Context, Alias: p.Alias}
	if u := s.Workers.unavailableFor(p); u != nil {
		names.OneSite = u.Partial && slices.Contains(u.Hosts, p.Alias)
		for _, worker := range u.Workers {
			hold := s.Workers.holdOn(worker, p.Context)
			if hold == nil {
				names.Worker = cmp.Or(names.Worker, worker)
			} else if names.HeldWorker == "" {
				names.HeldWorker, names.HeldContext = hold.Route, hold.Context
			}
		}
		names.Worker = cmp.Or(names.Worker, names.HeldWorker)
	}
	return names.Fill(problem.Of(p.Code).Markdown(s.Cluster.Leader != ""))
}

// unavailableFor returns the first application of a no_usable_worker problem, or nil.
func (w *WorkerSums) unavailableFor(p Problem) *Unavailable {
	if p.Code != problem.NoUsableWorker {
		return nil
	}
	for i, u := range w.Unavailable {
		sameHost := p.Alias == "" || len(u.Hosts) == 0 || slices.Contains(u.Hosts, p.Alias)
		if u.Context == p.Context && u.Replica == p.Replica && sameHost {
			return &w.Unavailable[i]
		}
	}
	return nil
}

// holdOn returns the drain or hold of a worker or of its context with the given path, or nil.
func (w *WorkerSums) holdOn(worker, path string) *Intent {
	for i, h := range w.Holds {
		if h.Route == worker && (h.Context == "" || h.Context == path) {
			return &w.Holds[i]
		}
	}
	return nil
}

// Change is the last command that changed the state.
type Change struct {
	Index   uint64    `json:"index"`
	Time    time.Time `json:"time"`
	Op      string    `json:"op"`
	Route   string    `json:"route"`
	Context string    `json:"context"`
	Replica string    `json:"replica"`
	Detail  string    `json:"detail"`
}

// WorkerSums summarizes the registered workers.
type WorkerSums struct {
	Total    int `json:"total"`
	Usable   int `json:"usable"`
	Contexts int `json:"contexts"` // summed over all workers

	Applications int `json:"applications"` // distinct applications, regardless of how many workers run them

	Trouble []WorkerTrouble `json:"trouble,omitempty"`
	Holds   []Intent        `json:"holds,omitempty"`

	Weights map[string]*Weight `json:"weights,omitempty"` // weight overrides, by route

	Outages     []Outage      `json:"outages,omitempty"`
	Shortages   []Shortage    `json:"shortages,omitempty"`
	Unavailable []Unavailable `json:"unavailable,omitempty"`

	// Failing lists the applications that have the problem application_failing, sorted by path.
	Failing []FailingApplication `json:"failing,omitempty"`
}

// FailingApplication is an application whose workers fail too many requests. Its figures cover the last
// 45 to 60 seconds, and are summed over the reachable replicas.
type FailingApplication struct {
	// Context is the context path. Requests are counted by path, on all virtual hosts.
	Context string `json:"context"`
	// Requests is the number of completed requests.
	Requests uint64 `json:"requests"`
	// Errors is the number of 5xx responses that a worker sent, or caused by its failure to respond.
	Errors uint64 `json:"errors"`
	// Workers lists the workers that caused the latest errors.
	Workers []string `json:"workers"`
	// Since is when the responding replica first found the application failing.
	Since time.Time `json:"since"`
}

// WorkerTrouble is a worker that some replica cannot reach, or that is slow.
type WorkerTrouble struct {
	Route  string `json:"route"`
	Status string `json:"status"`
	Why    string `json:"why"`
}

// Traffic holds the traffic counters of the responding replica.
type Traffic struct {
	Requests          uint64            `json:"requests"`
	InFlight          int64             `json:"in_flight"`
	ClientConnections int64             `json:"client_connections"`
	Status            map[string]uint64 `json:"status"` // response counts by status class: 2xx, 3xx, 4xx, 5xx
}

// Workers is the response to GET /api/v1/workers.
type Workers struct {
	Index   uint64   `json:"index"`
	Workers []Worker `json:"workers"`
	Away    []Away   `json:"away,omitempty"`

	AwayWeights map[string]*Weight `json:"away_weights,omitempty"` // weight overrides of unregistered workers, by route

	Refused      []RefusedWorker `json:"refused,omitempty"`
	Applications []Intent        `json:"applications,omitempty"` // applications drained or held on all workers

	Outages     []Outage      `json:"outages,omitempty"`
	Shortages   []Shortage    `json:"shortages,omitempty"`
	Unavailable []Unavailable `json:"unavailable,omitempty"`

	FloatingIPs []FloatingIP `json:"floating_ips,omitempty"` // set only by `quorate replay state`
	VacantHosts []string     `json:"vacant_hosts,omitempty"` // remembered host names without a worker; set only for a past state
	Rollouts    []Rollout    `json:"rollouts,omitempty"`     // without the figures of a step in progress

	AnyHost bool `json:"any_host,omitempty"` // shared.use_alias is false, so applications match any host

	At    string   `json:"at,omitempty"`    // time of the state, for a historical query
	Notes []string `json:"notes,omitempty"` // caveats about a historical state
}

// RefusedWorker is a worker whose registration a replica rejected in the last 10 minutes and has
// not accepted since.
type RefusedWorker struct {
	Worker string    `json:"worker"` // empty if the worker sent no name
	Source string    `json:"source"`
	Why    string    `json:"why"`
	Since  time.Time `json:"since"`
}

// Away is an Intent for a worker that is not currently registered. It applies again when the worker
// re-registers.
type Away = Intent

// Intent is an operator's drain or hold of a worker, of one of its contexts, or of an application on all workers.
type Intent struct {
	Route   string `json:"route"`           // empty for all workers, including those that register later
	Context string `json:"context"`         // empty for the entire worker
	Alias   string `json:"alias,omitempty"` // limits a hold on all workers to this host
	Hold    Hold   `json:"hold"`
	Domain  string `json:"domain,omitempty"` // the last domain of a worker that is not registered, if it is still known
}

// Worker is one registered application server.
type Worker struct {
	Route        string          `json:"route"`
	Balancer     string          `json:"balancer"`
	Domain       string          `json:"domain"`
	Type         string          `json:"type"`
	Host         string          `json:"host"`
	Port         int             `json:"port"`
	Load         int             `json:"load"`
	Status       string          `json:"status"` // one of the worker states in docs/routing.md
	Hold         *Hold           `json:"hold"`
	Contexts     []Context       `json:"contexts"`
	Elected      uint64          `json:"elected"` // requests that the responding replica sent to the worker
	RegisteredAt time.Time       `json:"registered_at"`
	ChangedAt    time.Time       `json:"changed_at"`
	Source       string          `json:"source"`
	Reachable    map[string]bool `json:"reachable"` // by replica name, whether that replica can reach the worker
	Why          string          `json:"why"`
	Usable       bool            `json:"usable"` // accepts new sessions; a standby worker does so only as a last resort
	Missing      []Missing       `json:"missing,omitempty"`

	Weight    *Weight        `json:"weight,omitempty"`     // nil without an override
	SlowStart map[string]int `json:"slow_start,omitempty"` // current weight in percent of each context in slow start

	Fixed         bool   `json:"fixed,omitempty"`          // a static worker, registered by an operator
	SessionCookie string `json:"session_cookie,omitempty"` // affinity cookie that quorate sets for a static worker
}

// Address returns the URL at which the proxy reaches the worker, such as ajp://10.0.1.21:8009.
func (w *Worker) Address() string {
	return w.Type + "://" + net.JoinHostPort(strings.Trim(w.Host, "[]"), strconv.Itoa(w.Port))
}

// Missing lists the applications and host names of a worker that were rejected because they exceed
// a limit.
type Missing struct {
	Names []string  `json:"names"` // rejected context paths and host names; the list can be truncated
	Limit string    `json:"limit"` // for example "shared.limits.contexts_per_worker is reached"
	Since time.Time `json:"since"`
}

// String returns a human-readable, one-line description.
func (m Missing) String() string {
	return strings.Join(m.Names, ", ") + " missing: " + m.Limit
}

// UnmarshalJSON also accepts the responses of older replicas, which lack the "usable" field. It
// then derives Usable from the status and the contexts.
func (w *Worker) UnmarshalJSON(b []byte) error {
	type fields Worker // a copy of the type without methods, so that Unmarshal does not recurse
	in := struct {
		*fields
		Usable *bool `json:"usable"`
	}{fields: (*fields)(w)}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	if in.Usable != nil {
		w.Usable = *in.Usable
		return nil
	}
	enabled := slices.ContainsFunc(w.Contexts, func(c Context) bool { return c.Effective == "ENABLED" })
	w.Usable = enabled && (w.Status == "up" || w.Status == "standby")
	return nil
}

// Hold is an operator's drain or hold of a worker or context.
type Hold struct {
	Mode   string    `json:"mode"` // drain or hold
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`

	AllWorkers bool `json:"all_workers,omitempty"` // the hold applies to all workers and cannot be released for just one
}

// Context is an application on one of a worker's virtual hosts.
type Context struct {
	Aliases   []string `json:"aliases"`                // at most MostAliases host names
	More      int      `json:"more_aliases,omitempty"` // number of omitted aliases
	Path      string   `json:"path"`
	Status    string   `json:"status"` // as last reported by the worker
	Hold      *Hold    `json:"hold"`
	Effective string   `json:"effective"` // the stricter of the worker's status and the holds
	Requests  int64    `json:"requests"`  // requests in flight on the responding replica

	Health *ContextHealth `json:"health,omitempty"` // nil if no replica finds the application unhealthy on this worker
}

// MostAliases is the maximum length of Context.Aliases. It bounds the response size, because a
// worker can have thousands of aliases and as many contexts.
const MostAliases = 100

// Hosts returns an abbreviated, human-readable list of the aliases.
func (c *Context) Hosts() string {
	const limit = 5
	if len(c.Aliases)+c.More <= limit {
		return strings.Join(c.Aliases, ",")
	}
	return strings.Join(c.Aliases[:limit], ",") + " and " + strconv.Itoa(len(c.Aliases)+c.More-limit) + " more"
}

// Findings is the response to GET /api/v1/doctor.
type Findings struct {
	Findings []Finding `json:"findings"`
}

// Finding is the result of one `quorate doctor` check.
type Finding struct {
	Result string `json:"result"` // ok, warn or fail
	What   string `json:"what"`   // subject of the check, such as "data directory"
	Detail string `json:"detail"`
}
