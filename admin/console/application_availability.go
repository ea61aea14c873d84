package console

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// An unavailableIndex finds the items of admin.Workers.Unavailable by context path and worker. The
// worker is "" for an application that has none.
type unavailableIndex map[string]map[string][]*api.Unavailable

func indexUnavailable(list []api.Unavailable) unavailableIndex {
	x := unavailableIndex{}
	for i := range list {
		u := &list[i]
		if x[u.Context] == nil {
			x[u.Context] = map[string][]*api.Unavailable{}
		}
		workers := u.Workers
		if len(workers) == 0 {
			workers = []string{""}
		}
		for _, w := range workers {
			x[u.Context][w] = append(x[u.Context][w], u)
		}
	}
	return x
}

// find returns the first item that concerns a, or nil.
func (x unavailableIndex) find(a *application) *api.Unavailable {
	byWorker := x[a.Path]
	if byWorker == nil {
		return nil
	}
	var items []*api.Unavailable
	if a.Outage != nil {
		items = append(items, byWorker[a.Outage.Worker]...)
	} else if len(a.cells) == 0 {
		isOtherSite := func(u *api.Unavailable) bool { return isVacantSite(u) && u.Host != a.Host }
		items = slices.DeleteFunc(slices.Clone(byWorker[""]), isOtherSite)
	}
	for _, cell := range a.cells {
		for _, w := range cell.Workers {
			items = append(items, byWorker[w.Route]...)
		}
	}
	isAlias := func(host string) bool {
		return slices.ContainsFunc(a.Aliases, func(alias string) bool { return strings.EqualFold(alias, host) })
	}
	for _, u := range items {
		if a.Takes == 0 || u.Rule != "" {
			return u
		}
		// A worker can have the path on another virtual host, which is served.
		if a.Alias == "" || len(u.Hosts) == 0 || slices.ContainsFunc(u.Hosts, isAlias) {
			return u
		}
	}
	return nil
}

// isVacantSite reports whether u is a declared site without workers.
func isVacantSite(u *api.Unavailable) bool { return u.Balancer != "" && u.Rule == "" }

// describeUnavailable explains which clients are not served, and why.
func describeUnavailable(u *api.Unavailable) string {
	switch {
	case u.Replica != "":
		return "not served by " + u.Replica + ": " + u.Why
	case u.Rule != "" && !strings.HasPrefix(u.Why, u.Rule):
		return "not served in the balancer " + u.Balancer + ": " + u.Why
	case u.Rule == "" && len(u.Hosts) > 0:
		return "not served on " + textfmt.Some(u.Hosts, 2) + ": " + u.Why
	}
	return u.Why
}
