package appid

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// This file finds what an operator's selector names in a state, including applications whose workers have left.

// ParseSelector is Parse for a selector whose host can also be given separately, as an alias.
func ParseSelector(context, alias string) (ID, error) {
	id := Parse(context)
	if id.Host == "" {
		id.Host = fsm.Lower(alias)
	} else if alias != "" && !strings.EqualFold(alias, id.Host) {
		return ID{}, fmt.Errorf("the alias is %q, but the application has the host %q: specify only one", alias, id.Host)
	}
	return id, nil
}

// WithoutFinalSlash returns the selector with the path that a browser's URL stands for.
func (id ID) WithoutFinalSlash() ID {
	if trimmed := strings.TrimRight(string(id.Path), "/"); trimmed != "" {
		id.Path = fsm.Path(trimmed)
	} else if id.Path != "" {
		id.Path = "/"
	}
	return id
}

// Canonical is WithoutFinalSlash, unless a worker has registered the path with its slash.
func Canonical(s *fsm.State, id ID) ID {
	trimmed := id.WithoutFinalSlash()
	if trimmed == id || len(recentAt(s, id.Path)) > 0 {
		return id
	}
	return trimmed
}

// A recent is a Deployment that can have left, with its balancer.
type recent struct {
	Deployment
	balancer string
}

// predatesSites reports whether the deployment has left before the sites of its balancer got their present hosts.
func (d recent) predatesSites(s *fsm.State) bool {
	return len(s.SitesOf(d.balancer)) > 0 && !s.AreSiteHosts(d.Aliases)
}

// recentAt lists the deployments at a path. For a worker that has none, it lists those that have recently left.
func recentAt(s *fsm.State, path fsm.Path) (list []recent) {
	isDeployed := map[fsm.JVMRoute]bool{}
	for _, n := range s.Nodes() {
		for _, d := range SitesOf(s, n, path) {
			list = append(list, recent{d, n.Config.Balancer})
			isDeployed[n.Route] = true
		}
	}
	addAbsent := func(worker fsm.JVMRoute, address, balancer string, aliases []string) {
		if !isDeployed[worker] {
			list = append(list, recent{Deployment{worker, address, aliases, MainHost(s, aliases, worker, address)}, balancer})
		}
	}
	for d := range s.Departures() {
		if c := d.Context(path); c != nil && !c.Retired {
			addAbsent(d.Worker, d.Address, d.Balancer, d.Aliases)
		}
	}
	for _, o := range s.OutagesAt(path) {
		addAbsent(o.Worker, "", o.Balancer, o.Aliases)
	}
	return list
}

// Exists reports whether a selector names an application that a worker has or has recently had, or that the settings
// declare. Any host is accepted for the workers that list none, because they serve every name.
func Exists(s *fsm.State, id ID) bool {
	if IsListed(s, id) {
		return true
	}
	if id.Host == "*" { // it names only the workers for all hosts
		return false
	}
	all := recentAt(s, id.Path)
	if len(all) == 0 {
		return slices.ContainsFunc(s.Settings().Applications, func(a fsm.Application) bool { return a.Context == string(id.Path) && len(a.Hosts) == 0 })
	}
	return slices.ContainsFunc(all, func(d recent) bool { return !fsm.ListsNames(d.Aliases) || d.hasAlias("*") })
}

// IsListed is like Exists, but requires that a worker or a setting lists the host, if the selector has one.
func IsListed(s *fsm.State, id ID) bool {
	settings := s.Settings()
	lists := func(hosts []string) bool { return id.Host == "" || namesHost(hosts, id.Host) }
	isSite := func(site fsm.Site) bool { return site.Path == string(id.Path) && lists(site.Hosts) }
	isItem := func(a fsm.Application) bool { return a.Context == string(id.Path) && lists(a.Hosts) }
	isPublished := map[string]bool{} // by balancer
	for _, r := range settings.Rules {
		if lists(r.Hosts) {
			isPublished[r.Balancer] = true
		}
	}
	isDeployed := func(d recent) bool { return lists(d.Aliases) || isPublished[d.balancer] }
	return slices.ContainsFunc(settings.Sites, isSite) || slices.ContainsFunc(settings.Applications, isItem) ||
		slices.ContainsFunc(recentAt(s, id.Path), isDeployed)
}

// All lists the identities of the applications on all workers.
func All(s *fsm.State) (list []ID) {
	for _, n := range s.Nodes() {
		list = append(list, On(s, n)...)
	}
	return list
}

// SitesAt returns a selector for each site that has an application at a path, or that is declared there. Workers
// that have recently left count.
//
// The workers for all hosts are a site of their own only if they share their requests with no site by alias. If
// aliases are ignored, all workers without a declared site form one.
func SitesAt(s *fsm.State, path fsm.Path) (list []ID) {
	var named, merged []Deployment
	for _, d := range recentAt(s, path) {
		switch {
		case d.predatesSites(s):
		case s.AreSiteHosts(d.Aliases), s.Settings().UseAlias != "false" && !d.hasAlias("*"):
			named = append(named, d.Deployment)
		default:
			merged = append(merged, d.Deployment)
		}
	}
	for _, site := range groupBySite(named) {
		list = append(list, ID{site.host, path})
	}
	isByAlias := func(d Deployment) bool { return !s.AreSiteHosts(d.Aliases) }
	if len(merged) > 0 && !slices.ContainsFunc(named, isByAlias) {
		list = append(list, ID{merged[0].SelectorHost(), path})
	}
	for _, site := range s.Settings().Sites {
		if site.Path == string(path) {
			list = append(list, ID{site.Hosts[0], path})
		}
	}
	slices.SortFunc(list, ID.Compare)
	return slices.Compact(list)
}

// SelectorHost returns the host name that selects the deployment.
func (d Deployment) SelectorHost() string {
	if d.hasAlias("*") {
		return "*"
	}
	return cmp.Or(d.MainHost(), DefaultHost)
}

// HTTPBalancers returns the balancers that have a worker for requests. TCP workers do not count.
func HTTPBalancers(s *fsm.State) map[string]bool {
	balancers := map[string]bool{}
	for _, n := range s.Nodes() {
		if !n.Config.IsTCP() {
			balancers[n.Config.Balancer] = true
		}
	}
	return balancers
}
