package server

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/raftnode"
)

// newTrafficHandler returns the function that implements GET /api/v1/traffic. Many pages can poll
// it every second, so peers are queried only every five seconds. In-flight counts come from the
// latest peer reports. The function ignores its context, because concurrent callers share one
// query.
func (s *Server) newTrafficHandler() func(context.Context) admin.TrafficHistory {
	counted := cacheFor(5*time.Second, func() admin.TrafficHistory {
		own, answers := s.proxy.Hour(), s.replica.Traffic(context.Background())
		return mergeTraffic(time.Now(), s.cfg.Replica.Name, own, s.replica.Members(), answers)
	})
	all := cachePerSecond(func() admin.TrafficHistory {
		h := counted()
		h.Workers = withInFlight(h.Workers, s.replica.Members())
		return h
	})
	return func(context.Context) admin.TrafficHistory { return all() }
}

// mergeTraffic combines this replica's traffic report with those of its peers. The "name" argument
// is this replica's name.
func mergeTraffic(now time.Time, name string, own hour.Report, members []raftnode.Member, answers map[string]json.RawMessage) admin.TrafficHistory {
	h := admin.TrafficHistory{Step: int(hour.Every / time.Second), End: now.UTC().Truncate(hour.Every), Workers: map[string]admin.WorkerHour{}}
	if !slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Self }) { // this replica has not joined a cluster yet
		members = append(members, raftnode.Member{Name: name, Self: true})
	}
	var reports []*hour.Report
	workers := map[string]hour.Counted{}
	for _, m := range members {
		told := &own
		if !m.Self {
			told = new(hour.Report)
			if json.Unmarshal(answers[m.ID], told) != nil {
				h.Replicas = append(h.Replicas, admin.ReplicaHour{Name: m.Name, Silent: true, Rates: []admin.Rate{}})
				continue
			}
		}
		reports = append(reports, told)
		h.Replicas = append(h.Replicas, admin.ReplicaHour{Name: m.Name, Rates: mergeRates(told)})
		for route, c := range told.Workers {
			c.Add(workers[route])
			workers[route] = c
		}
	}
	h.All = mergeRates(reports...)
	for route, c := range workers {
		h.Workers[route] = admin.WorkerHour{Requests: c.Requests, Errors: c.Errors, Sessions: c.Sessions.Count(), InFlight: map[string]int64{}}
	}
	return h
}

func mergeRates(reports ...*hour.Report) (list []admin.Rate) {
	for _, r := range hour.Rates(reports...) {
		list = append(list, admin.Rate(r))
	}
	return list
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
