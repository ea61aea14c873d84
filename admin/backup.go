package admin

import (
	"errors"
	"strconv"

	"github.com/quorate/quorate/internal/endpoint"
)

// Restored is the response to POST /api/v1/restore. It lists the changes to the state.
type Restored struct {
	Index   uint64   `json:"index"`   // the log index of the change; 0 if nothing was changed
	Changes []string `json:"changes"` // one line for each difference: `+ app-3 …` (added), `~ app-1 …` (changed) or `- app-9` (removed)
	// Skipped lists the parts of the backup that [cannot be restored](backup.md#incomplete-restores),
	// each with the reason.
	Skipped     []string `json:"skipped"`
	Diff        string   `json:"diff"`        // the change of the shared settings, as a unified diff of YAML with secrets masked
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	// Impact lists the [applications](sites.md#naming-an-application) that the change makes unavailable.
	Impact []string `json:"impact,omitempty"`
}

// RestoreRequest is the request to restore a backup.
type RestoreRequest struct {
	DryRun bool   `query:"dry_run" json:"-"`
	Backup []byte `body:"application/octet-stream" json:"-" required:"true"` // the file from `quorate backup`
}

func (s *Server) getBackup(c *call, _ *endpoint.None) (endpoint.None, error) {
	if !c.user.hasToken && !isMarked(c.request) && !isFromSettingsPage(c.request) {
		// An application that fetches URLs for its users can have the rights of the service, but sends neither header.
		return endpoint.None{}, s.reject(c.request, endpoint.Forbidden, "without a token, the backup requires the header X-Quorate-Request: 1")
	}
	write, age, err := s.cfg.Operate.Backup(c.ctx)
	if err != nil {
		return endpoint.None{}, err
	}
	if age > 0 {
		c.response.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	c.response.Header().Set("Content-Type", c.spec.MediaType)
	if err := write(c.response); err != nil { // the client detects the truncated backup by its missing checksum
		s.cfg.Log.InfoContext(c.ctx, "failed to send the backup", "error", err)
	}
	return endpoint.None{}, nil
}

func (s *Server) restoreBackup(c *call, q *RestoreRequest) (Restored, error) {
	result, err := s.cfg.Operate.Restore(c.ctx, c.request.Body, c.user.name, c.source(), q.DryRun)
	if _, refused := errors.AsType[*Refused](err); refused {
		return result, endpoint.WithCode(err, endpoint.IncompleteRestore)
	}
	if err != nil {
		return result, unavailableAs("not available", err)
	}
	result.Changes = append([]string{}, result.Changes...)
	result.Skipped = append([]string{}, result.Skipped...)
	result.Unconfirmed = c.unconfirmed(result.Index)
	return result, nil
}
