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
}

func (s *Server) restartReplica(*call, *endpoint.None) (Restart, error) {
	restart, err := s.cfg.Restart()
	return restart, localFailure("not restarted", err)
}

func (s *Server) getRestart(*call, *endpoint.None) (Restart, error) { return s.cfg.LastRestart(), nil }
