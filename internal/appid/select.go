package appid

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// withoutMachines is a state in which neither a stock alias nor a machine's name is a site name. It finds no
// name in aliases that name no site in the actual state, so an empty Deployment.Site needs no distinction
// between "none" and "not provided".
var withoutMachines = func() *fsm.State {
	settings := fsm.DefaultSettings()
	settings.UseAlias = "false"
	s, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion, Settings: &settings})
	return s
}()

// A Deployment is one virtual host of a worker that has the context path in question.
type Deployment struct {
	Worker  fsm.JVMRoute
	Address string // the worker's host
	Aliases []string
	Site    string // the result of MainHost, if the state or a replica has provided it
}

// MainHost returns the host name in the identity of the deployed application.
func (d Deployment) MainHost() string {
	if d.Site != "" {
		return d.Site
	}
	return MainHost(withoutMachines, d.Aliases, d.Worker, d.Address)
}

// SiteNames returns the aliases that name a site.
func (d Deployment) SiteNames() []string {
	names := withoutMachines.SiteNames(d.Aliases, d.Worker, d.Address)
	if d.Site != "" && !slices.Contains(names, d.Site) {
		names = append(names, d.Site)
	}
	return names
}

// DeploymentsOf lists the virtual hosts of n that have a context at path.
func DeploymentsOf(n *fsm.Node, path fsm.Path) (list []Deployment) {
	for _, v := range n.VHosts {
		if slices.ContainsFunc(v.Contexts, func(c fsm.Context) bool { return c.Path == path }) {
			list = append(list, Deployment{Worker: n.Route, Address: n.Config.Host, Aliases: v.Aliases})
		}
	}
	return list
}

// SitesOf is like DeploymentsOf, but also sets Site, which Select needs to honor the listed hosts of s.
func SitesOf(s *fsm.State, n *fsm.Node, path fsm.Path) []Deployment {
	list := DeploymentsOf(n, path)
	for i, d := range list {
		list[i].Site = MainHost(s, d.Aliases, d.Worker, d.Address)
	}
	return list
}

// An AmbiguousError is the error for a selector that matches several applications.
type AmbiguousError struct {
	Selector   ID
	Candidates []ID // a selector for each application
}

func (e *AmbiguousError) Error() string { return Ambiguous(e.Selector, Strings(e.Candidates)).Error() }

// Strings formats a list of IDs.
func Strings(ids []ID) []string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	return texts
}

// DefaultHost is the host in the selector for an application whose aliases name no site.
const DefaultHost = "localhost"

// Select returns those of the deployments at the selector's path that belong to the selected application.
// The error is an *AmbiguousError if the selector has no host, and different workers serve its path under
// different hosts.
//
// Servers add "localhost" to the aliases of a site. That name therefore selects the deployments without a
// site name, and others only if there is none. The alias "*" counts only if no deployment has the host.
func (id ID) Select(all []Deployment) ([]Deployment, error) {
	if IsSiteName(id.Host) {
		if named := closestTo(id.Host, all); len(named) > 0 {
			return named, nil
		}
		return filter(all, func(d Deployment) bool { return slices.Contains(d.Aliases, "*") }), nil
	}
	if id.Host != "" {
		unnamed := filter(all, func(d Deployment) bool { return d.MainHost() == "" })
		if len(unnamed) > 0 {
			return unnamed, nil
		}
		return filter(all, func(d Deployment) bool { return namesHost(d.Aliases, id.Host) }), nil
	}
	sites := groupBySite(all)
	if !slices.ContainsFunc(sites, func(s site) bool { return !maps.Equal(s.workers, sites[0].workers) }) {
		return all, nil
	}
	err := &AmbiguousError{Selector: id}
	for _, s := range sites {
		err.Candidates = append(err.Candidates, ID{s.host, id.Path})
	}
	slices.SortFunc(err.Candidates, ID.Compare)
	return nil, err
}

// closestTo returns the deployments that receive the requests for a host: those with that alias, or else
// those with the most specific wildcard for its domain.
func closestTo(host string, all []Deployment) []Deployment {
	for name := range AliasesFor(host) {
		if found := filter(all, func(d Deployment) bool { return d.hasAlias(name) }); len(found) > 0 {
			return found
		}
	}
	return nil
}

// AliasesFor yields the canonical aliases that match a host, in order of precedence: the name itself, and
// then the wildcards for its domains. It omits "*".
func AliasesFor(host string) iter.Seq[string] {
	return func(yield func(string) bool) {
		name := fsm.CanonicalHost(host)
		for domain, more := name, true; more && yield(name); name = "*." + domain {
			_, domain, more = strings.Cut(domain, ".")
		}
	}
}

func (d Deployment) hasAlias(canonical string) bool {
	return slices.ContainsFunc(d.Aliases, func(alias string) bool { return fsm.CanonicalHost(alias) == canonical })
}

// Receivers returns those of the deployments at the selector's path that can receive its requests: all
// if it has no host, or else those with the closest alias and those with the alias "*".
func (id ID) Receivers(all []Deployment) []Deployment {
	if id.Host == "" {
		return all
	}
	named := filter(closestTo(id.Host, all), func(d Deployment) bool { return !d.hasAlias("*") })
	return append(named, filter(all, func(d Deployment) bool { return d.hasAlias("*") })...)
}

func filter(list []Deployment, keep func(Deployment) bool) []Deployment {
	return slices.DeleteFunc(slices.Clone(list), func(d Deployment) bool { return !keep(d) })
}

// A site stands for deployments that are connected through common site names.
type site struct {
	host    string // selects the first deployment
	workers map[fsm.JVMRoute]bool
}

// groupBySite returns the sites of the deployments. Those without a site name form one.
func groupBySite(all []Deployment) (sites []site) {
	names := make([][]string, len(all))
	byName := map[string][]int{}
	for i, d := range all {
		names[i] = d.SiteNames()
		if len(names[i]) == 0 {
			names[i] = []string{DefaultHost}
		}
		for _, name := range names[i] {
			byName[name] = append(byName[name], i)
		}
	}
	visited := make([]bool, len(all))
	for first := range all {
		if visited[first] {
			continue
		}
		s := site{host: cmp.Or(all[first].MainHost(), DefaultHost), workers: map[fsm.JVMRoute]bool{}}
		for queue := []int{first}; len(queue) > 0; queue = queue[1:] {
			i := queue[0]
			if visited[i] {
				continue
			}
			visited[i], s.workers[all[i].Worker] = true, true
			for _, name := range names[i] {
				queue = append(queue, byName[name]...)
				delete(byName, name)
			}
		}
		sites = append(sites, s)
	}
	return sites
}
