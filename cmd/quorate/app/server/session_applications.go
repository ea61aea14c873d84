package server

import (
	"context"

	"github.com/quorate/quorate/cmd/quorate/app/sessionapps"
)

// openSessionApplications reads which applications had sessions when this replica stopped.
func (s *Server) openSessionApplications() error {
	take := func() []string { return s.proxy.Table().TakeSessionApplications() }
	s.sessionApps = sessionapps.Open(s.cfg.Replica.DataDir, take, s.log)
	return nil
}

// rememberSessionApplications keeps that knowledge up to date until ctx is done.
func (s *Server) rememberSessionApplications(ctx context.Context) error {
	return s.sessionApps.Run(ctx, func() (reports []sessionapps.Seen) {
		for _, m := range s.replica.Peers() {
			reports = append(reports, m.Report.Sessions)
		}
		return reports
	})
}
