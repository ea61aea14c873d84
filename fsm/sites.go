package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// A Site is an element of shared.sites. Its requests reach only its balancer, and no other requests do,
// unless a rule selects a balancer. It requires schema version 8.
type Site struct {
	Hosts    []string // in the form of CanonicalHost; the first one identifies the site
	Path     string   // "/", or a path without a trailing slash
	Balancer string   // in lower case
}

// MaxSites is the maximum length of shared.sites.
const MaxSites = 10_000

// declaredSitesSchema is the first schema version that has shared.sites.
const declaredSitesSchema = 8

var siteFields = fieldTable[Site]{
	newField("hosts", func(s *Site) *[]string { return &s.Hosts }, hostsCodec, nil, validator("a site has invalid hosts", areSiteHosts)),
	newField("path", func(s *Site) *string { return &s.Path }, pathCodec, "", validator("a site has an invalid path", isSitePath)),
	newField("balancer", func(s *Site) *string { return &s.Balancer }, balancerCodec, "", validator("a site has an invalid balancer", isSiteBalancer)),
}

var sitesCodec = listCodec(siteFields)

func areSiteHosts(hosts []string) bool {
	isInvalid := func(host string) bool {
		namesOneHost := host != "" && host != "*"
		isWellFormed := len(host) <= MaxAlias && isInfoSafe(host) && host == CanonicalHost(host)
		return !namesOneHost || !isWellFormed
	}
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, isInvalid)
}

func isSitePath(path string) bool {
	if path == "/" {
		return true
	}
	return strings.HasPrefix(path, "/") && !strings.HasSuffix(path, "/") && len(path) <= MaxContext
}

func isSiteBalancer(name string) bool {
	return name != "" && isShortName(name) && isInfoSafe(name) && name == Lower(name)
}

// checkSites returns the reason why the list is invalid, or "".
func checkSites(list []Site) string {
	if len(list) > MaxSites {
		return "too many sites: the limit is " + strconv.Itoa(MaxSites)
	}
	seen := cow.NewTree[bool]()
	for _, site := range list {
		for _, host := range site.Hosts {
			if _, isDuplicate := seen.Get(host + site.Path); isDuplicate {
				return "shared.sites declares " + host + site.Path + " twice"
			}
			seen.Put(host+site.Path, true)
		}
	}
	return siteFields.checkAll(list)
}

// checkSiteBalancers refuses a site of the default balancer, which every unconfigured worker would join.
func (s *Settings) checkSiteBalancers() string {
	if slices.ContainsFunc(s.Sites, func(site Site) bool { return site.Balancer == Lower(s.DefaultBalancer) }) {
		return "a site cannot use shared.default_balancer: give its workers a balancer of their own"
	}
	return ""
}

// A siteIndex holds shared.sites for lookups. It is immutable.
type siteIndex struct {
	byURL        listIndex[*Site] // by host, followed by the path
	byHost       listIndex[*Site]
	byBalancer   cow.Tree[[]*Site]
	vhosts       cow.Tree[[]*siteVHost] // by balancer
	vhostsByHost listIndex[*siteVHost]
}

func indexSites(s *Settings) *siteIndex {
	x := &siteIndex{byBalancer: cow.NewTree[[]*Site](), vhosts: cow.NewTree[[]*siteVHost]()}
	sites := make([]*Site, len(s.Sites))
	for i := range s.Sites {
		sites[i] = &s.Sites[i]
		appendAt(&x.byBalancer, sites[i].Balancer, sites[i])
	}
	x.byURL = newListIndex(sites, (*Site).urls)
	x.byHost = newListIndex(sites, func(site *Site) []string { return site.Hosts })
	x.planVHosts(s.Rules)
	return x
}

// urls returns the keys of a site in siteIndex.byURL.
func (s *Site) urls() []string {
	urls := make([]string, len(s.Hosts))
	for i, host := range s.Hosts {
		urls[i] = host + s.Path
	}
	return urls
}

func appendAt[T any](t *cow.Tree[[]T], key string, element T) {
	list, _ := t.Get(key)
	t.Put(key, append(list, element))
}

// SiteAt returns the declared site to which a host and path belong, or nil. An exact host wins over the most
// specific wildcard, and then the longest path wins. The caller must not modify the site.
func (s *State) SiteAt(host string, path Path) *Site {
	return s.sites.siteAt(CanonicalHost(host), string(path))
}

func (x *siteIndex) siteAt(host, path string) *Site {
	if len(x.byURL.keys) == 0 {
		return nil
	}
	site := x.longestPathOf(host, path)
	for dot := 0; site == nil && dot < len(host); dot++ {
		if host[dot] == '.' {
			site = x.longestPathOf("*"+host[dot:], path)
		}
	}
	return site
}

func (x *siteIndex) longestPathOf(host, path string) *Site {
	for {
		if sites := x.byURL.get(host + path); sites != nil {
			return sites[len(sites)-1]
		}
		if len(path) <= 1 {
			return nil
		}
		path = path[:max(1, strings.LastIndexByte(path, '/'))]
	}
}

// SitesOf returns the declared sites of a balancer, in their order. The caller must not modify them.
func (s *State) SitesOf(balancer string) []*Site {
	list, _ := s.sites.byBalancer.Get(balancer)
	return list
}

func (s *State) hasSites(balancer string) bool { return len(s.SitesOf(balancer)) > 0 }

// AreSiteHosts reports whether a list of aliases is exactly the hosts of a declared site.
func (s *State) AreSiteHosts(aliases []string) bool {
	if len(aliases) == 0 {
		return false
	}
	list := s.sites.byHost.get(aliases[0])
	return slices.ContainsFunc(list, func(site *Site) bool { return slices.Equal(site.Hosts, aliases) })
}

// isWithin reports whether path is prefix or below it, comparing whole segments.
func isWithin(path, prefix string) bool {
	rest, hasPrefix := strings.CutPrefix(path, strings.TrimSuffix(prefix, "/"))
	return hasPrefix && (rest == "" || rest[0] == '/')
}

// areNested reports whether one of two paths is within the other.
func areNested(a, b string) bool { return isWithin(a, b) || isWithin(b, a) }

// coversHost reports whether a name is host, or a wildcard for its domain.
func coversHost(name, host string) bool {
	return name == host || (strings.HasPrefix(name, "*.") && strings.HasSuffix(host, name[1:]))
}
