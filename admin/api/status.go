package api

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// Status is the response to GET /api/v1/status. Times are RFC 3339 in UTC, and durations are in
// seconds.
type Status struct {
	Cluster    Cluster    `json:"cluster"`           // the cluster as a whole
	Replica    Self       `json:"replica"`           // this replica
	Replicas   []Replica  `json:"replicas"`          // all members, including this replica
	Problems   []Problem  `json:"problems"`          // the current [problems](problems.md)
	Notices    []string   `json:"notices,omitempty"` // things to know that are not problems
	LastChange *Change    `json:"last_change"`       // the latest change; null if there has been none since this replica started
	Workers    WorkerSums `json:"workers"`           // a summary of the workers and applications
	Traffic    Traffic    `json:"traffic"`           // the counters of this replica

	// Clients says whether [clients are being served](problems.md#clients-and-cluster): `served`, `affected`, `failing`,
	// `maintenance` or `no_workers`. It is absent for an earlier time if the history does not show it.
	Clients string `json:"clients,omitempty"`

	Zones *Zones `json:"zones,omitempty"` // the zones; absent without `shared.zones`

	FloatingIPs  []FloatingIP      `json:"floating_ips,omitempty"`  // the floating IP addresses
	Certificates []Certificate     `json:"certificates,omitempty"`  // the TLS certificates
	Rollouts     []Rollout         `json:"rollouts,omitempty"`      // the rollouts
	LiveVersions []LiveVersion     `json:"live_versions,omitempty"` // the results of earlier rollouts
	Rolls        []Roll            `json:"rolls,omitempty"`         // the unfinished rolling deployments
	Waiting      []WaitingRequests `json:"waiting,omitempty"`       // the requests that [wait for a worker](routing.md#waiting-for-a-worker), summed over the reachable replicas
	Concurrency  []overload.Usage  `json:"concurrency,omitempty"`   // the applications with [limits](overload.md), summed over the reachable replicas

	At    *Moment  `json:"at,omitempty"`    // the requested point in time; only with the parameter `at`
	Notes []string `json:"notes,omitempty"` // caveats about an earlier status
}

// Cluster is the cluster-wide part of the status.
type Cluster struct {
	ID               string     `json:"id"`                // the ID of the cluster
	Leader           string     `json:"leader"`            // the name of the leader; empty if there is none
	Term             uint64     `json:"term"`              // the current Raft term
	Voters           int        `json:"voters"`            // the number of voters
	WantedVoters     int        `json:"wanted_voters"`     // the number of voters that the cluster aims for
	FailureTolerance int        `json:"failure_tolerance"` // how many more voters can fail without loss of quorum
	Healthy          bool       `json:"healthy"`           // there is a leader, and no problem is marked *unhealthy*
	Sound            bool       `json:"sound"`             // like `healthy`, but ignores the problems that concern only clients or applications
	LeaderSince      *time.Time `json:"leader_since"`      // when the leader was elected; null if that is unknown
	Schema           uint16     `json:"schema,omitempty"`  // the version of the log schema
	Forming          *Forming   `json:"forming,omitempty"` // present while this replica is waiting to form or join a cluster
}

// Forming describes the bootstrap progress of a replica that has not joined a cluster yet.
type Forming struct {
	Found    int          `json:"found"`    // the number of replicas that could form a cluster, including this one
	Expected int          `json:"expected"` // the value of `cluster.bootstrap_expect`
	Why      string       `json:"why"`      // what the replica is waiting for
	Silent   []SilentSeed `json:"silent"`   // the addresses in `cluster.join` that do not respond
}

// SilentSeed is an unresponsive address in cluster.join, with the error.
type SilentSeed struct {
	Address string `json:"address"` // an item of `cluster.join`
	Why     string `json:"why"`     // the error, such as `connection refused`
}

