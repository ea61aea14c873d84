package admin

import (
	"github.com/quorate/quorate/internal/endpoint"
)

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

func (s *Server) reloadConfiguration(c *call, _ *endpoint.None) (ReloadResult, error) {
	result, err := s.cfg.Reload(c.request.Context())
	return result, localFailure("not reloaded", err)
}

func (s *Server) reopenLogs(c *call, _ *endpoint.None) (endpoint.None, error) {
	return endpoint.None{}, localFailure("not reopened", s.cfg.ReopenLogs(c.request.Context()))
}
