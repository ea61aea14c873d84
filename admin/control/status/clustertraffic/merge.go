// Package clustertraffic sums the traffic figures of all replicas for the admin API and the console.
package clustertraffic

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/raftnode"
)

// A Merger combines the traffic reports of all replicas. It retains the steps that it has
// received, by replica ID, so that the past does not change when a replica restarts, stops
// responding or is removed. It is not safe for concurrent use.
type Merger map[string]retainedSteps

type retainedSteps struct {
	end   time.Time
	steps []hour.Step
}

// Merge combines this replica's report with those of its peers. The name argument is this replica's
// name.
func (retained Merger) Merge(now time.Time, name string, own hour.Report, members []raftnode.Member, responses map[string]json.RawMessage) api.TrafficHistory {
	h := api.TrafficHistory{Step: int(hour.Every / time.Second), End: now.UTC().Truncate(hour.Every)}
	if !slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Self }) { // this replica has not joined a cluster yet
		members = append(members, raftnode.Member{Name: name, Self: true})
	}
	maps.DeleteFunc(retained, func(_ string, r retainedSteps) bool { return h.End.Sub(r.end).Abs() >= time.Hour })
	backfill := func(r *hour.Report, id string) *hour.Report {
		r.Backfill(retained[id].steps, int(h.End.Sub(retained[id].end)/hour.Every))
		return r
	}
	var reports []*hour.Report
	for _, m := range members {
		report, silent := &own, false
		if !m.Self {
			report = new(hour.Report)
			silent = json.Unmarshal(responses[m.ID], report) != nil
			if silent {
				*report = hour.Report{}
			}
			backfill(report, m.ID)
			if !silent {
				retained[m.ID] = retainedSteps{h.End, report.Steps}
			}
		}
		replica := api.ReplicaHour{Name: m.Name, Silent: silent, Rates: []api.Rate{}}
		if !silent || len(report.Steps) > 0 {
			replica.Rates = mergeRates(report)
		}
		if report.Minute.Seconds == 0 {
			h.Recent.Missing = append(h.Recent.Missing, m.Name)
		}
		reports, h.Replicas = append(reports, report), append(h.Replicas, replica)
	}
	partial := hour.Rates(reports...)
	for id := range retained {
		if !slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.ID == id }) {
			reports = append(reports, backfill(new(hour.Report), id))
		}
	}
	h.All = mergeRates(reports...)
	for i := range h.All {
		h.All[i].Partial = partial[i].Partial // a removed replica is not expected to have data
	}
	h.Workers = mergeWorkerHours(reports)
	var all hour.RecentSum
	for _, r := range reports {
		all.Add(r.Minute.All, r.Minute.Seconds)
	}
	h.Recent.All = api.Rate(all.Rate())
	h.Recent.Applications = mergeRecent(reports, func(m *hour.Minute) map[string]hour.Recent { return m.Applications })
	h.Recent.Sites = mergeRecent(reports, func(m *hour.Minute) map[string]hour.Recent { return m.Sites })
	h.Recent.Workers = mergeRecent(reports, func(m *hour.Minute) map[string]hour.Recent { return m.Workers })
	return h
}

func mergeRates(reports ...*hour.Report) (list []api.Rate) {
	for _, r := range hour.Rates(reports...) {
		list = append(list, api.Rate(r))
	}
	return list
}

func mergeWorkerHours(reports []*hour.Report) map[string]api.WorkerHour {
	sums := map[string]hour.Counted{}
	for _, r := range reports {
		for route, c := range r.Workers {
			c.Add(sums[route])
			sums[route] = c
		}
	}
	workers := make(map[string]api.WorkerHour, len(sums))
	for route, c := range sums {
		workers[route] = api.WorkerHour{Requests: c.Requests, Errors: c.Errors, Sessions: c.Sessions.Count(), InFlight: map[string]int64{}}
	}
	return workers
}

// mergeRecent sums the selected part of each report's last minute, by name.
func mergeRecent(reports []*hour.Report, part func(*hour.Minute) map[string]hour.Recent) map[string]api.RecentRate {
	rates := map[string]api.RecentRate{}
	for _, first := range reports {
		for name := range part(&first.Minute) {
			if _, done := rates[name]; done {
				continue
			}
			var sum hour.RecentSum
			var outcomes outcome.Counts
			var excused uint64
			for _, r := range reports {
				recent := part(&r.Minute)[name]
				sum.Add(recent, r.Minute.Seconds)
				outcomes.Add(recent.Outcomes)
				excused += recent.Excused
			}
			rates[name] = api.RecentRate{Rate: api.Rate(sum.Rate()), Failing: sum.Failing, Outcomes: outcomes, Excused: excused}
		}
	}
	return rates
}

// WithInFlight returns a copy of workers with the in-flight requests that all members have
// reported.
func WithInFlight(workers map[string]api.WorkerHour, members []raftnode.Member) map[string]api.WorkerHour {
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