// Self describes the responding replica.
type Self struct {
	ID           string    `json:"id"`            // the ID of the replica
	Name         string    `json:"name"`          // its name
	Role         string    `json:"role"`          // `leader`, `follower`, `candidate` or `non-voter`
	Voter        bool      `json:"voter"`         // it is a voter
	Version      string    `json:"version"`       // its version of quorate
	StartedAt    time.Time `json:"started_at"`    // when its process started
	Ready        bool      `json:"ready"`         // it passes the [readiness check](#get-healthready)
	AppliedIndex uint64    `json:"applied_index"` // the last log entry that it has applied to its routing state
	CommitIndex  uint64    `json:"commit_index"`  // the last log entry that it knows to be committed
	LastIndex    uint64    `json:"last_index"`    // the last entry of its Raft log
	FirstIndex   uint64    `json:"first_index"`   // the first entry of its Raft log
	StateHash    string    `json:"state_hash"`    // the hash of its state
	Addresses    Addresses `json:"addresses"`     // the addresses of its listeners

	OldProcesses []OldProcess `json:"old_processes,omitempty"` // those that a [restart in place](operations.md#restarting-a-replica) has replaced; the oldest comes first
}

// Addresses holds the listen addresses of a replica.
type Addresses struct {
	Traffic []string `json:"traffic,omitempty"` // for clients
	MCMP    []string `json:"mcmp,omitempty"`    // for MCMP messages from workers
	Admin   string   `json:"admin,omitempty"`   // for this API and the web console
	Metrics string   `json:"metrics,omitempty"` // for the separate metrics listener
	Cluster string   `json:"cluster,omitempty"` // for Raft and other calls between replicas
	Gossip  string   `json:"gossip,omitempty"`  // for replica discovery

	TCP map[string]string `json:"tcp,omitempty"` // the balancer of each address in `traffic` that [forwards TCP](tcp.md)
}

// AddTraffic adds a traffic listener. The balancer is "" unless it forwards TCP.
func (a *Addresses) AddTraffic(address, balancer string) {
	a.Traffic = append(a.Traffic, address)
	if balancer == "" {
		return
	}
	if a.TCP == nil {
		a.TCP = map[string]string{}
	}
	a.TCP[address] = balancer
}

// Replica describes a cluster member, which can be the responding replica.
type Replica struct {
	ID           string    `json:"id"`            // the ID of the replica
	Name         string    `json:"name"`          // its name
	Role         string    `json:"role"`          // `leader`, `follower`, `candidate` or `non-voter`
	Voter        bool      `json:"voter"`         // it is a voter
	Reachable    bool      `json:"reachable"`     // this replica can reach it
	Ready        bool      `json:"ready"`         // it passes the [readiness check](#get-healthready)
	LastContact  float64   `json:"last_contact"`  // seconds since the last contact; -1 if there has been none
	AppliedIndex uint64    `json:"applied_index"` // the last log entry that it has applied to its routing state
	StateHash    string    `json:"state_hash"`    // the hash of its state
	Version      string    `json:"version"`       // its version of quorate
	Addresses    Addresses `json:"addresses"`     // the addresses of its listeners

	UnreachableWorkers int `json:"unreachable_workers"` // the number of workers that it cannot reach

	Zone        string `json:"zone,omitempty"`         // its zone, if it has one
	ZoneUnknown bool   `json:"zone_unknown,omitempty"` // there are zones, but it has never reported to this replica, so its zone is not known
}

// Problem is a condition that needs an operator's attention.
type Problem struct {
	Code    string    `json:"code"`    // the stable [problem code](problems.md)
	Replica string    `json:"replica"` // the replica that the problem concerns, if any
	Detail  string    `json:"detail"`  // the explanation for people
	Since   time.Time `json:"since"`   // when the problem began or, if that is not known, when this replica first reported it

	Summary string `json:"summary,omitempty"` // a short form of the explanation

	Context string `json:"context,omitempty"` // the context path of the first affected application
	Alias   string `json:"alias,omitempty"`   // one of its host names, or the host of an ACME certificate
	Host    string `json:"host,omitempty"`    // the host name in its [identity](sites.md#naming-an-application), if it has one

	Application string `json:"application,omitempty"` // selects that application, and no other site, in commands
	Qualifier   string `json:"qualifier,omitempty"`   // the balancer of a deployment, if another has the same application
	Cause       string `json:"cause,omitempty"`       // the [cause](problems.md), if the code has several and it is known

	Worker string `json:"worker,omitempty"` // the worker, if the problem concerns only one
	Remedy string `json:"remedy,omitempty"` // the advice in Markdown, if it is more specific than that for the code

	Key string `json:"-"` // tells apart the problems that differ only in their text; see IsSame
}

