package query

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clustertraffic"
	"github.com/quorate/quorate/internal/syncutil"
)

// Traffic returns the traffic of the last hour. It ignores its context, because concurrent callers share one query.
func (s *Service) Traffic(context.Context) api.TrafficHistory { return s.traffic() }

// newTrafficCache returns the source of Traffic. Many pages can poll it every second, so peers are queried only
// every five seconds. In-flight counts come from the latest peer reports.
func (s *Service) newTrafficCache() func() api.TrafficHistory {
	merger := clustertraffic.Merger{}
	counted := syncutil.CacheFor(5*time.Second, func() api.TrafficHistory {
		own, answers := s.Proxy.Hour(), s.Replica.Traffic(context.Background())
		return merger.Merge(time.Now(), s.Startup.Replica.Name, own, s.Replica.Members(), answers)
	})
	return syncutil.CacheFor(time.Second, func() api.TrafficHistory {
		h := counted()
		h.Workers = clustertraffic.WithInFlight(h.Workers, s.Replica.Members())
		return h
	})
}
