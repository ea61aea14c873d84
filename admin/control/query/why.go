package query

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/proxy"
)

// historicalRouting is the routing table at an earlier point in time.
type historicalRouting struct {
	*history.Past
	moment   api.Moment
	warnings []string
}

// routingAt builds the routing table at a point in time, with what all replicas observed.
func (s *Service) routingAt(moment string) (*historicalRouting, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return nil, err
	}
	return &historicalRouting{history.NewPast(t.State, t.Index, t.Instant, s.EventLog.PictureAt(t.Instant)), t.Moment, t.Warnings}, nil
}

// ownRoutingAt is like routingAt, but uses only this replica's observations if there are any, and those of the given
// instant unless that is zero.
func (s *Service) ownRoutingAt(moment string, instant time.Time) (*historicalRouting, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return nil, err
	}
	instant = cmp.Or(instant, t.Instant)
	picture := s.EventLog.PictureAt(instant).Of(s.Startup.Replica.Name)
	return &historicalRouting{history.NewPast(t.State, t.Index, instant, picture), t.Moment, t.Warnings}, nil
}

// Why implements GET /api/v1/why. Unless q.At is set, it uses the live routing table.
func (s *Service) Why(q api.WhyRequest) (api.Why, error) {
	settings := s.Proxy.Settings()
	if err := history.CheckListener(&q, settings); err != nil {
		return api.Why{}, err
	}
	if !q.IsConnection() {
		q.Port = s.listenerPort(&q)
	}
	if q.At == "" {
		why := history.Explain(s.Proxy.Table(), s.Replica.State().Index, time.Now(), q, settings, s.View().UpdateCandidate)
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
func (s *Service) listenerPort(q *api.WhyRequest) int {
	asked, fits := history.PortOf(q), 0
	for i, address := range s.Addresses.Traffic {
		if s.Startup.Traffic.Listeners[i].IsTCP() {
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
		if q.Scheme == "" || (s.Startup.Traffic.Listeners[i].TLS != nil) == (q.Scheme == "https") {
			fits = port
		}
	}
	return cmp.Or(fits, asked)
}

// WorkersAt implements GET /api/v1/workers for an earlier point in time.
func (s *Service) WorkersAt(moment string) (api.Workers, error) {
	p, err := s.routingAt(moment)
	if err != nil {
		return api.Workers{}, err
	}
	list := clusterstatus.PastWorkers(p.Past)
	list.Notes = append(p.warnings, p.Reached)
	return list, nil
}

// StatusAt implements GET /api/v1/status for an earlier point in time.
func (s *Service) StatusAt(moment string) (api.Status, error) {
	p, err := s.routingAt(moment)
	if err != nil {
		return api.Status{}, err
	}
	in := &clusterstatus.PastInput{
		Past:      p.Past,
		Moment:    p.moment,
		Notes:     append(p.warnings, p.Reached),
		ClusterID: s.Replica.ClusterID(),
		Self:      api.Self{ID: s.Replica.ID(), Name: s.Startup.Replica.Name},
		Members:   s.EventLog.MembersAt(s.Replica.Members(), p.Instant),
	}
	return clusterstatus.BuildPast(in), nil
}

// addOverload adds to the explanation of a request that its application is overloaded, or its worker's pool full.
func (s *Service) addOverload(why *api.Why) {
	if why.Problem == "" && slices.ContainsFunc(s.Proxy.SaturatedPools(), func(p proxy.SaturatedPool) bool { return string(p.Worker) == why.Worker }) {
		noteWait(why, "has a full connection pool")
	}
	for _, u := range s.OverloadedApplications(s.Replica.Peers()) {
		if i := slices.IndexFunc(why.Steps, func(x api.Step) bool { return x.Step == "limit" && x.Why == u.Application }); i >= 0 {
			why.Steps[i].Detail += ". It is overloaded: " + u.String()
			if why.Problem == "" {
				noteWait(why, "is overloaded")
			}
		}
	}
}

func noteWait(why *api.Why, cause string) {
	why.Problem = cause
	why.Consequence = "503 unless a slot becomes free in time"
	why.Steps[len(why.Steps)-1].Detail += ", but it " + why.Problem + ": " + why.Consequence
}
