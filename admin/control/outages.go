package control

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func (c *Call) ForgetOutage(q *api.ForgetOutageRequest) (api.Forgotten, error) {
	id, err := resolveApplication(c.state, q.Context, q.Alias)
	if err != nil {
		return api.Forgotten{}, err
	}
	path := id.Path
	q.Alias = id.Host
	if !hasOutage(c.state, path, q.Alias) {
		q.Alias, _ = c.state.SiteOfContext(q.Alias, path)
		path = outerOutagePath(c.state, path, q.Alias)
	}
	command := fsm.Command{Op: fsm.OpForget, Context: path, Alias: q.Alias}
	if err := checkOutage(c.state, path, q.Alias); err != nil {
		return api.Forgotten{}, err
	}
	if sites := sitesWithOutage(c.state, path); q.Alias == "" && len(sites) > 1 {
		return api.Forgotten{}, api.InvalidRequestError{Field: "context", Err: appid.Ambiguous(id, sites)}
	}
	index, err := c.Commit(q.Reason, command)
	return api.Forgotten{Index: index, Context: string(path), Unconfirmed: c.Unconfirmed(index)}, err
}

func hasOutage(st *fsm.State, path fsm.Path, alias string) bool {
	return slices.ContainsFunc(st.OutagesAt(path), func(o *fsm.Outage) bool { return o.HasAlias(alias) })
}

// outerOutagePath returns the path under which the outage of a site is stored, if its context is outside the
// site's path. Otherwise it returns the given path.
func outerOutagePath(st *fsm.State, path fsm.Path, alias string) fsm.Path {
	if alias == "" || hasOutage(st, path, alias) {
		return path
	}
	sitePaths := appid.SitePathsOf(st)
	for _, o := range st.Outages() {
		if o.HasAlias(alias) && sitePaths.Of(o.Balancer, o.Aliases, o.Path) == path {
			return o.Path
		}
	}
	return path
}

// checkOutage returns an error unless an application has an outage. An empty alias stands for any.
func checkOutage(st *fsm.State, path fsm.Path, alias string) error {
	id := appid.ID{Host: alias, Path: path}
	if hasOutage(st, path, alias) {
		return nil
	}
	for _, n := range st.Nodes() {
		if n.Context(alias, path) != nil {
			remove := textfmt.Command("quorate", "workers", "remove").Operands(string(n.Route))
			return endpoint.Errorf(endpoint.Refused, "%s still has a registered worker; if that worker is permanently lost, first run `%s`", id, remove).In("context")
		}
	}
	for _, a := range st.Settings().Applications {
		requiresWorkers := a.Context == string(path) && a.MinWorkers > 0
		if requiresWorkers && (len(a.Hosts) == 0 || id.Selects(a.Hosts, path)) {
			return endpoint.Errorf(endpoint.Refused, "%s has min_workers in shared.applications; remove that setting with `quorate config apply`", id).In("context")
		}
	}
	var known []appid.ID
	for _, o := range st.Outages() {
		known = append(known, appid.ID{Host: appid.MainHost(st, o.Aliases, o.Worker, ""), Path: o.Path})
	}
	hint := "no application has an outage"
	if len(known) > 0 {
		hint = "known names: " + appid.Suggest(id, known)
	}
	field := "context"
	if len(st.OutagesAt(path)) > 0 {
		field = "alias"
	}
	return endpoint.Errorf(endpoint.NotFound, "no outage of %q; %s", id, hint).In(field)
}

// sitesWithOutage returns a selector for each site that has an outage at a path.
func sitesWithOutage(st *fsm.State, path fsm.Path) (selectors []string) {
	for _, o := range st.OutagesAt(path) {
		host := cmp.Or(appid.MainHost(st, o.Aliases, o.Worker, ""), fsm.Lower(o.Aliases[0]))
		selectors = append(selectors, appid.ID{Host: host, Path: path}.String())
	}
	slices.Sort(selectors)
	return slices.Compact(selectors)
}
