package config

import (
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// A siteHost is one host of a site.
type siteHost struct {
	host string
	site *Site
}

func (h siteHost) describe() string {
	return h.host + h.site.Path + " of the balancer " + h.site.Balancer
}

// A siteIndex finds the sites of a file by host. Its hosts are canonical, and can be wildcards such as *.example.org.
type siteIndex struct {
	byHost     map[string][]siteHost
	byWildcard map[string][]siteHost // the narrower hosts that a wildcard covers
}

func indexSites(sites []Site) *siteIndex {
	x := &siteIndex{byHost: map[string][]siteHost{}, byWildcard: map[string][]siteHost{}}
	for i := range sites {
		for _, host := range sites[i].Hosts {
			h := siteHost{host, &sites[i]}
			x.byHost[host] = append(x.byHost[host], h)
			for _, wildcard := range hostAndWildcards(host)[1:] {
				x.byWildcard[wildcard] = append(x.byWildcard[wildcard], h)
			}
		}
	}
	return x
}

// hostAndWildcards returns a host and then the wildcards that cover it, the most specific first.
func hostAndWildcards(host string) []string {
	names := []string{host}
	rest := strings.TrimPrefix(host, "*.")
	for strings.Contains(rest, ".") {
		_, rest, _ = strings.Cut(rest, ".")
		names = append(names, "*."+rest)
	}
	return names
}

// find returns the site of a request, or nil. As in routing, the most specific host wins, and then the longest path.
func (x *siteIndex) find(host, path string) (found *Site) {
	for _, name := range hostAndWildcards(host) {
		for _, h := range x.byHost[name] {
			isLonger := found == nil || len(h.site.Path) > len(found.Path)
			if isLonger && ruletext.Within(path, h.site.Path) {
				found = h.site
			}
		}
		if found != nil {
			return found
		}
	}
	return nil
}

// overlapping returns the hosts of sites that have a name in common with host. A wider wildcard is narrowed to host.
func (x *siteIndex) overlapping(host string) (list []siteHost) {
	for _, name := range hostAndWildcards(host) {
		for _, h := range x.byHost[name] {
			list = append(list, siteHost{host, h.site})
		}
	}
	return append(list, x.byWildcard[host]...)
}

// findOtherTeam returns a site of another balancer that receives some of the requests for host and paths.
func (x *siteIndex) findOtherTeam(host string, paths pathRange, balancer string) (_ siteHost, found bool) {
	for _, h := range x.overlapping(host) {
		if h.site.Balancer == balancer {
			continue
		}
		path := paths.base()
		if paths.contains(h.site.Path) {
			path = h.site.Path
		}
		if x.find(h.host, path) == h.site {
			return h, true
		}
	}
	return siteHost{}, false
}
