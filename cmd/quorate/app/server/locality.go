package server

import (
	"context"
	"encoding/json"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/zones"
)

// minLocalityInterval limits how often surges make a replica ask its peers for their demand.
const minLocalityInterval = 100 * time.Millisecond

// planLocality divides this replica's new sessions among the zones until ctx is done.
func (s *Server) planLocality(ctx context.Context) error {
	ticker := time.NewTicker(zones.Interval)
	defer ticker.Stop()
	for {
		table := s.proxy.Table()
		locality := table.Locality()
		locality.SetHome(table.Zones().OfReplica(s.cfg.Replica.Zone, s.replica.Address()))
		if own := locality.Report(time.Now()); len(own.Demand) > 0 {
			s.proxy.PlanLocality(ctx, own, s.peerDemand(ctx))
			if syncutil.Sleep(ctx, minLocalityInterval) != nil {
				return nil
			}
		}
		select {
		case <-ticker.C:
		case <-locality.Surges():
		case <-ctx.Done():
			return nil
		}
	}
}

// peerDemand returns the reports of the peers that respond.
func (s *Server) peerDemand(ctx context.Context) (reports []zones.Report) {
	for _, response := range s.replica.QueryPeers(ctx, topicDemand) {
		var r zones.Report
		if json.Unmarshal(response, &r) == nil {
			reports = append(reports, r)
		}
	}
	return reports
}
