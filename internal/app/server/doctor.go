package server

import (
	"context"
	"io"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/doctor"
)

// runDoctor implements GET /api/v1/doctor.
func (s *Server) runDoctor(ctx context.Context) []admin.Finding {
	return doctor.ExamineReplica(ctx, s.doctorInput())
}

// writeBundle writes a support bundle.
func (s *Server) writeBundle(ctx context.Context, w io.Writer) error {
	return doctor.WriteBundle(ctx, w, s.doctorInput())
}

func (s *Server) doctorInput() *doctor.Replica {
	return &doctor.Replica{
		Config:       s.cfg,
		LatestConfig: s.latestCfg.Load(),
		Status:       s.handleStatus(),
		Workers:      s.workers.list(),
		Members:      s.replica.Members(),
		State:        s.replica.State().State,
		Table:        s.proxy.Table(),
		Certificates: s.certificates,
		Gossip:       s.gossip,
		WriteVersion: s.options.WriteVersion,
		Hashes:       func() any { return s.replica.Hashes() },
		Metrics:      s.registry,
	}
}
