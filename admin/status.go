package admin

import (
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Status is the answer to GET /api/v1/status. Times are RFC 3339 in UTC, durations are seconds.
type Status struct {
	Cluster    Cluster    `json:"cluster"`
	Replica    Self       `json:"replica"`
	Replicas   []Replica  `json:"replicas"`
	Problems   []Problem  `json:"problems"`
	LastChange *Change    `json:"last_change"`
	Workers    WorkerSums `json:"workers"`
	Traffic    Traffic    `json:"traffic"`

	At    *Moment  `json:"at,omitempty"`    // if an earlier moment was asked for
	Notes []string `json:"notes,omitempty"` // about an earlier moment: what is not certain
}

// Cluster is what the replicas have in common.
type Cluster struct {
	ID               string     `json:"id"`
	Leader           string     `json:"leader"` // name; "" if there is none
	Term             uint64     `json:"term"`
	Voters           int        `json:"voters"`
	WantedVoters     int        `json:"wanted_voters"`
	FailureTolerance int        `json:"failure_tolerance"`
	Healthy          bool       `json:"healthy"`
	LeaderSince      *time.Time `json:"leader_since"`
	Forming          *Forming   `json:"forming,omitempty"` // nil once the replica belongs to a cluster
}

// Forming is what a replica waits for that belongs to no cluster yet.
type Forming struct {
	Found    int          `json:"found"`    // replicas that could form a cluster, this one included
	Expected int          `json:"expected"` // cluster.bootstrap_expect
	Why      string       `json:"why"`
	Silent   []SilentSeed `json:"silent"` // addresses of cluster.join at which no replica answers
}

// SilentSeed is an address of cluster.join, and why no replica answers there.
type SilentSeed struct {
	Address string `json:"address"`
	Why     string `json:"why"`
}

// Self is the replica that answers.
type Self struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"`
	Role         string    `json:"role"` // leader, follower, candidate, non-voter
	Voter        bool      `json:"voter"`
	Version      string    `json:"version"`
	StartedAt    time.Time `json:"started_at"`
	Ready        bool      `json:"ready"`
	AppliedIndex uint64    `json:"applied_index"` // of the state by which it routes
	CommitIndex  uint64    `json:"commit_index"`
	LastIndex    uint64    `json:"last_index"`
	FirstIndex   uint64    `json:"first_index"`
	StateHash    string    `json:"state_hash"`
	Addresses    Addresses `json:"addresses"`
}

// Addresses are where a replica listens.
type Addresses struct {
	Traffic []string `json:"traffic,omitempty"`
	MCMP    []string `json:"mcmp,omitempty"`
	Admin   string   `json:"admin,omitempty"`
	Cluster string   `json:"cluster,omitempty"`
	Gossip  string   `json:"gossip,omitempty"`
}

// Replica is one member of the cluster, also the one that answers.
type Replica struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"`
	Role         string    `json:"role"`
	Voter        bool      `json:"voter"`
	Reachable    bool      `json:"reachable"`
	Ready        bool      `json:"ready"`
	LastContact  float64   `json:"last_contact"` // seconds
	AppliedIndex uint64    `json:"applied_index"`
	StateHash    string    `json:"state_hash"`
	Version      string    `json:"version"`
	Addresses    Addresses `json:"addresses"`

	UnreachableWorkers int `json:"unreachable_workers"` // how many workers it cannot reach
}

