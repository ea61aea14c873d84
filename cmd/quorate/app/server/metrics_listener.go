package server

import (
	"net"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
)

// openMetricsListener opens the metrics-only listener if metrics.address is set.
func (s *Server) openMetricsListener() error {
	c := s.cfg.Metrics
	if c.Address == "" {
		return nil
	}
	l, err := s.listen(c.Address, func() (net.Listener, error) { return hostenv.Listen(c.Address, "metrics.address", s.log) })
	if err != nil {
		return err
	}
	s.metricsListener = admin.NewMetricsListener(l, admin.Config{
		Control: s.control,
		Metrics: s.gatherer(),
		Log:     s.log,
	})
	s.addresses.Metrics = l.Addr().String()
	return nil
}
