package admin

import (
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) getBackup(c *call, _ *endpoint.None) (endpoint.None, error) {
	if !c.user.hasToken && !isMarked(c.request) && !isFromSettingsPage(c.request) {
		// An application that fetches URLs for its users can have the rights of the service, but sends neither header.
		return endpoint.None{}, s.reject(c.request, endpoint.Forbidden, "without a token, the backup requires the header X-Quorate-Request: 1")
	}
	write, age := c.control.Backup()
	if age > 0 {
		c.response.Header().Set("Age", strconv.Itoa(int(age.Seconds())))
	}
	c.response.Header().Set("Content-Type", c.spec.MediaType)
	if err := write(c.response); err != nil { // the client detects the truncated backup by its missing checksum
		s.cfg.Log.Info("failed to send the backup", "error", err)
	}
	return endpoint.None{}, nil
}

func restoreBackup(c *call, q *api.RestoreRequest) (api.Restored, error) {
	return c.control.Restore(c.request.Body, q.DryRun)
}