// IsSame reports whether p and q are the same problem. Its text can change while it lasts, for example with a count.
func (p Problem) IsSame(q Problem) bool {
	identity := func(p Problem) [8]string {
		return [...]string{p.Code, p.Cause, p.Replica, p.Worker, p.Host, p.Alias, p.Context, p.Key}
	}
	return identity(p) == identity(q)
}

// Brief describes the problem in a clause for a headline.
func (p Problem) Brief() string { return cmp.Or(p.Summary, strings.TrimSpace(p.Replica+" "+p.Detail)) }

// Advice returns the remedy for one of the problems of s, in Markdown. Its commands name the replica,
// worker and application as far as s knows them. Without a leader, it omits steps that require one.
func (s *Status) Advice(p Problem) string {
	if p.Remedy != "" && s.Cluster.Leader != "" {
		return p.Remedy
	}
	names := problem.Names{Replica: p.Replica, Worker: p.Worker, Context: p.Context, Alias: cmp.Or(p.Host, p.Alias), Application: p.Application, Qualifier: p.Qualifier}
	if p.Code == problem.ReplicaUnreachable {
		names.Replica = s.RemovalName(p.Replica)
	}
	if appid.IsSiteName(p.Alias) {
		names.Alias = p.Alias
		names.Application = cmp.Or(p.Application, p.Alias+p.Context)
	}
	if u := s.Workers.unavailableFor(p); u != nil {
		if hold := s.Workers.holdOn(u); hold != nil {
			names.HeldWorker, names.HeldContext = hold.Route, hold.Alias+hold.Context
		}
	}
	return names.Fill(problem.For(p.Code, p.Cause).Markdown(s.Cluster.Leader != ""))
}

// RemovalName returns what selects the unreachable replica of that name in `quorate replicas remove`:
// the start of its ID if another replica, such as its replacement, has the same name, and otherwise the name.
func (s *Status) RemovalName(name string) string {
	named := slices.DeleteFunc(slices.Clone(s.Replicas), func(r Replica) bool { return r.Name != name })
	lost := slices.IndexFunc(named, func(r Replica) bool { return !r.Reachable })
	if len(named) < 2 || lost < 0 {
		return name
	}
	return textfmt.ShortID(named[lost].ID)
}

// unavailableFor returns the first application of a no_usable_worker problem, or nil.
func (w *WorkerSums) unavailableFor(p Problem) *Unavailable {
	if p.Code != problem.NoUsableWorker {
		return nil
	}
	for i, u := range w.Unavailable {
		sameHost := p.Alias == "" || len(u.Hosts) == 0 || slices.Contains(u.Hosts, p.Alias)
		sameApplication := u.Context == p.Context && u.Host == p.Host && sameHost
		if sameApplication && u.Replica == p.Replica {
			return &w.Unavailable[i]
		}
	}
	return nil
}

// holdOn returns a drain or hold that keeps one of an application's workers from serving it, or nil.
func (w *WorkerSums) holdOn(u *Unavailable) *Intent {
	for i, h := range w.Holds {
		sameSite := h.Alias == "" || h.Alias == cmp.Or(u.Host, appid.DefaultHost) || slices.Contains(u.Hosts, h.Alias)
		coversApplication := h.Context == "" || (h.Context == u.Context && sameSite)
		if slices.Contains(u.Workers, h.Route) && coversApplication {
			return &w.Holds[i]
		}
	}
	return nil
}

// Change is the last command that changed the state.
type Change struct {
	Index   uint64    `json:"index"`   // the log index of the change
	Time    time.Time `json:"time"`    // when it was made
	Op      string    `json:"op"`      // the [operation](#event-operations)
	Route   string    `json:"route"`   // the worker that it concerns, if any
	Context string    `json:"context"` // the context path that it concerns, if any
	Replica string    `json:"replica"` // the replica that received it
	Detail  string    `json:"detail"`  // what changed, such as `load 94 -> -1`
}

