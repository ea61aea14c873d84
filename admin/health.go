package admin

import (
	"io"
	"net/http"
	"net/netip"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) checkLive(c *call, _ *endpoint.None) (endpoint.None, error) {
	return writeHealth(c.response, nil)
}

func (s *Server) checkReady(c *call, _ *endpoint.None) (endpoint.None, error) {
	source, _ := netip.ParseAddrPort(c.request.RemoteAddr) // restrictNetworks has validated it
	s.cfg.ReadyPolled(source.Addr().Unmap())
	return writeHealth(c.response, s.cfg.NotReady())
}

func (s *Server) checkJoined(c *call, _ *endpoint.None) (endpoint.None, error) {
	reasons := s.cfg.NotReady()
	if slices.Equal(reasons, []string{endpoint.AwaitingWorkers}) {
		reasons = nil
	}
	if len(reasons) == 0 {
		reasons = s.cfg.NotJoined(c.request.Context())
	}
	return writeHealth(c.response, reasons)
}

// writeHealth responds with 200 if there are no reasons for a failure, and otherwise with 503.
func writeHealth(w http.ResponseWriter, reasons []string) (endpoint.None, error) {
	if len(reasons) == 0 {
		io.WriteString(w, "ok\n")
	} else {
		writeJSON(w, http.StatusServiceUnavailable, api.NotReady{Reasons: reasons})
	}
	return endpoint.None{}, nil
}
