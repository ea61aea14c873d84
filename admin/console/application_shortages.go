package console

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
)

// withShortages sets the shortage of each application, and appends the applications that are expected
// to have a worker but have none.
func withShortages(all []*application, list *api.Workers) []*application {
	for i := range list.Outages {
		o := &list.Outages[i]
		a := &application{Context: &api.Context{Path: o.Context, SitePath: o.SitePath, Host: o.Host, Aliases: o.Aliases, More: o.More}, Outage: o}
		a.nameBySite()
		all = append(all, a)
	}
	if len(list.Shortages) == 0 {
		return all
	}
	index := indexShortages(list.Shortages)
	for _, a := range all {
		index.assign(a)
	}
	for i, s := range list.Shortages {
		if s.Available == 0 && !index.assigned[i] {
			a := &application{Context: &api.Context{Path: s.Context, Host: appid.MainOf(s.Hosts...), Aliases: s.Hosts}}
			index.assign(a)
			all = append(all, a)
		}
	}
	return all
}

// withVacantSites appends the declared sites that have no worker.
func withVacantSites(all []*application, list *api.Workers) []*application {
	for _, u := range list.Unavailable {
		if isVacantSite(&u) {
			all = append(all, &application{Context: &api.Context{Path: u.Context, Host: u.Host, Aliases: u.Hosts}})
		}
	}
	return all
}

// A shortageIndex finds the shortages of an application among thousands with the same path.
type shortageIndex struct {
	list      []api.Shortage
	positions map[pathOnHost][]int
	assigned  []bool // by position: the shortage applies to an application that was passed to assign
}

// A pathOnHost is a context path and a host name in lower case, or "" for all hosts.
type pathOnHost struct{ path, host string }

func indexShortages(list []api.Shortage) shortageIndex {
	x := shortageIndex{list, make(map[pathOnHost][]int, len(list)), make([]bool, len(list))}
	for i, s := range list {
		hosts := s.Hosts
		if len(hosts) == 0 {
			hosts = []string{""}
		}
		for _, host := range hosts {
			at := pathOnHost{s.Context, strings.ToLower(host)}
			x.positions[at] = append(x.positions[at], i)
		}
	}
	return x
}

// assign sets a.Shortage to the last shortage that applies to a.
func (x shortageIndex) assign(a *application) {
	last := -1
	for _, host := range append([]string{""}, a.Aliases...) {
		for _, i := range x.positions[pathOnHost{a.ContextPath(), strings.ToLower(host)}] {
			balancer := x.list[i].Balancer
			inBalancer := func(c fleetCell) bool { return strings.EqualFold(c.Workers[0].Balancer, balancer) }
			if balancer == "" || len(a.cells) == 0 || slices.ContainsFunc(a.cells, inBalancer) {
				x.assigned[i], last = true, max(last, i)
			}
		}
	}
	if last >= 0 {
		a.Shortage = &x.list[last]
	}
}
