package config

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// A Site is an item of shared.sites: host names and a path that belong to one balancer.
type Site struct {
	Hosts    []string `key:"hosts" also:"host|aliases|names" rule:"rule_host" doc:"Host names of the site. *.example.org matches subdomains. The first one names the site in metrics and deployments"`
	Path     string   `key:"path" also:"context|path_prefix" default:"/" rule:"context" doc:"Path of the site, including all paths below it"`
	Balancer string   `key:"balancer" rule:"balancer_or_none" doc:"Balancer whose workers serve the site. Required, and cannot be shared.default_balancer"`
}

// checkSites validates shared.sites, and converts its hosts and paths to their canonical form. The default
// balancer is not checked here, because the cluster can have one that this file omits.
func (l *loader) checkSites() {
	const key = "shared.sites"
	list := l.cfg.Shared.Sites
	if len(list) > fsm.MaxSites {
		l.addError(indexPath(key, fsm.MaxSites), "exceeds the limit of "+strconv.Itoa(fsm.MaxSites)+" sites", "list the hosts of one balancer in one item")
		return
	}
	owners := map[string]string{} // by host and path
	for i := range list {
		s, item := &list[i], indexPath(key, i)
		l.checkSiteFields(item, s)
		if l.hasError(item) {
			continue
		}
		if s.Path != "/" {
			s.Path = strings.TrimSuffix(s.Path, "/")
		}
		for k := range s.Hosts {
			s.Hosts[k] = canonicalSiteHost(s.Hosts[k])
			address := s.Hosts[k] + s.Path
			switch owner := owners[address]; owner {
			case "":
				owners[address] = item
			case item:
				l.addError(indexPath(item+".hosts", k), "is listed twice", "remove one of them")
			default:
				l.addError(indexPath(item+".hosts", k), "is already declared with the path "+s.Path+" by "+owner,
					"remove the host from one of the two sites, or give them different paths")
			}
		}
	}
}

func (l *loader) checkSiteFields(item string, s *Site) {
	if len(s.Hosts) == 0 && !l.hasError(item+".hosts") {
		l.addError(item+".hosts", "must list at least one host name", "add the names that clients use, as in hosts: [shop.example]")
	}
	if s.Balancer == "" {
		l.addError(item+".balancer", "is required", "name the balancer that the site's workers register")
	}
	if len(s.Path) > fsm.MaxContext {
		l.addError(item+".path", "must be at most "+strconv.Itoa(fsm.MaxContext)+" bytes", "")
	}
}

// canonicalSiteHost is like canonicalHost, and also gives an IPv6 address its shortest form, without brackets.
func canonicalSiteHost(host string) string {
	if address, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return address.String()
	}
	return canonicalHost(host)
}
