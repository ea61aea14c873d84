package server

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/clusterstatus"
	"github.com/quorate/quorate/internal/app/eventlog"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// historicalRouting is the routing table at an earlier point in time.
type historicalRouting struct {
	*eventlog.HistoricalState
	table   *route.Table
	reached string // human-readable statement of which workers were reachable
}

// routingAt builds the routing table at a point in time. Reachability is not in the Raft log, so it
// comes from this replica's observations, at the given instant unless that is zero.
func (s *Server) routingAt(moment string, instant time.Time) (*historicalRouting, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return nil, err
	}
	if !instant.IsZero() {
		t = &eventlog.HistoricalState{Moment: t.Moment, State: t.State, Instant: instant, Warnings: t.Warnings}
	}
	p := &historicalRouting{HistoricalState: t, table: proxy.TableOf(t.State), reached: history.NotKnown}
	if lost, known := s.eventLog.UnreachableAt(p.Instant); known {
		p.reached = clusterstatus.MarkUnreachable(p.table, s.cfg.Replica.Name, lost)
	}
	if unhealthy := clusterstatus.MarkUnhealthy(p.table, s.eventLog.UnhealthyAt(p.Instant)); unhealthy != "" {
		p.reached += "; " + unhealthy
	}
	return p, nil
}

// handleWhy implements GET /api/v1/why. Unless q.At is set, it uses the live routing table.
func (s *Server) handleWhy(q admin.WhyRequest) (admin.Why, error) {
	settings := s.proxy.Settings()
	q.Port = s.listenerPort(&q)
	if q.At == "" {
		why := history.Explain(s.proxy.Table(), s.replica.State().Index, time.Now(), q, settings, s.workers.view().UpdateCandidate)
		s.addOverload(&why)
		return why, nil
	}
	p, err := s.routingAt(q.At, time.Time{})
	if err != nil {
		return admin.Why{}, err
	}
	settings.Files = nil // the history does not record files
	why := history.ExplainPast(p.table, p.Index, p.Instant, q, settings, p.reached)
	for _, d := range p.Warnings {
		why.Steps = slices.Insert(why.Steps, 1, admin.Step{Step: "dates", Detail: d})
	}
	return why, nil
}

// listenerPort returns the listener port on which a request arrives. If no listener has the
// requested port, it assumes a port mapping to the first listener for the request's scheme.
func (s *Server) listenerPort(q *admin.WhyRequest) int {
	asked, fits := history.PortOf(q), 0
	for i, address := range s.addresses.Traffic {
		a, err := netip.ParseAddrPort(address)
		if port := int(a.Port()); port == asked {
			return asked
		} else if err == nil && fits == 0 && (q.Scheme == "" || (s.cfg.Traffic.Listeners[i].TLS != nil) == (q.Scheme == "https")) {
			fits = port
		}
	}
	return cmp.Or(fits, asked)
}

// workersAt implements GET /api/v1/workers for an earlier point in time.
func (s *Server) workersAt(moment string) (admin.Workers, error) {
	p, err := s.routingAt(moment, time.Time{})
	if err != nil {
		return admin.Workers{}, err
	}
	list := clusterstatus.PastWorkers(p.table, p.Index, p.Instant)
	list.Notes = append(p.Warnings, p.reached)
	return list, nil
}
