package admin

import (
	"errors"
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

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

func (s *Server) restoreBackup(c *call, q *api.RestoreRequest) (api.Restored, error) {
	result, err := s.cfg.Operate.Restore(c.ctx, c.request.Body, c.user.name, c.source(), q.DryRun)
	if _, refused := errors.AsType[*api.Refused](err); refused {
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
