package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// This file determines the context paths to which a declared site routes.

// A siteVHost describes the virtual host that a balancer's workers get for its sites with the same hosts.
type siteVHost struct {
	hosts     []string
	paths     []string // those of the sites
	balancer  string
	rewritten []string // paths outside the sites, to which rules rewrite requests
	selected  []string // paths for which rules select the balancer
}

// planVHosts fills in x.vhosts and x.vhostsByHost.
func (x *siteIndex) planVHosts(rules []Rule) {
	var rewriting []*Rule
	selecting := cow.NewTree[[]*Rule]()
	for i := range rules {
		r := &rules[i]
		if r.rewriteTarget() != "" {
			rewriting = append(rewriting, r)
		}
		appendAt(&selecting, Lower(r.Balancer), r)
	}
	var all []*siteVHost
	for sites := range x.byBalancer.All() {
		vhosts := groupByHosts(sites)
		for _, v := range vhosts {
			for _, r := range rewriting {
				v.addRewrite(r, x)
			}
		}
		own, _ := selecting.Get(sites[0].Balancer)
		for _, r := range own {
			vhosts[0].addSelection(r, rewriting)
		}
		x.vhosts.Put(sites[0].Balancer, vhosts)
		all = append(all, vhosts...)
	}
	x.vhostsByHost = newListIndex(all, func(v *siteVHost) []string { return v.hosts })
}

func groupByHosts(sites []*Site) (vhosts []*siteVHost) {
	keyOf := func(site *Site) string { return strings.Join(site.Hosts, ",") }
	byHosts := newListIndex(sites, func(site *Site) []string { return []string{keyOf(site)} })
	for _, site := range sites {
		group := byHosts.get(keyOf(site))
		if group[0] != site {
			continue
		}
		v := &siteVHost{hosts: site.Hosts, balancer: site.Balancer}
		for _, member := range group {
			v.paths = append(v.paths, member.Path)
		}
		vhosts = append(vhosts, v)
	}
	return vhosts
}

// addRewrite records the target of r, if r can rewrite a request of v to a path that is not one of its sites'.
func (v *siteVHost) addRewrite(r *Rule, x *siteIndex) {
	if !r.mayMatchHosts(v.hosts) || (r.Balancer != "" && Lower(r.Balancer) != v.balancer) {
		return
	}
	from, to := r.coveredPath(), r.rewriteTarget()
	enclosesSite := slices.ContainsFunc(v.paths, func(path string) bool { return isWithin(path, from) })
	if (enclosesSite || v.owns(from, x)) && !v.owns(to, x) {
		v.rewritten = append(v.rewritten, to)
	}
}

// addSelection records the paths with which the requests of r, which selects the balancer, can arrive.
func (v *siteVHost) addSelection(r *Rule, rewriting []*Rule) {
	v.selected = append(v.selected, r.coveredPath())
	for _, other := range rewriting {
		if areNested(r.coveredPath(), other.coveredPath()) && (len(r.Hosts) == 0 || other.mayMatchHosts(r.Hosts)) {
			v.selected = append(v.selected, other.rewriteTarget())
		}
	}
}

// owns reports whether a path belongs to a site of v, under at least one of its hosts.
func (v *siteVHost) owns(path string, x *siteIndex) bool {
	if !slices.ContainsFunc(v.paths, func(own string) bool { return isWithin(path, own) }) {
		return false
	}
	return slices.ContainsFunc(v.hosts, func(host string) bool {
		site := x.longestPathOf(host, path)
		return site.Balancer == v.balancer && slices.Equal(site.Hosts, v.hosts)
	})
}

// routesTo reports whether the requests of the sites of v can reach a context.
func (v *siteVHost) routesTo(context Path, x *siteIndex) bool {
	path := string(context)
	enclosesSite := path != "/" && slices.ContainsFunc(v.paths, func(own string) bool { return own != path && isWithin(own, path) })
	isRewriteTarget := slices.ContainsFunc(v.rewritten, func(target string) bool { return areNested(target, path) })
	return enclosesSite || isRewriteTarget || v.owns(path, x)
}

// canHave reports whether a site of v or a rule can lead to a context.
func (v *siteVHost) canHave(context Path, x *siteIndex) bool {
	return v.routesTo(context, x) || v.isSelectedByRule(context)
}

// isSelectedByRule reports whether a rule that selects the balancer can lead to a context. As for a site, the
// root context does not serve a longer path.
func (v *siteVHost) isSelectedByRule(context Path) bool {
	return slices.ContainsFunc(v.selected, func(path string) bool {
		return path == "/" || (context != "/" && areNested(path, string(context)))
	})
}

// coveredPath returns a path that contains all requests that r matches.
func (r *Rule) coveredPath() string {
	return literalDirectory(cmp.Or(r.Path, r.PathPrefix, "/"), "*")
}

// rewriteTarget returns a path that contains all results of the rewrite of r, or "" if r has none.
// It has no parameters: they select no context, and can have secrets, which must not affect Apply.
func (r *Rule) rewriteTarget() string {
	segments := strings.Split(cmp.Or(r.ReplacePrefix, r.RewritePath), "/")
	for i, segment := range segments {
		segments[i], _, _ = strings.Cut(segment, ";")
	}
	return literalDirectory(strings.Join(segments, "/"), "$")
}

// literalDirectory returns the segments of a pattern that precede the first one with a placeholder.
func literalDirectory(pattern, placeholder string) string {
	literal, _, hasPlaceholder := strings.Cut(pattern, placeholder)
	if !hasPlaceholder {
		return pattern
	}
	return cmp.Or(literal[:max(0, strings.LastIndexByte(literal, '/'))], "/")
}

// mayMatchHosts returns false only if r matches no request for one of the hosts, which can be wildcards.
func (r *Rule) mayMatchHosts(hosts []string) bool {
	return len(r.Hosts) == 0 || r.HostPatterns || slices.ContainsFunc(r.Hosts, func(name string) bool {
		name = CanonicalHost(name)
		return name == "*" || slices.ContainsFunc(hosts, func(host string) bool { return coversHost(name, host) || coversHost(host, name) })
	})
}
