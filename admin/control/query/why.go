package query

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
)

// historicalRouting is the routing table at an earlier point in time.
type historicalRouting struct {
	*history.Past
	moment   api.Moment
	warnings []string
}

// routingAt builds the routing table at a point in time, with what all replicas observed.
func (s *Server) routingAt(moment string) (*historicalRouting, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return nil, err
	}
	return &historicalRouting{history.NewPast(t.State, t.Index, t.Instant, s.eventLog.PictureAt(t.Instant)), t.Moment, t.Warnings}, nil
}

// ownRoutingAt is like routingAt, but uses only this replica's observations if there are any, and those of the given
// instant unless that is zero.
func (s *Server) ownRoutingAt(moment string, instant time.Time) (*historicalRouting, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return nil, err
	}
	instant = cmp.Or(instant, t.Instant)
	picture := s.eventLog.PictureAt(instant).Of(s.cfg.Replica.Name)
	return &historicalRouting{history.NewPast(t.State, t.Index, instant, picture), t.Moment, t.Warnings}, nil
}

// handleWhy implements GET /api/v1/why. Unless q.At is set, it uses the live routing table.
func (s *Server) handleWhy(q api.WhyRequest) (api.Why, error) {
	settings := s.proxy.Settings()
	if err := history.CheckListener(&q, settings); err != nil {
		return api.Why{}, err
	}
	if !q.IsConnection() {
		q.Port = s.listenerPort(&q)
	}
	if q.At == "" {
		why := history.Explain(s.proxy.Table(), s.replica.State().Index, time.Now(), q, settings, s.workers.view().UpdateCandidate)
		s.addOverload(&why)
		return why, nil
	}
	p, err := s.ownRoutingAt(q.At, time.Time{})
	if err != nil {
		return api.Why{}, err
	}
	settings.Files = nil // the history does not record files
	why := p.Explain(q, settings)
	for _, d := range p.warnings {
		why.Steps = slices.Insert(why.Steps, 1, api.Step{Step: "dates", Detail: d})
	}
	return why, nil
}

// listenerPort returns the port of the HTTP listener on which a request arrives. If no listener has the
// requested port, it assumes a port mapping to the first listener for the request's scheme.
func (s *Server) listenerPort(q *api.WhyRequest) int {
	asked, fits := history.PortOf(q), 0
	for i, address := range s.addresses.Traffic {
		if s.cfg.Traffic.Listeners[i].IsTCP() {
			continue
		}
		a, err := netip.ParseAddrPort(address)
		port := int(a.Port())
		if port == asked {
			return asked
		}
		if err != nil || fits != 0 {
			continue
		}
		if q.Scheme == "" || (s.cfg.Traffic.Listeners[i].TLS != nil) == (q.Scheme == "https") {
			fits = port
		}
	}
	return cmp.Or(fits, asked)
}

// workersAt implements GET /api/v1/workers for an earlier point in time.
func (s *Server) workersAt(moment string) (api.Workers, error) {
	p, err := s.routingAt(moment)
	if err != nil {
		return api.Workers{}, err
	}
	list := clusterstatus.PastWorkers(p.Past)
	list.Notes = append(p.warnings, p.Reached)
	return list, nil
}