// WorkerSums summarizes the registered workers.
type WorkerSums struct {
	Total    int `json:"total"`    // the number of registered workers
	Usable   int `json:"usable"`   // how many of them are available for new sessions
	Contexts int `json:"contexts"` // the number of applications, counted once for each worker that has them

	Applications int `json:"applications"` // the number of distinct applications

	Trouble []WorkerTrouble `json:"trouble,omitempty"` // the `slow`, `suspect` and `unreachable` workers
	Holds   []Intent        `json:"holds,omitempty"`   // the drains and holds

	Unasked []string `json:"unasked,omitempty"` // the unreachable replicas that may be running and reach an `unreachable` worker

	Weights map[string]*Weight `json:"weights,omitempty"` // the weight overrides, by worker

	Outages     []Outage      `json:"outages,omitempty"`     // as in the worker list
	Shortages   []Shortage    `json:"shortages,omitempty"`   // as in the worker list
	Unavailable []Unavailable `json:"unavailable,omitempty"` // as in the worker list, but at most 1,000

	// Failing lists the applications whose workers fail too many requests, sorted by path. Each has
	// the problem `application_failing`.
	Failing []FailingApplication `json:"failing,omitempty"`
	// Affected lists the applications that are [neither fine nor failing](monitoring.md#failing-applications), sorted
	// by path. They have no problem code, and do not make the cluster unhealthy.
	Affected []FailingApplication `json:"affected,omitempty"`
}

// FailingApplication is an application that is failing or affected. Its figures cover the last
// 45 to 60 seconds, and are summed over the reachable replicas.
type FailingApplication struct {
	// Context is the context path.
	Context string `json:"context"`
	// Host is the host name in the application's [identity](sites.md#naming-an-application), if it has one.
	Host string `json:"host,omitempty"`
	// Requests is the number of requests that the reachable replicas completed in the last 45 to 60
	// seconds.
	Requests uint64 `json:"requests"`
	// Errors is the number of those that [failed](monitoring.md#outcomes).
	Errors uint64 `json:"errors"`
	// Cause is the most frequent [outcome](monitoring.md#outcomes) of the failed requests, if it is known.
	Cause outcome.Kind `json:"cause,omitempty"`
	// Workers lists the workers that caused the latest errors.
	Workers []string `json:"workers"`
	// Since is when this replica first found the application at this level.
	Since time.Time `json:"since"`
	// Primary is set if the figures cover only the [primary requests](monitoring.md#failing-applications).
	Primary bool `json:"primary,omitempty"`
	// BadMinutes is how many of the last 15 minutes had 5% failed requests or more, or abandoned requests and no
	// served one. It is absent below five.
	BadMinutes int `json:"bad_minutes,omitempty"`
}

// WorkerTrouble is a worker that some replica cannot reach, or that is slow.
type WorkerTrouble struct {
	Route  string `json:"route"`  // the name of the worker
	Status string `json:"status"` // its [state](routing.md#worker-states)
	Why    string `json:"why"`    // the explanation of the state

	Awaited bool `json:"awaited,omitempty"` // its address responds, and this replica [waits for its `STATUS`](health-checks.md#restarted-workers)
}

// Traffic holds the traffic counters of the responding replica.
type Traffic struct {
	Requests          uint64            `json:"requests"`           // the number of requests since the replica started
	InFlight          int64             `json:"in_flight"`          // the requests in flight
	ClientConnections int64             `json:"client_connections"` // the open client connections
	Status            map[string]uint64 `json:"status"`             // the number of responses, by status class: `2xx`, `3xx`, `4xx` and `5xx`
}

