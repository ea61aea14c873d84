package api

import "time"

// LiveVersion names the workers that [get the new sessions](rollouts.md#the-live-version) of an application.
type LiveVersion struct {
	Context     string    `json:"context"`             // the context path of the application
	Alias       string    `json:"alias,omitempty"`     // the host name to which it is restricted
	Application string    `json:"application"`         // the [selector](sites.md#naming-an-application) of the application
	Balancer    string    `json:"balancer"`            // the balancer of the application
	Qualifier   string    `json:"qualifier,omitempty"` // the balancer, if commands must name it because another has the same application
	Target      string    `json:"target"`              // its domain or workers, for people
	Since       time.Time `json:"since"`               // when a rollout or an operator last changed it

	Workers  []string `json:"workers"`           // the registered workers that have this version
	Others   []string `json:"others"`            // the registered workers that have the application, but get no new sessions
	Outdated []string `json:"outdated"`          // those of `others` that have not registered the application again since they were replaced
	Command  string   `json:"command,omitempty"` // the command that makes one of `others` live; only if `workers` is empty and there is no rollout
}

// IsUnused reports whether the application has no registered worker, apart from those of a rollout's new version.
func (v LiveVersion) IsUnused() bool { return len(v.Workers)+len(v.Others) == 0 }

// LiveVersionRequest is the body of POST /api/v1/rollouts/set-live.
type LiveVersionRequest struct {
	Context   string   `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer  string   `json:"balancer,omitempty"`      // the balancer; required if several have the application
	To        string   `json:"to,omitempty"`            // the domain of the live version; this, `to_workers` or `all` is required
	ToWorkers []string `json:"to_workers,omitempty"`    // the workers of the live version
	All       bool     `json:"all,omitempty"`           // all workers get new sessions, as before the first rollout
	Reason    string   `json:"reason,omitempty"`
	Force     bool     `json:"force,omitempty"` // act even if these workers are not registered or not available
}

func (q *LiveVersionRequest) Validate() error {
	if err := checkReason(q.Reason); err != nil {
		return err
	}
	hasDomain, hasWorkers := q.To != "", len(q.ToWorkers) > 0
	if (hasDomain && hasWorkers) || q.All == (hasDomain || hasWorkers) {
		return InvalidField("to", "specify one of the domain (to), the workers (to_workers) or all workers (all)")
	}
	return nil
}

// LiveVersionResult is the response to POST /api/v1/rollouts/set-live.
type LiveVersionResult struct {
	LiveVersion
	Index       uint64   `json:"index"`            // the log index of the change
	Unconfirmed []string `json:"unconfirmed"`      // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	Impact      []string `json:"impact,omitempty"` // the applications that the change has [made unavailable](checking-changes.md#checking-the-impact-of-a-change)
}

// LosingVersion is an application on a worker that does not have the [live version](rollouts.md#the-live-version).
// No release returns it to service.
type LosingVersion struct {
	Context string `json:"context"`         // the context path
	Alias   string `json:"alias,omitempty"` // the host name that selects the application, if it needs one
	Reason  string `json:"reason"`          // why it gets no new sessions, for people
	Command string `json:"command"`         // the command that returns it to service
}
