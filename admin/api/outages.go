package api

import (
	"strconv"
	"time"
)

// Outage is an application that lost its last worker through a failure.
type Outage struct {
	Context  string    `json:"context"`                // the context path
	Host     string    `json:"host,omitempty"`         // the host name in the application's [identity](sites.md#naming-an-application), if it has one
	Aliases  []string  `json:"aliases"`                // the first 100 host names
	More     int       `json:"more_aliases,omitempty"` // the number of further host names
	Balancer string    `json:"balancer"`               // the balancer of the last worker
	Worker   string    `json:"worker"`                 // the last worker
	Since    time.Time `json:"since"`                  // when that worker was removed
	Why      string    `json:"why"`                    // the cause, such as `its last worker, app-1, expired`

	SitePath string `json:"site_path,omitempty"` // the path of the declared site that the context served from outside that path
}

// Unavailable is an application whose clients cannot start a session, although it is not in
// maintenance mode.
type Unavailable struct {
	Context  string   `json:"context"`            // the context path
	Host     string   `json:"host,omitempty"`     // the host name in the application's [identity](sites.md#naming-an-application), if it has one
	Hosts    []string `json:"hosts"`              // examples of the affected hosts; can be empty
	Partial  bool     `json:"partial,omitempty"`  // the path is served for other hosts, clients or replicas
	Rule     string   `json:"rule,omitempty"`     // the rule that routes the affected requests, if any
	Balancer string   `json:"balancer,omitempty"` // the balancer that this rule selects, or that of a declared site without workers
	Replica  string   `json:"replica,omitempty"`  // set if only the named replica's clients are affected
	Workers  []string `json:"workers"`            // the workers that have the application, or had it last
	Why      string   `json:"why"`                // the cause, such as `app-1 held`
}

// Shortage is an item of shared.applications that has fewer available workers than its min_workers.
type Shortage struct {
	Context    string   `json:"context"`            // the context path of the item
	Hosts      []string `json:"hosts,omitempty"`    // its `hosts`, if set
	Balancer   string   `json:"balancer,omitempty"` // its `balancer`, if set
	Available  int      `json:"available"`          // the number of available workers
	MinWorkers int      `json:"min_workers"`        // the configured minimum
}

// Why describes the shortage, for example as "1 available, min_workers is 2".
func (s Shortage) Why() string {
	return strconv.Itoa(s.Available) + " available, min_workers is " + strconv.Itoa(s.MinWorkers)
}

// Forgotten is the response to POST /api/v1/contexts/forget.
type Forgotten struct {
	Index       uint64   `json:"index"`       // the log index of the change
	Context     string   `json:"context"`     // the context path
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

// ForgetOutageRequest is the request to end the outage of an application.
type ForgetOutageRequest struct {
	Context string `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Alias   string `json:"alias,omitempty"`         // ends only the outage on this host name
	Reason  string `json:"reason,omitempty"`
}

func (q *ForgetOutageRequest) Validate() error {
	if q.Context == "" {
		return NoContextPathError(q.Context)
	}
	return checkReason(q.Reason)
}