// Workers is the response to GET /api/v1/workers.
type Workers struct {
	Index   uint64   `json:"index"`          // the log index of the state
	Workers []Worker `json:"workers"`        // the registered workers
	Away    []Away   `json:"away,omitempty"` // the drains and holds of unregistered workers, which take effect when they register again

	AwayWeights map[string]*Weight `json:"away_weights,omitempty"` // the weight overrides of unregistered workers, by worker

	Refused      []RefusedWorker `json:"refused,omitempty"`      // the workers whose registration was rejected in the last 10 minutes
	Applications []Intent        `json:"applications,omitempty"` // the drains and holds of applications on all workers

	Outages     []Outage      `json:"outages,omitempty"`     // the applications that [lost their last worker](applications.md#outages)
	Shortages   []Shortage    `json:"shortages,omitempty"`   // the items of `shared.applications` with too few workers
	Unavailable []Unavailable `json:"unavailable,omitempty"` // the applications whose clients [cannot start a session](applications.md#availability)

	FloatingIPs  []FloatingIP  `json:"floating_ips,omitempty"`  // set only by `quorate replay state`
	VacantHosts  []string      `json:"vacant_hosts,omitempty"`  // the remembered host names that no worker had; only with the parameter `at`
	Rollouts     []Rollout     `json:"rollouts,omitempty"`      // the rollouts, without the figures of a step in progress
	LiveVersions []LiveVersion `json:"live_versions,omitempty"` // the results of earlier rollouts
	Rolls        []Roll        `json:"rolls,omitempty"`         // the unfinished rolling deployments, without their judgement; only for an earlier state

	Zones *Zones `json:"zones,omitempty"` // the workers of each zone; only for an earlier state

	AnyHost bool `json:"any_host,omitempty"` // `shared.use_alias` is false, so applications are served under any host name

	At    string   `json:"at,omitempty"`    // the time of the state; only with the parameter `at`
	Notes []string `json:"notes,omitempty"` // caveats about an earlier state, such as which workers this replica could reach
}

// RefusedWorker is a worker whose registration a replica rejected in the last 10 minutes and has
// not accepted since.
type RefusedWorker struct {
	Worker string    `json:"worker"` // the name of the worker; empty if it sent none
	Source string    `json:"source"` // the address that sent the registration
	Why    string    `json:"why"`    // why it was rejected
	Since  time.Time `json:"since"`  // the time of the latest rejection
}

// Away is an Intent for a worker that is not currently registered. It applies again when the worker
// re-registers.
type Away = Intent

// Intent is an operator's drain or hold of a worker, of one of its contexts, or of an application on all workers.
type Intent struct {
	Route   string `json:"route"`            // the worker; empty for all workers, including those that register later
	Context string `json:"context"`          // the context path; empty for the entire worker
	Alias   string `json:"alias,omitempty"`  // the host name to which a drain or hold is restricted; for one worker, set only if it has several sites at the path
	Hold    Hold   `json:"hold"`             // the drain or hold
	Domain  string `json:"domain,omitempty"` // the last domain of a worker that is not registered, if it is still known
	Zone    string `json:"zone,omitempty"`   // its last zone, if it is still known

	// OtherNames lists the further host names that a drain or hold on all workers covers. `*` stands for any that
	// leads only to this application, such as an IP address.
	OtherNames []string `json:"other_names,omitempty"`

	ListedNames bool `json:"listed_names,omitempty"` // it also covers the application's other host names, because `shared.applications` lists them together
}

