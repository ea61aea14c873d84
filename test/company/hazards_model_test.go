package company

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// This file is the model of TestSitesKeepTheirPromise. It follows sites.md and the way in which Tomcat selects a
// virtual host, and calls nothing of the product.

// An estate is the sites, rules and workers of a cluster.
type estate struct {
	sites   []fsm.Site
	servers map[string]server // by route

	// The hosts of the rules.
	restricted []string // only the office can reach adminPath
	redirected []string
	renamed    []string // a rule sets the Host header
}

const adminPath = "/admin"

// A server is a worker that has the context / on each of its virtual hosts.
type server struct {
	balancer string
	vhosts   [][]string // the aliases; the first is the default virtual host
	isBroken bool       // it responds with 500
	isDown   bool

	selectsByAlias bool // see noteSiteVHosts
}

func (e estate) clone() estate {
	e.servers = maps.Clone(e.servers)
	e.sites = slices.Clone(e.sites)
	for i := range e.sites {
		e.sites[i].Hosts = slices.Clone(e.sites[i].Hosts)
	}
	e.restricted = slices.Clone(e.restricted)
	e.redirected = slices.Clone(e.redirected)
	e.renamed = slices.Clone(e.renamed)
	return e
}

// teamOf returns "shop" for shop.example and www.shop.example.
func teamOf(host string) string {
	name := strings.TrimSuffix(host, ".example")
	return name[strings.LastIndexByte(name, '.')+1:]
}

// siteOf returns the site of a team, or nil.
func (e estate) siteOf(team string) *fsm.Site {
	for i := range e.sites {
		if teamOf(e.sites[i].Hosts[0]) == team {
			return &e.sites[i]
		}
	}
	return nil
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

func (s server) hasAnyAlias(hosts ...string) bool { return overlap(slices.Concat(s.vhosts...), hosts) }

// noteSiteVHosts marks the workers that have a host of one of their sites on a virtual host other than the default
// one. Their aliases then select the virtual host until they stop, even if the site loses that host.
func (e estate) noteSiteVHosts() {
	for name, s := range e.servers {
		for _, site := range e.sites {
			if s.balancer == site.Balancer && overlap(slices.Concat(s.vhosts[1:]...), site.Hosts) {
				s.selectsByAlias = true
				e.servers[name] = s
			}
		}
	}
}

// receives is rules 2 and 5 of sites.md.
func (s server) receives(site fsm.Site) bool {
	return s.balancer == site.Balancer && (!s.selectsByAlias || s.hasAnyAlias(site.Hosts...))
}

// The kinds of harm. They are also situations that every run must include.
const (
	reachesDefaultHost = "a host reaches the default virtual host"
	reachesOtherSite   = "a worker receives the requests of another site"
	escapesRule        = "a new host escapes an access rule"
	coversPartOfSite   = "an access rule covers only some hosts of a site"
)

// A harm is a request that reaches an application that it must not reach.
type harm struct{ kind, balancer, subject string }

// misdeliveries returns the harms that follow from the sites and the aliases.
func (e estate) misdeliveries() map[harm]bool {
	harms := map[harm]bool{}
	for name, s := range e.servers {
		for _, site := range e.sites {
			if !s.receives(site) {
				continue
			}
			hasOtherVHost := s.selectsByAlias && !overlap(s.vhosts[0], site.Hosts)
			for _, host := range site.Hosts {
				hasRule := slices.Contains(e.redirected, host) || slices.Contains(e.renamed, host)
				if hasOtherVHost && !s.hasAnyAlias(host) && !hasRule {
					harms[harm{reachesDefaultHost, s.balancer, host}] = true
				}
			}
			if !s.hasAnyAlias(site.Hosts...) && e.hasOwnWorker(site) && e.hasOwnSite(s) {
				harms[harm{reachesOtherSite, s.balancer, name}] = true
			}
		}
	}
	return harms
}

// hasOwnWorker reports whether a worker of the site's balancer has one of its hosts as an alias.
func (e estate) hasOwnWorker(site fsm.Site) bool {
	for _, s := range e.servers {
		if s.balancer == site.Balancer && s.hasAnyAlias(site.Hosts...) {
			return true
		}
	}
	return false
}

// hasOwnSite reports whether an alias of a worker is a host of a site of its balancer.
func (e estate) hasOwnSite(s server) bool {
	return slices.ContainsFunc(e.sites, func(site fsm.Site) bool {
		return s.balancer == site.Balancer && s.hasAnyAlias(site.Hosts...)
	})
}

func (e estate) isAdminOpen(host string) bool {
	return !slices.Contains(e.restricted, host) && !slices.Contains(e.redirected, host)
}

// isOpenBeside reports whether a site has one of the given hosts, and another under which adminPath is open.
func (e estate) isOpenBeside(hosts []string) bool {
	return slices.ContainsFunc(e.sites, func(site fsm.Site) bool {
		return overlap(site.Hosts, hosts) && slices.ContainsFunc(site.Hosts, e.isAdminOpen)
	})
}

// harmsOfChange returns the harms that next has, and e has not.
func (e estate) harmsOfChange(next estate) (list []harm) {
	known := e.misdeliveries()
	for h := range next.misdeliveries() {
		if !known[h] {
			list = append(list, h)
		}
	}
	denied := slices.DeleteFunc(slices.Clone(next.restricted), func(host string) bool { return slices.Contains(next.redirected, host) })
	if next.isOpenBeside(denied) && !e.isOpenBeside(e.restricted) {
		list = append(list, harm{kind: coversPartOfSite})
	}
	for _, site := range next.sites {
		old := e.siteOf(teamOf(site.Hosts[0]))
		if old == nil || slices.ContainsFunc(old.Hosts, e.isAdminOpen) {
			continue
		}
		wasRestricted := overlap(e.restricted, old.Hosts) // even if that host is redirected
		staysRestricted := overlap(next.restricted, slices.Concat(old.Hosts, site.Hosts))
		for _, host := range site.Hosts {
			if wasRestricted && staysRestricted && !slices.Contains(old.Hosts, host) && next.isAdminOpen(host) {
				list = append(list, harm{escapesRule, site.Balancer, host})
			}
		}
	}
	return list
}

// failsCompletely reports whether no worker can serve a site.
func (e estate) failsCompletely(site fsm.Site) bool {
	for _, s := range e.servers {
		if s.receives(site) && !s.isBroken && !s.isDown {
			return false
		}
	}
	return true
}
