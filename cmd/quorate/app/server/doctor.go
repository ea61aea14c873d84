package server

import (
	"context"
	"io"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/doctor"
)

// runDoctor implements GET /api/v1/doctor.
func (s *Server) runDoctor(ctx context.Context) []api.Finding {
	return doctor.ExamineReplica(ctx, s.doctorInput())
}

// writeBundle writes a support bundle, with the latest observations of all replicas that respond.
func (s *Server) writeBundle(ctx context.Context, w io.Writer) error {
	in := s.doctorInput()
	fetch, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	missing, err := s.fetchObservations(fetch, true)
	for _, m := range missing {
		in.HistoryNotes = append(in.HistoryNotes, "The latest observations of "+m.Replica+" are missing: "+m.Error)
	}
	if err != nil {
		in.HistoryNotes = append(in.HistoryNotes, "The latest observations of the other replicas are missing: "+err.Error())
	}
	return doctor.WriteBundle(ctx, w, in)
}

func (s *Server) doctorInput() *doctor.Replica {
	return &doctor.Replica{
		Config:       s.cfg,
		LatestConfig: s.latestCfg.Load(),
		Status:       s.queries.Status(),
		Workers:      s.queries.Workers(),
		Members:      s.replica.Members(),
		State:        s.replica.State().State,
		Table:        s.proxy.Table(),
		Certificates: s.certificates,
		Gossip:       s.gossip,
		WriteVersion: s.options.WriteVersion,
		Hashes:       func() any { return s.replica.Hashes() },
		Metrics:      s.gatherer(),
	}
}
