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

// openHour returns what answers GET /api/v1/traffic. Many pages may ask once a second, so the others are asked every
// 5 s only. Requests in flight are as new as their last reports. The answer does not end with the context of one who
// asks: others wait for the same one.
func (s *Server) openHour() func(context.Context) admin.TrafficHistory {
	counted := every(5*time.Second, func() admin.TrafficHistory {
		own, answers := s.proxy.Hour(), s.replica.Traffic(context.Background())
		return together(time.Now(), s.conf.Replica.Name, own, s.replica.Members(), answers)
	})
	all := lately(func() admin.TrafficHistory {
		h := counted()
		h.Workers = withInFlight(h.Workers, s.replica.Members())
		return h
	})
	return func(context.Context) admin.TrafficHistory { return all() }
}

// together makes one answer of what this replica, which has this name, and the other members have counted.
func together(now time.Time, name string, own hour.Report, members []raftnode.Member, answers map[string]json.RawMessage) admin.TrafficHistory {
	h := admin.TrafficHistory{Step: int(hour.Every / time.Second), End: now.UTC().Truncate(hour.Every), Workers: map[string]admin.WorkerHour{}}
	if !slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Self }) { // it belongs to no cluster yet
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
		h.Replicas = append(h.Replicas, admin.ReplicaHour{Name: m.Name, Rates: rates(told)})
		for route, c := range told.Workers {
			c.Add(workers[route])
			workers[route] = c
		}
	}
	h.All = rates(reports...)
	for route, c := range workers {
		h.Workers[route] = admin.WorkerHour{Requests: c.Requests, Errors: c.Errors, Sessions: c.Sessions.Count(), InFlight: map[string]int64{}}
	}
	return h
}

func rates(reports ...*hour.Report) (list []admin.Rate) {
	for _, r := range hour.Rates(reports...) {
		list = append(list, admin.Rate(r))
	}
	return list
}

// withInFlight adds the requests in flight that the members have reported, this replica among them.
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
	workers = maps.Clone(workers) // others have the same map
	for route, by := range inFlight {
		w := workers[string(route)]
		w.InFlight = by
		workers[string(route)] = w
	}
	return workers
}
