package query

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clustertraffic"
)

// newTrafficHandler returns the function that implements GET /api/v1/traffic. Many pages can poll
// it every second, so peers are queried only every five seconds. In-flight counts come from the
// latest peer reports. The function ignores its context, because concurrent callers share one
// query.
func (s *Server) newTrafficHandler() func(context.Context) api.TrafficHistory {
	merger := clustertraffic.Merger{}
	counted := cacheFor(5*time.Second, func() api.TrafficHistory {
		own, answers := s.proxy.Hour(), s.replica.Traffic(context.Background())
		return merger.Merge(time.Now(), s.cfg.Replica.Name, own, s.replica.Members(), answers)
	})
	all := cachePerSecond(func() api.TrafficHistory {
		h := counted()
		h.Workers = clustertraffic.WithInFlight(h.Workers, s.replica.Members())
		return h
	})
	return func(context.Context) api.TrafficHistory { return all() }
}
