package control

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// This file resolves a drain, hold or release to the applications that it names. A drain or hold without a host covers
// its path under all host names, including later ones. It spares only the sites whose own application encloses the path.

// applicationsOf returns the sorted applications that a resolved drain, hold or release concerns, on one worker or on
// all workers.
func applicationsOf(st *fsm.State, route fsm.JVMRoute, id appid.ID) []string {
	var list []appid.ID
	for _, n := range st.Nodes() {
		if route != "" && n.Route != route {
			continue
		}
		for _, v := range n.VHosts {
			hasHost := func(alias string) bool { return fsm.CanonicalHost(alias) == fsm.CanonicalHost(id.Host) }
			isSelected := id.Host == "" || (route != "" && slices.ContainsFunc(v.Aliases, hasHost))
			if !isSelected {
				continue
			}
			host := appid.MainHost(st, v.Aliases, n.Route, n.Config.Host)
			for _, c := range v.Contexts {
				if id.Path == "" || c.Path == id.Path {
					list = append(list, appid.ID{Host: host, Path: c.Path})
				}
			}
		}
	}
	if route == "" && id.Host == "" { // add the sites whose workers are stopped
		isPresent := func(site appid.ID) bool { return !appid.IsSiteName(site.Host) || slices.Contains(list, site) }
		list = append(list, slices.DeleteFunc(appid.SitesAt(st, id.Path), isPresent)...)
	}
	if list == nil && id.Path != "" {
		list = append(list, id)
	}
	allHosts := appid.ID{Host: "*", Path: id.Path}
	if route == "" && id.Host != "" && appid.IsListed(st, allHosts) {
		names, _ := namesOfHold(st, id)
		if slices.Contains(names, fsm.AnyName) { // these workers serve only this application
			list = append(list, allHosts)
		}
	}
	slices.SortFunc(list, appid.ID.Compare)
	return appid.Strings(slices.Compact(list))
}

// checkOneApplication returns an error if a change on all workers has no host, and would affect several sites.
func checkOneApplication(st *fsm.State, op fsm.Op, q *api.IntentRequest) error {
	id := q.Selector()
	if id.Host != "" || q.AllNames || appHoldOf(st, id) != nil {
		return nil
	}
	choices := appid.SitesAt(st, id.Path)
	if op == fsm.OpRelease {
		choices = heldAt(st, id.Path)
		if len(choices) > 0 && len(endedBy(st, choices[0])) == len(choices) {
			return nil
		}
	}
	if len(choices) < 2 {
		return nil
	}
	err := endpoint.Errorf(endpoint.InvalidRequest, "%s", appid.Ambiguous(id, appid.Strings(choices))).In("context")
	err.Hint = "To select all of them, add --all-names"
	return err
}
