package raftnode

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/drainclient"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/sessioncount"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/raftnode/internal/datadir"
)

// A Report is the status that a replica sends to its peers every second. Config.Report supplies the
// traffic and worker fields, and the Replica supplies the rest. Durations are in milliseconds.
type Report struct {
	Ready         bool              `json:"ready"`
	Addresses     Addresses         `json:"addresses"`
	InFlight      []InFlight        `json:"in_flight,omitempty"`      // in-flight request counts; zero counts are omitted
	Heard         []Heard           `json:"heard,omitempty"`          // STATUS messages received by this replica
	Draining      []Draining        `json:"draining,omitempty"`       // workers and contexts that operators have drained or held
	DrainingHosts []Draining        `json:"draining_hosts,omitempty"` // applications that are drained or held under one host name
	Unreachable   []fsm.JVMRoute    `json:"unreachable,omitempty"`    // workers that this replica cannot reach
	Unchecked     []fsm.JVMRoute    `json:"unchecked,omitempty"`      // workers whose reachability is not known yet
	Shared        map[string]string `json:"shared,omitempty"`         // the `shared` settings in this replica's configuration file

	LostFor map[fsm.JVMRoute]int64 `json:"lost_for_ms,omitempty"` // how long each worker in Unreachable has been unreachable

	Deaths []restartgate.Death `json:"deaths,omitempty"` // the workers in Unreachable that have been seen dead

	// Obstacles lists the workers that are silent or deny all requests. It is nil only if there is no report yet.
	Obstacles map[fsm.JVMRoute]eligibility.Obstacles `json:"obstacles,omitzero"`

	Refused []Refused `json:"refused,omitempty"` // workers whose messages were recently rejected

	Provisional []fsm.JVMRoute         `json:"provisional,omitempty"` // workers that it routes to although the log lacks them
	Doubts      map[fsm.JVMRoute]int64 `json:"doubts,omitempty"`      // by worker, the leader time of a change from an unidentified sender

	Saturated []SaturatedPool `json:"saturated,omitempty"` // connection pools of this replica that are full

	Queues []overload.Usage `json:"queues,omitempty"` // the applications with concurrency limits that are in use

	LocalFailures []LocalFailure `json:"local_failures,omitempty"` // files and services that this replica cannot use

	Unhealthy []Unhealthy `json:"unhealthy,omitempty"` // applications that this replica has found unhealthy on a worker

	// Applications holds the last minute's requests and errors of each context path that had requests.
	Applications []errorrate.Application `json:"applications,omitempty"`

	// Sessions has the time at which each application last showed a session, in Unix seconds.
	Sessions map[string]int64 `json:"sessions,omitempty"`

	Waiting map[string]int `json:"waiting,omitempty"` // the number of requests that wait for a worker, by application

	Unpublished []Unpublished `json:"unpublished,omitempty"` // applications that this replica's clients keep asking for in vain
	Unused      []string      `json:"unused,omitempty"`      // the applications in any replica's Unpublished that have had no users on this one

	TokensUsed map[string]time.Time `json:"tokens_used,omitempty"` // when each admin token was last used, by name

	Purges uint64 `json:"purges,omitempty"` // the number of cache purges that its requests obey

	Rollouts []errorrate.Step `json:"rollouts,omitempty"` // the outcomes of this replica's requests in each rollout

	Certificates map[string]time.Time `json:"certificates,omitempty"` // expiry times of certificates that expire soon, by file
	CRLs         map[string]time.Time `json:"crls,omitempty"`         // the same for certificate revocation lists

	// ExpiringSince has the times from which the Certificates count as expiring, by file.
	ExpiringSince map[string]time.Time `json:"expiring_since,omitempty"`

	Local *Digests `json:"local,omitempty"` // local settings that should be equal on all replicas

	TicketKeys string `json:"ticket_keys,omitempty"` // digest of the replica's TicketKeys

	ACME ACMEReport `json:"acme,omitzero"`

	ID        string           `json:"id"`
	Name      string           `json:"name"`
	Zone      string           `json:"zone,omitempty"` // its Config.Zone; see Member.Zone for the zone in effect
	ClusterID string           `json:"cluster_id"`     // empty if it belongs to no cluster
	Secrets   []string         `json:"secrets"`        // fingerprints (Secret.String); the first is used, all are accepted
	Promise   *datadir.Promise `json:"promise,omitempty"`
	Expect    int              `json:"expect"` // the replica's cluster.bootstrap_expect setting
	Version   string           `json:"version"`
	Schema    uint16           `json:"schema"` // newest log schema version that the replica supports
	StartedAt time.Time        `json:"started_at"`
	Clock     int64            `json:"clock_ms"`           // creation time of the report by its own clock, in Unix ms
	Moved     *Moved           `json:"moved,omitempty"`    // the last leadership transfer requested through this replica
	Resigned  bool             `json:"resigned,omitempty"` // the replica declines leadership
	Stopping  bool             `json:"stopping,omitempty"`
	Leaving   bool             `json:"leaving,omitempty"`      // the replica requests its removal from the leader
	Role      string           `json:"role"`                   // leader, follower, candidate, non-voter
	LeadsFor  int64            `json:"leads_for_ms,omitempty"` // time since its election; set by the leader only
	Trouble   []Problem        `json:"trouble,omitempty"`      // problems that only this replica can observe, such as disk errors

	// WriteTime is the median duration of the recent writes to the Raft log, and at least 1.
	WriteTime int64 `json:"write_time_ms,omitempty"`

	// Links holds the results of this replica's calls to the other members.
	Links []connectivity.Link `json:"links,omitempty"`

	// AppliedIndex and StateHash describe the routing state. After a restart without a leader, that
	// is the boot state, which may contain uncommitted entries. Boot is then true, and the hash
	// must not be compared.
	AppliedIndex uint64 `json:"applied_index"`
	StateHash    string `json:"state_hash"`
	Boot         bool   `json:"boot,omitempty"`
}

