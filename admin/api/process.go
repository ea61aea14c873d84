package api

import "time"

// NotReady is the response to a health check that fails.
type NotReady struct {
	Reasons []string `json:"reasons"` // [why the check fails](#readiness-reasons)
}

// ReloadResult is the response to POST /api/v1/reload.
type ReloadResult struct {
	Changed      []string `json:"changed"`       // the settings that were applied
	NeedsRestart []string `json:"needs_restart"` // the changed settings that take effect at the next start

	// IgnoredShared lists the shared settings whose value in the file differs from the cluster's. A reload
	// never applies them.
	IgnoredShared []string `json:"ignored_shared,omitempty"`

	// UnusableFiles says why TLS files have not been loaded. Their previous contents remain in use.
	UnusableFiles []string `json:"unusable_files,omitempty"`
}

// The states of a Restart.
const (
	RestartNone    = "none"
	RestartRunning = "running"
	RestartDone    = "done"
	RestartFailed  = "failed"
)

// Restart describes a replica's last restart in place.
type Restart struct {
	State   string    `json:"state"`            // `none`, `running`, `done` or `failed`
	Started time.Time `json:"started,omitzero"` // identifies the restart
	Error   string    `json:"error,omitempty"`  // why it has failed; the previous process then keeps running

	PID     int    `json:"pid,omitempty"`     // of the new process
	Version string `json:"version,omitempty"` // of the new process

	// Remaining is the number of requests and tunnels that earlier processes still serve.
	Remaining int `json:"remaining"`

	// IgnoredShared lists the shared settings whose value in the file differs from the cluster's, once the
	// state is `done`. A restart never applies them.
	IgnoredShared []string `json:"ignored_shared,omitempty"`
}

// RestartRequest is the request of RestartReplica.
type RestartRequest struct {
	Wait string `header:"X-Quorate-Wait" json:"-"` // with `true`, the response is sent when the restart has ended
}

// An OldProcess still serves connections from before a restart in place.
type OldProcess struct {
	PID         int   `json:"pid"`         // its process ID
	Requests    int64 `json:"requests"`    // its requests in flight, including WebSockets and TCP connections
	Connections int64 `json:"connections"` // its client connections; 0 for a process of 0.9.0, which does not report them
}

// The default and the limit of ProfileRequest.Seconds.
const (
	DefaultProfileSeconds = 30
	MaxProfileSeconds     = 300
)

// ProfileRequest is the request for a profile that covers a period.
type ProfileRequest struct {
	Seconds int `query:"seconds" json:"-" min:"1" max:"300"` // the duration of the recording; the default is 30
}