// Worker is one registered application server.
type Worker struct {
	Route        string          `json:"route"`             // the name of the worker (its `JVMRoute`)
	Balancer     string          `json:"balancer"`          // its balancer
	Domain       string          `json:"domain"`            // its failover domain, if any
	Zone         string          `json:"zone,omitempty"`    // its zone, if any
	Type         string          `json:"type"`              // the type of its connector, such as `http` or `ajp`
	Host         string          `json:"host"`              // the host of its connector
	Port         int             `json:"port"`              // the port of its connector
	Load         int             `json:"load"`              // its load factor
	Status       string          `json:"status"`            // its [state](routing.md#worker-states)
	Hold         *Hold           `json:"hold"`              // the drain or hold of the entire worker; null if there is none
	Contexts     []Context       `json:"contexts"`          // its applications
	Elected      uint64          `json:"elected"`           // the number of requests that this replica has sent to it
	RegisteredAt time.Time       `json:"registered_at"`     // when it registered
	ChangedAt    time.Time       `json:"changed_at"`        // when its record last changed
	Source       string          `json:"source"`            // the sender of its registration
	Reachable    map[string]bool `json:"reachable"`         // whether each replica can reach it, by replica name
	Why          string          `json:"why"`               // the explanation of its state
	Usable       bool            `json:"usable"`            // it is [available](health-checks.md#when-a-worker-is-available) for at least one application
	Missing      []Missing       `json:"missing,omitempty"` // its aliases and applications that exceed the [registration limits](protocol.md#registration-limits)

	Unrouted []Unrouted `json:"unrouted,omitempty"` // its contexts that `shared.sites` keeps requests from

	Unasked []string `json:"unasked,omitempty"` // if no responding replica reaches it, the unreachable replicas that may be running and reach it

	Awaited bool `json:"awaited,omitempty"` // its address responds, and this replica [waits for its `STATUS`](health-checks.md#restarted-workers)

	Unobserved bool `json:"unobserved,omitempty"` // for an earlier state: no replica recorded whether it was reachable, so `status` and `usable` reflect only its registration

	Provisional bool `json:"provisional,omitempty"` // only this replica routes to it; see [provisional workers](cluster.md#provisional-workers)

	Weight    *Weight        `json:"weight,omitempty"`     // its [weight override](routing.md#weight-override)
	SlowStart map[string]int `json:"slow_start,omitempty"` // the current weight in percent of each context in [slow start](applications.md#slow-start)

	Fixed          bool   `json:"fixed,omitempty"`           // it is a [static worker](workers.md#static-workers)
	AffinityCookie string `json:"affinity_cookie,omitempty"` // the cookie that quorate sets for a static worker
	SessionCookie  string `json:"session_cookie,omitempty"`  // the former name of `affinity_cookie`, which the next release omits

	HasSites bool `json:"has_sites,omitempty"` // its balancer has declared sites, so `shared.use_alias` does not apply to it
}

// ShownStatus returns the status for people. It is "unknown" if it depends on observations that the history lacks.
func (w *Worker) ShownStatus() string {
	if w.Unobserved && (w.Status == "up" || w.Status == "standby") {
		return "unknown"
	}
	return w.Status
}

// Address returns the URL at which the proxy reaches the worker, such as ajp://10.0.1.21:8009.
func (w *Worker) Address() string {
	return w.Type + "://" + net.JoinHostPort(strings.Trim(w.Host, "[]"), strconv.Itoa(w.Port))
}

// Unrouted is a context of a worker that receives no requests under the listed aliases, because of shared.sites.
type Unrouted struct {
	Path    string   `json:"path"`    // the context path
	Aliases []string `json:"aliases"` // the affected aliases among the first 100 that the worker has registered
	Why     string   `json:"why"`     // the explanation for people
}

// Missing lists the applications and host names of a worker that were rejected because they exceed
// a limit.
type Missing struct {
	Names []string  `json:"names"` // the rejected context paths and host names; the list can be truncated
	Limit string    `json:"limit"` // the limit, such as `shared.limits.contexts_per_worker is reached`
	Since time.Time `json:"since"` // when the limit was exceeded
}

// String returns a human-readable, one-line description.
func (m Missing) String() string {
	return strings.Join(m.Names, ", ") + " missing: " + m.Limit
}

// Hold is an operator's drain or hold of a worker or context.
type Hold struct {
	Mode   string    `json:"mode"`   // `drain` or `hold`
	By     string    `json:"by"`     // who requested it
	Reason string    `json:"reason"` // the reason that the operator gave
	Since  time.Time `json:"since"`  // when it began

	Idle float64 `json:"idle,omitempty"` // the idle time of a drain in seconds, if an operator has chosen one

	AllWorkers bool `json:"all_workers,omitempty"` // it covers the application on all workers, and cannot be released for just one
	ByRollout  bool `json:"by_rollout,omitempty"`  // a rollout has set it before the upgrade from 0.8.0 was finalized
}