// Problem is something an operator should know.
type Problem struct {
	Code    string    `json:"code"` // of internal/base/problem; programs can rely on it
	Replica string    `json:"replica"`
	Detail  string    `json:"detail"`
	Since   time.Time `json:"since"`

	Summary string `json:"summary,omitempty"` // a short form of Detail for the headline, if the problem has one

	// The first application that it is about, and a host by which users ask for it.
	Context string `json:"context,omitempty"`
	Alias   string `json:"alias,omitempty"`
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

// WorkerSums are numbers of what is registered.
type WorkerSums struct {
	Total    int `json:"total"`
	Usable   int `json:"usable"`
	Contexts int `json:"contexts"` // of all workers: one that two workers have counts twice

	Applications int `json:"applications"` // the same, counted once

	Trouble []WorkerTrouble `json:"trouble,omitempty"`
	Holds   []Intent        `json:"holds,omitempty"`
}

// WorkerTrouble is a worker that some replica cannot reach, or that is slow.
type WorkerTrouble struct {
	Route  string `json:"route"`
	Status string `json:"status"`
	Why    string `json:"why"`
}

// Traffic is that of the replica that answers.
type Traffic struct {
	Requests          uint64            `json:"requests"`
	InFlight          int64             `json:"in_flight"`
	ClientConnections int64             `json:"client_connections"`
	Status            map[string]uint64 `json:"status"` // 2xx, 3xx, 4xx, 5xx
}

// Workers is the body of GET /api/v1/workers.
type Workers struct {
	Index   uint64   `json:"index"`
	Workers []Worker `json:"workers"`
	Away    []Away   `json:"away,omitempty"`

	Refused      []RefusedWorker `json:"refused,omitempty"`
	Applications []Intent        `json:"applications,omitempty"` // that all workers drain or hold

	AnyHost bool `json:"any_host,omitempty"` // shared.use_alias is false: users find an application at any host

	At    string   `json:"at,omitempty"`    // time of the state, if an earlier one was asked for
	Notes []string `json:"notes,omitempty"` // about an earlier state: what is not certain
}

// RefusedWorker is one that some replica has refused in the last 10 minutes, and not accepted since.
type RefusedWorker struct {
	Worker string    `json:"worker"` // "" if it has no name
	Source string    `json:"source"`
	Why    string    `json:"why"`
	Since  time.Time `json:"since"`
}

// Away is an Intent for a worker that is not registered now. When the worker comes back, it still counts.
type Away = Intent

// Intent is an operator's drain or hold of a worker, of one of its contexts, or of an application on all workers.
type Intent struct {
	Route   string `json:"route"`           // "": all workers, also those that register later
	Context string `json:"context"`         // "": the whole worker
	Alias   string `json:"alias,omitempty"` // of an application on all workers: only this host
	Hold    Hold   `json:"hold"`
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
	Status       string          `json:"status"` // one of the states of a worker in docs/routing.md
	Hold         *Hold           `json:"hold"`
	Contexts     []Context       `json:"contexts"`
	Elected      uint64          `json:"elected"` // requests sent by the replica that answers
	RegisteredAt time.Time       `json:"registered_at"`
	ChangedAt    time.Time       `json:"changed_at"`
	Source       string          `json:"source"`
	Reachable    map[string]bool `json:"reachable"` // by replica name
	Why          string          `json:"why"`
	Usable       bool            `json:"usable"` // it gets new sessions; a standby worker when no other one is usable
	Missing      []Missing       `json:"missing,omitempty"`

	Fixed         bool   `json:"fixed,omitempty"`          // an operator has registered it
	SessionCookie string `json:"session_cookie,omitempty"` // of a fixed one: the cookie that quorate sets
}

// Address is the URL at which the proxy reaches the worker: ajp://10.0.1.21:8009.
func (w *Worker) Address() string {
	return w.Type + "://" + net.JoinHostPort(strings.Trim(w.Host, "[]"), strconv.Itoa(w.Port))
}

// Missing are applications and host names of a worker that a limit keeps out.
type Missing struct {
	Names []string  `json:"names"` // the first ones
	Limit string    `json:"limit"` // "shared.limits.contexts_per_worker is reached"
	Since time.Time `json:"since"`
}

// String is a line for people.
func (m Missing) String() string {
	return strings.Join(m.Names, ", ") + " missing: " + m.Limit
}

// UnmarshalJSON also reads what a replica of an older version sends. It has no "usable":
// that follows from the status and the contexts.
func (w *Worker) UnmarshalJSON(b []byte) error {
	type fields Worker // without this method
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

// Hold is what an operator wants of a worker or context.
type Hold struct {
	Mode   string    `json:"mode"` // drain, hold
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`

	AllWorkers bool `json:"all_workers,omitempty"` // of an application on all workers: only its own release ends it
}

// Context is an application on a worker's vhost.
type Context struct {
	Aliases   []string `json:"aliases"`                // the first MostAliases
	More      int      `json:"more_aliases,omitempty"` // how many there are besides
	Path      string   `json:"path"`
	Status    string   `json:"status"` // as the worker last said
	Hold      *Hold    `json:"hold"`
	Effective string   `json:"effective"` // the stricter of the worker's status and the holds
	Requests  int64    `json:"requests"`  // in flight on the replica that answers
}

// MostAliases is how many aliases a Context has. A worker may have thousands, and as many contexts.
const MostAliases = 100

// Hosts lists the first aliases for people.
func (c *Context) Hosts() string {
	const most = 5
	if len(c.Aliases)+c.More <= most {
		return strings.Join(c.Aliases, ",")
	}
	return strings.Join(c.Aliases[:most], ",") + " and " + strconv.Itoa(len(c.Aliases)+c.More-most) + " more"
}

// Findings is the body of GET /api/v1/doctor.
type Findings struct {
	Findings []Finding `json:"findings"`
}

// Finding is what one check of `quorate doctor` found.
type Finding struct {
	Result string `json:"result"` // ok, warn, fail
	What   string `json:"what"`   // "data directory"
	Detail string `json:"detail"`
}
