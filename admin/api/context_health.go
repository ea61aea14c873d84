package api

import (
	"strings"
	"time"
)

// ContextHealth describes why an application is unhealthy on one worker.
type ContextHealth struct {
	// State is the worst state that any replica observes: `failing` (its health check fails),
	// `ejected` (it receives no new sessions because of its error rate) or `outlier` (its error rate
	// is much higher than on other workers, but routing is unaffected).
	State    string    `json:"state"`
	Reason   string    `json:"reason"`   // why the application has this state
	Since    time.Time `json:"since"`    // when the state began
	Replicas []string  `json:"replicas"` // the replicas that observe this state
	// Available is false if any replica has ejected the application on this worker, or if it fails its
	// health check on all replicas.
	Available bool `json:"available"`
	// AllFailing is true if the application fails its health check on all of its workers, so that the
	// check is ignored. The status then has the problem `all_health_checks_failing`.
	AllFailing bool `json:"all_failing,omitempty"`
	// Standby is true for a TCP worker that responds to its health check with a failure, while its application has
	// `min_workers: 1`. That is the normal state of a [standby database](tcp.md#databases), and no problem.
	Standby bool `json:"standby,omitempty"`
}

// Label returns the state as one word for people. The state `failing` is shown as "unhealthy", because an
// application is called failing only if its clients' requests fail.
func (h *ContextHealth) Label() string {
	if h.State == "failing" {
		return "unhealthy"
	}
	return h.State
}

// Phrase returns the state as a phrase that can follow the application's path.
func (h *ContextHealth) Phrase() string {
	switch {
	case h.Standby:
		return "is on standby"
	case h.State == "failing":
		return "fails its health check"
	case h.State == "outlier":
		return "is an outlier"
	}
	return "is " + h.State
}

// String returns the state and its reason as a phrase that can follow the application's path.
func (h *ContextHealth) String() string {
	text := h.Phrase() + ": " + h.Reason
	if len(h.Replicas) > 0 {
		text += " (seen by " + strings.Join(h.Replicas, ", ") + ")"
	}
	return text
}