// Context is an application on one of a worker's virtual hosts.
type Context struct {
	Aliases   []string `json:"aliases"`                // the first 100 host names
	More      int      `json:"more_aliases,omitempty"` // the number of further host names
	Host      string   `json:"host,omitempty"`         // the host name in the application's [identity](sites.md#naming-an-application), if it has one
	Path      string   `json:"path"`                   // the context path
	Status    string   `json:"status"`                 // the status that the worker last reported: `ENABLED`, `DISABLED` or `STOPPED`
	Hold      *Hold    `json:"hold"`                   // the drain or hold of the application; null if there is none
	Effective string   `json:"effective"`              // the status that routing uses, which differs if a drain, a hold or the live version is stricter
	NotLive   bool     `json:"not_live,omitempty"`     // the worker does not have the [live version](rollouts.md#the-live-version)
	Requests  int64    `json:"requests"`               // the requests in flight on this replica

	// SitePath is the path of the [declared site](sites.md#sites-that-share-workers-or-paths) that the context
	// serves from outside that path. It replaces `path` in the application's identity.
	SitePath string `json:"site_path,omitempty"`

	Displaced bool `json:"displaced,omitempty"` // all of its site names belong to declared sites of other balancers

	Obstacles eligibility.Obstacles `json:"obstacles,omitzero"` // what [speaks against](health-checks.md#when-a-worker-is-available) the application on this worker

	Health *ContextHealth `json:"health,omitempty"` // present if the application is [unhealthy](health-checks.md#unhealthy-applications) on this worker
}

// MostAliases is the maximum length of Context.Aliases. It bounds the response size, because a
// worker can have thousands of aliases and as many contexts.
const MostAliases = 100

// HasHosts reports whether the context has aliases that mean something. That of a TCP worker does not.
func (c *Context) HasHosts() bool { return len(c.Aliases) > 0 && !fsm.Path(c.Path).IsTCP() }

// Hosts returns an abbreviated, human-readable list of the aliases.
func (c *Context) Hosts() string {
	const limit = 5
	if fsm.Path(c.Path).IsTCP() {
		return "-"
	}
	if len(c.Aliases)+c.More <= limit {
		return strings.Join(c.Aliases, ",")
	}
	return strings.Join(c.Aliases[:limit], ",") + " and " + strconv.Itoa(len(c.Aliases)+c.More-limit) + " more"
}

// Findings is the response to GET /api/v1/doctor.
type Findings struct {
	Findings []Finding `json:"findings"` // the results of the checks
}

// Finding is the result of one `quorate doctor` check.
type Finding struct {
	Result string `json:"result"` // `ok`, `warn` or `fail`
	What   string `json:"what"`   // the subject of the check, such as `data directory`
	Detail string `json:"detail"` // the explanation for people
}

// WaitingRequests counts the requests that wait for the workers of one application.
type WaitingRequests struct {
	Host     string `json:"host,omitempty"` // the main host name of the application
	Context  string `json:"context"`        // its context path
	Requests int    `json:"requests"`       // the number of waiting requests
}

// LaggingContexts returns the paths of the applications that lag on the worker.
func (w *Worker) LaggingContexts() []string { return w.contextsWith(eligibility.Lagging) }

// AvoidedContexts returns the paths of the applications that have just failed new sessions on the worker.
func (w *Worker) AvoidedContexts() []string { return w.contextsWith(eligibility.Avoided) }

func (w *Worker) contextsWith(obstacle eligibility.Obstacles) (paths []string) {
	for i := range w.Contexts {
		if c := &w.Contexts[i]; c.Obstacles.Has(obstacle) {
			paths = append(paths, c.Path)
		}
	}
	return paths
}

// ReplicasByName returns the members in the natural order of their names.
func (s *Status) ReplicasByName() []Replica {
	return slices.SortedFunc(slices.Values(s.Replicas), func(a, b Replica) int {
		return cmp.Or(textfmt.Natural(a.Name, b.Name), textfmt.Natural(a.ID, b.ID))
	})
}

// Lag returns the number of log entries by which r is behind the member that has applied the most.
func (s *Status) Lag(r Replica) uint64 {
	newest := slices.MaxFunc(s.Replicas, func(a, b Replica) int { return cmp.Compare(a.AppliedIndex, b.AppliedIndex) })
	return newest.AppliedIndex - r.AppliedIndex
}
