package raftnode

import (
	"time"

	"github.com/quorate/quorate/fsm"
)

// Report is what a replica tells the others each second through the cluster port. Config.Report
// fills in traffic and workers, the Replica the rest. Durations are in milliseconds.
type Report struct {
	Ready       bool              `json:"ready"`
	Addresses   Addresses         `json:"addresses"`
	InFlight    []InFlight        `json:"in_flight,omitempty"`   // only what is above 0
	Heard       []Heard           `json:"heard,omitempty"`       // STATUS received by this replica
	Draining    []Draining        `json:"draining,omitempty"`    // all that operators took out of service
	Unreachable []fsm.JVMRoute    `json:"unreachable,omitempty"` // workers this replica does not reach
	Unchecked   []fsm.JVMRoute    `json:"unchecked,omitempty"`   // workers of which it does not know that yet
	Shared      map[string]string `json:"shared,omitempty"`      // the `shared` keys that its file sets, with their values

	LostFor map[fsm.JVMRoute]int64 `json:"lost_for_ms,omitempty"` // for how long this replica has not reached the workers in Unreachable

	Refused []Refused `json:"refused,omitempty"` // workers that this replica has refused lately

	Saturated []SaturatedPool `json:"saturated,omitempty"` // connection pools of this replica that are full

	Certificates map[string]time.Time `json:"certificates,omitempty"` // those that end soon, by file, with their end

	ID        string    `json:"id"`
	Name      string    `json:"name"`
	ClusterID string    `json:"cluster_id"` // "" while it belongs to none
	Secrets   []string  `json:"secrets"`    // as Secret.String prints them: the first is used, all are accepted
	Promise   *Promise  `json:"promise,omitempty"`
	Expect    int       `json:"expect"` // its cluster.bootstrap_expect
	Version   string    `json:"version"`
	Schema    uint16    `json:"schema"` // newest version of entries it can read
	StartedAt time.Time `json:"started_at"`
	Clock     int64     `json:"clock_ms"`           // its time when it made this report, Unix ms
	Moved     *Moved    `json:"moved,omitempty"`    // the last time that an operator moved the leadership through this replica
	Resigned  bool      `json:"resigned,omitempty"` // it does not want to lead any more
	Stopping  bool      `json:"stopping,omitempty"`
	Role      string    `json:"role"`                   // leader, follower, candidate, non-voter
	LeadsFor  int64     `json:"leads_for_ms,omitempty"` // of the leader: time since its election
	Trouble   []Problem `json:"trouble,omitempty"`      // what only this replica can see: its disk

	// Of the state that routes. After a start without a leader that is the boot state, whose
	// entries may not all have committed. Boot is then true, and the hash proves nothing.
	AppliedIndex uint64 `json:"applied_index"`
	StateHash    string `json:"state_hash"`
	Boot         bool   `json:"boot,omitempty"`
}

// Moved says that somebody has made a replica the leader.
type Moved struct {
	Leader string `json:"leader"` // its name
	Term   uint64 `json:"term"`   // in which it leads
	By     string `json:"by"`     // cli:ops
	Reason string `json:"reason,omitempty"`
}

// Addresses are what a replica listens on, as others reach it: host:port.
type Addresses struct {
	Traffic []string `json:"traffic"`
	MCMP    []string `json:"mcmp"`
	Admin   string   `json:"admin"`
	Cluster string   `json:"cluster"`
	Gossip  string   `json:"gossip"`
}

// InFlight counts the requests of one context of one worker that are under way on one replica.
type InFlight struct {
	Route    fsm.JVMRoute `json:"route"`
	Context  fsm.Path     `json:"context"`
	Requests int          `json:"requests"`
}

// Draining says what one replica still does for a worker, or one of its contexts, that an operator
// drains or holds. If a drained worker is missing, that replica has not heard of the drain yet.
type Draining struct {
	Route    fsm.JVMRoute `json:"route"`
	Context  fsm.Path     `json:"context"` // "" the whole worker
	Requests int          `json:"requests"`
	Idle     int64        `json:"idle_ms"` // since the last request ended
}

// Refused is a worker that is or may be out of service, because a replica has refused a message of it.
type Refused struct {
	Worker string `json:"worker"` // as people read it
	Source string `json:"source"`
	Why    string `json:"why"`
	Age    int64  `json:"age_ms"`
}

// SaturatedPool is a replica's connection pool for one worker that has reached its limit.
type SaturatedPool struct {
	Route fsm.JVMRoute `json:"route"`
	Limit int          `json:"limit"`
	Age   int64        `json:"age_ms"` // how long it has been saturated
}

// Heard says when a replica had a worker's last STATUS, and how far apart the last two were.
type Heard struct {
	Route  fsm.JVMRoute `json:"route"`
	Age    int64        `json:"age_ms"`
	Period int64        `json:"period_ms"` // 0: unknown
}

// Hint is a replica that gossip shows. It only says where to look for one.
type Hint struct {
	ID        string
	Name      string
	Address   string // host:port of the cluster port
	ClusterID string // "" while it belongs to none
	Ready     bool
}

// Member is one replica of the cluster's configuration.
type Member struct {
	ID          string
	Name        string // "" if it was never heard of
	Address     string // host:port of the cluster port, "" while unknown
	Self        bool   // the answering replica
	Voter       bool
	Role        string        // leader, follower, candidate, non-voter
	Reachable   bool          // from the answering replica
	LastContact time.Duration // since the last answer; -1: none since this replica started
	Error       string        // of the last try to reach it: "10.0.0.13:7300: connection refused"
	Report      Report        // the last one; if there was none, only ID is set
	ReportAge   time.Duration // since it was made; never too short
}
