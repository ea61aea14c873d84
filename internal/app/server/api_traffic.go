package server

import (
	"context"
	"maps"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// newTrafficHandler returns the function that implements GET /api/v1/traffic. Many pages can poll
// it every second, so peers are queried only every five seconds. In-flight counts come from the
// latest peer reports. The function ignores its context, because concurrent callers share one
// query.
func (s *Server) newTrafficHandler() func(context.Context) admin.TrafficHistory {
	merger := trafficMerger{}
	counted := cacheFor(5*time.Second, func() admin.TrafficHistory {
		own, answers := s.proxy.Hour(), s.replica.Traffic(context.Background())
		return merger.merge(time.Now(), s.cfg.Replica.Name, own, s.replica.Members(), answers)
	})
	all := cachePerSecond(func() admin.TrafficHistory {
		h := counted()
		h.Workers = withInFlight(h.Workers, s.replica.Members())
		return h
	})
	return func(context.Context) admin.TrafficHistory { return all() }
}

// withInFlight returns a copy of workers with the in-flight requests that all members have
// reported.
func withInFlight(workers map[string]admin.WorkerHour, members []raftnode.Member) map[string]admin.WorkerHour {
	inFlight := map[fsm.JVMRoute]map[string]int64{}
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, f := range m.Report.InFlight {
			if inFlight[f.Route] == nil {
				inFlight[f.Route] = map[string]int64{}
			}
			inFlight[f.Route][m.Name] += int64(f.Requests)
		}
	}
	workers = maps.Clone(workers) // the original is cached and shared
	for route, by := range inFlight {
		w := workers[string(route)]
		w.InFlight = by
		workers[string(route)] = w
	}
	return workers
}