// sorted returns r with sorted copies of the lists that its lookup methods search. The report of a
// Member is always sorted.
func (r Report) sorted() Report {
	r.Unreachable = slices.Sorted(slices.Values(r.Unreachable))
	r.Unchecked = slices.Sorted(slices.Values(r.Unchecked))
	r.Draining = slices.SortedFunc(slices.Values(r.Draining), compareDraining)
	return r
}

func compareDraining(a, b Draining) int {
	return cmp.Or(cmp.Compare(a.Route, b.Route), cmp.Compare(a.Context, b.Context))
}

// IsUnreachable reports whether Unreachable, which must be sorted, lists the worker.
func (r *Report) IsUnreachable(route fsm.JVMRoute) bool {
	_, found := slices.BinarySearch(r.Unreachable, route)
	return found
}

// IsUnchecked reports whether Unchecked, which must be sorted, lists the worker.
func (r *Report) IsUnchecked(route fsm.JVMRoute) bool {
	_, found := slices.BinarySearch(r.Unchecked, route)
	return found
}

// DrainingOf returns the element of Draining, which must be sorted, for a worker and context, or nil.
func (r *Report) DrainingOf(route fsm.JVMRoute, p fsm.Path) *Draining {
	if i, found := slices.BinarySearchFunc(r.Draining, Draining{Route: route, Context: p}, compareDraining); found {
		return &r.Draining[i]
	}
	return nil
}

// ACMEReport describes what a replica can contribute to automatic certificates.
type ACMEReport struct {
	SecretIDs  []string `json:"secret_ids,omitempty"` // the secrets with which it can decrypt private keys
	Challenges []string `json:"challenges,omitempty"` // the challenge types that its listeners are set up for

	HasDNSProvider bool `json:"has_dns_provider,omitempty"` // its configuration has acme.dns
}

// Moved records a leadership transfer that an operator requested.
type Moved struct {
	Leader string `json:"leader"` // name of the new leader
	Term   uint64 `json:"term"`   // term of the new leader
	By     string `json:"by"`     // the requester, for example "cli:ops"
	Reason string `json:"reason,omitempty"`
}

// Addresses lists the advertised host:port addresses of a replica's listeners.
type Addresses struct {
	Traffic []string `json:"traffic"`
	MCMP    []string `json:"mcmp"`
	Admin   string   `json:"admin"`
	Metrics string   `json:"metrics,omitempty"`
	Cluster string   `json:"cluster"`
	Gossip  string   `json:"gossip"`

	TCP map[string]string `json:"tcp,omitempty"` // the balancers of the TCP listeners, by their address in Traffic
}

