package control

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// This file resolves a drain, hold or release to the applications that it names. A drain or hold without a host covers
// its path under all host names, including the names under which that path belongs to another application.

// hostsForPath returns the hosts under which to store a drain or hold on all workers that names only a path. It
// returns nil if the hold needs none, or if checkOneApplication refuses the request.
func hostsForPath(st *fsm.State, q *api.IntentRequest) (hosts []string) {
	id := q.Selector()
	if id.Host != "" || id.Path.IsTCP() || appHoldOf(st, id) != nil {
		return nil
	}
	sites := appid.SitesAt(st, id.Path)
	if len(sites) > 1 && !q.AllNames {
		return nil
	}
	isOneDeclaredSite := len(sites) == 1 && st.SiteAt(sites[0].Host, id.Path) != nil
	if !isOneDeclaredSite && !appid.IsPartOfOthers(st, id.Path) {
		return nil
	}
	for _, site := range sites {
		hosts = append(hosts, site.Host)
	}
	if appid.IsListed(st, appid.ID{Host: "*", Path: id.Path}) && !slices.Contains(hosts, "*") {
		hosts = append(hosts, "*") // these workers share the requests of the sites by alias
	}
	return hosts
}

// checkCanBeHeldApart refuses a path whose requests cannot be told from those of a declared site by any host name.
func checkCanBeHeldApart(st *fsm.State, op fsm.Op, q *api.IntentRequest) error {
	if op == fsm.OpRelease || st.Settings().UseAlias != "false" || hostsForPath(st, q) == nil {
		return nil
	}
	var undeclared []string
	for _, n := range st.Nodes() {
		for _, d := range appid.DeploymentsOf(n, fsm.Path(q.Context)) {
			if !st.AreSiteHosts(d.Aliases) {
				undeclared = append(undeclared, d.SelectorHost())
			}
		}
	}
	if len(slices.Compact(undeclared)) < 2 {
		return nil
	}
	return &api.Refused{
		Detail: "this would also affect a declared site, because shared.use_alias is false, and the workers of " + q.Context + " have no host name in common",
		Hint:   "Name the workers or their domain, or declare a site for them",
	}
}

// applicationCommands returns the commands for a drain, hold or release on all workers. If they concern one site, it
// sets q.Alias.
func applicationCommands(st *fsm.State, op fsm.Op, q *api.IntentRequest) (commands []fsm.Command) {
	hosts := hostsForPath(st, q)
	if op == fsm.OpRelease || hosts == nil {
		return appCommands(st, op, q)
	}
	for _, host := range hosts {
		q.Alias = storedHost(st, appid.ResolveOn(st, appid.ID{Host: host, Path: fsm.Path(q.Context)}, ""))
		commands = append(commands, appCommands(st, op, q)...)
	}
	if len(hosts) > 1 {
		q.Alias = ""
	}
	return commands
}

// storedHost returns the alias of the existing drain or hold that a selector names, or else the selector's host.
func storedHost(st *fsm.State, id appid.ID) string {
	if h := appHoldOf(st, id); h != nil {
		return h.Alias
	}
	return id.Host
}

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
			for _, c := range v.Contexts {
				if isSelected && (id.Path == "" || c.Path == id.Path) {
					list = append(list, appid.ID{Host: appid.MainHost(st, v.Aliases, n.Route, n.Config.Host), Path: c.Path})
				}
			}
		}
	}
	if list == nil && id.Path != "" {
		list = append(list, id)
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
