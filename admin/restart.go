package admin

import (
	"time"

	"github.com/quorate/quorate/internal/endpoint"
)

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

func (s *Server) restartReplica(c *call, q *RestartRequest) (Restart, error) {
	restart, err := s.cfg.Restart()
	if err == nil && q.Wait == "true" {
		if respond := c.detach(); respond != nil {
			s.cfg.AfterRestart(func(result Restart) { respond(result) })
		}
	}
	return restart, localFailure("not restarted", err)
}

func (s *Server) getRestart(*call, *endpoint.None) (Restart, error) { return s.cfg.LastRestart(), nil }