// InFlight is the number of in-flight requests on one replica for one context of one worker.
type InFlight struct {
	Route    fsm.JVMRoute `json:"route"`
	Context  fsm.Path     `json:"context"`
	Requests int          `json:"requests"`
}

// Draining describes the remaining traffic on one replica for a worker or context that is drained
// or held. If a report has no entry for a drained worker, that replica has not applied the drain
// yet.
type Draining struct {
	Route    fsm.JVMRoute  `json:"route"`
	Context  fsm.Path      `json:"context"`        // empty for the whole worker
	Host     string        `json:"host,omitempty"` // set only in Report.DrainingHosts
	Requests int           `json:"requests"`
	Idle     int64         `json:"idle_ms"` // time since the last request completed
	Sessions *SeenSessions `json:"sessions,omitempty"`

	Clients *[]drainclient.Client `json:"clients,omitempty"` // a pointer keeps Draining comparable
}

// SeenSessions holds the sessions that one replica has seen within their session timeout.
type SeenSessions struct {
	sessioncount.Sample
	Complete bool `json:"complete"` // the replica has observed the whole timeout
}

// Digests allows replicas to compare values without revealing them. The digests are keyed with a
// cluster secret, so nobody else can test a guess. Without a secret, they cover nothing confidential.
type Digests struct {
	Secret string            `json:"secret"` // fingerprint of that secret (Secret.String), or ""
	ByKey  map[string]string `json:"by_key"` // by configuration key
}

// Refused describes a worker that may be out of service because a replica rejected one of its MCMP
// messages.
type Refused struct {
	Worker string `json:"worker"` // display name
	Source string `json:"source"`
	Why    string `json:"why"`
	Age    int64  `json:"age_ms"`
}

// LocalFailure describes a directory, file or authentication service that a replica cannot use.
type LocalFailure struct {
	Code   string `json:"code"` // the problem code
	Detail string `json:"detail"`
	Age    int64  `json:"age_ms"` // how long it has been failing
}

// SaturatedPool is a replica's connection pool for one worker that has reached its limit.
type SaturatedPool struct {
	Route fsm.JVMRoute `json:"route"`
	Limit int          `json:"limit"`
	Age   int64        `json:"age_ms"` // how long it has been saturated
}

// Heard gives the age of a worker's last STATUS message and the interval between the last two.
type Heard struct {
	Route  fsm.JVMRoute `json:"route"`
	Age    int64        `json:"age_ms"`
	Period int64        `json:"period_ms"` // interval between the last two messages; 0 if unknown

	IsConfig bool                `json:"is_config,omitempty"` // the last message was a CONFIG
	Cadence  restartgate.Cadence `json:"cadence,omitempty"`
	RanFor   int64               `json:"ran_for_ms,omitempty"` // how long its sender is known to have run after it
}

// A Hint is a replica discovered by gossip. It supplies an address and does not imply membership.
type Hint struct {
	ID        string
	Name      string
	Address   string // host:port of the cluster port
	ClusterID string // empty if it belongs to no cluster
	Ready     bool
}

// Member is one replica of the cluster's configuration.
type Member struct {
	ID          string
	Name        string // empty if unknown
	Address     string // host:port of the cluster port, "" while unknown
	Zone        string // empty if it has no zone, or if ZoneUnknown is set
	ZoneUnknown bool   // there are zones, but the member has never reported to the local replica
	Self        bool   // whether this is the local replica
	Voter       bool
	Role        string        // leader, follower, candidate, non-voter
	Reachable   bool          // whether the local replica can reach it
	Stopped     bool          // it is unreachable, and has announced its shutdown or refuses connections
	LastContact time.Duration // time since the member last responded; -1 if it has not since startup
	Error       string        // last connection error, such as "10.0.0.13:7300: connection refused"
	Report      Report        // the member's latest report; if there is none, only Report.ID is set
	ReportAge   time.Duration // upper bound on the age of Report
}

// IsWitness reports whether the member is known to have no traffic listeners. A witness sends no
// requests, so its view of the workers does not matter.
func (m *Member) IsWitness() bool {
	return m.Report.Name != "" && len(m.Report.Addresses.Traffic) == 0
}

// Unpublished is an application whose clients get 404, because it is not published for their requests.
type Unpublished struct {
	Application string `json:"application"` // its identity, such as shop.example/cart
	Host        string `json:"host"`        // the name that the clients use
	Cause       string `json:"cause"`
	Remedy      string `json:"remedy"`
}
