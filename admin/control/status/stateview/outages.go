package stateview

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// OutagesOf lists the applications that lost their last worker through a failure.
func OutagesOf(s *fsm.State) (list []api.Outage) {
	sitePaths := appid.SitePathsOf(s)
	for _, o := range s.Outages() {
		shown := min(len(o.Aliases), api.MostAliases)
		list = append(list, api.Outage{
			Host:     appid.MainHost(s, o.Aliases, o.Worker, ""),
			Context:  string(o.Path),
			SitePath: string(sitePaths.Of(o.Balancer, o.Aliases, o.Path)),
			Aliases:  o.Aliases[:shown],
			More:     len(o.Aliases) - shown,
			Balancer: o.Balancer,
			Worker:   string(o.Worker),
			Since:    time.UnixMilli(o.Since).UTC(),
			Why:      "its last worker, " + string(o.Worker) + ", " + o.Cause,
		})
	}
	return list
}

// ShortagesOf lists the items of shared.applications that have fewer available workers than their
// min_workers.
func ShortagesOf(s *fsm.State, obstaclesOn func(*fsm.Node) eligibility.Lookup) (list []api.Shortage) {
	items := s.Settings().Applications
	if !slices.ContainsFunc(items, func(a fsm.Application) bool { return a.MinWorkers > 0 }) {
		return nil
	}
	available := make([]int, len(items))
	counted := make([]*fsm.Node, len(items)) // a worker counts once, even if several of its virtual hosts match
	for _, n := range s.LiveNodes() {
		for _, v := range n.VHosts {
			for k := range v.Contexts {
				c := &v.Contexts[k]
				for i := range s.MatchingApplications(c.Path, v.Aliases, n.Config.Balancer) {
					if available[i] >= items[i].MinWorkers || counted[i] == n {
						continue
					}
					if countsFor(s, &items[i], n, v.Aliases) && obstaclesOn(n)(&v, c).IsAvailable() {
						counted[i] = n
						available[i]++
					}
				}
			}
		}
	}
	for i := range items {
		if a := &items[i]; available[i] < a.MinWorkers {
			list = append(list, api.Shortage{Context: a.Context, Hosts: a.Hosts, Balancer: a.Balancer, Available: available[i], MinWorkers: a.MinWorkers})
		}
	}
	return list
}
