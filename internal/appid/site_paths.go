package appid

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// SitePaths finds the declared sites that contexts serve from outside the site's path. The host and path of such a
// context can be the name of another site, so the site's path names the application instead.
type SitePaths struct {
	state      *fsm.State
	byBalancer map[string]map[string][]*fsm.Site // by first host; filled on demand
}

// SitePathsOf returns the SitePaths of a state. They are not safe for concurrent use.
func SitePathsOf(s *fsm.State) *SitePaths { return &SitePaths{state: s} }

// Of returns the path of the first site that a context serves from outside, or "". The hosts are the aliases of
// its virtual host.
func (x *SitePaths) Of(balancer string, hosts []string, context fsm.Path) fsm.Path {
	if len(hosts) == 0 || len(x.state.SitesOf(balancer)) == 0 {
		return ""
	}
	isOwn := func(site *fsm.Site) bool { return site.Balancer == balancer && slices.Equal(site.Hosts, hosts) }
	if owner := x.state.SiteAt(hosts[0], context); owner != nil && isOwn(owner) {
		return ""
	}
	for _, site := range x.sitesNamed(balancer, hosts[0]) {
		if isOwn(site) && x.leadsOutside(site, string(context)) {
			return fsm.Path(site.Path)
		}
	}
	return ""
}

func (x *SitePaths) sitesNamed(balancer, host string) []*fsm.Site {
	if x.byBalancer == nil {
		x.byBalancer = map[string]map[string][]*fsm.Site{}
	}
	if x.byBalancer[balancer] == nil {
		byHost := map[string][]*fsm.Site{}
		for _, site := range x.state.SitesOf(balancer) {
			byHost[site.Hosts[0]] = append(byHost[site.Hosts[0]], site)
		}
		x.byBalancer[balancer] = byHost
	}
	return x.byBalancer[balancer][host]
}

// leadsOutside reports whether a context encloses a site, or is the target of a rule that rewrites its requests.
func (x *SitePaths) leadsOutside(site *fsm.Site, context string) bool {
	if isWithin(context, site.Path) {
		return false
	}
	if context != "/" && isWithin(site.Path, context) {
		return true
	}
	return slices.ContainsFunc(x.state.Settings().Rules, func(r fsm.Rule) bool {
		target, _, _ := strings.Cut(cmp.Or(r.ReplacePrefix, r.RewritePath), "$")
		source := strings.TrimSuffix(cmp.Or(r.Path, r.PathPrefix), "*")
		return target != "" && areNested(source, site.Path) && areNested(target, context)
	})
}

// isWithin reports whether path is prefix or below it, comparing whole segments.
func isWithin(path, prefix string) bool {
	rest, hasPrefix := strings.CutPrefix(path, strings.TrimSuffix(prefix, "/"))
	return hasPrefix && (rest == "" || rest[0] == '/')
}

func areNested(a, b string) bool { return isWithin(a, b) || isWithin(b, a) }
