package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

// writeDeclaredSites writes shared.sites if each virtual host gives all its paths to one of several balancers
// of mod_cluster. The rules remain, because they also cover the ports and the unknown host names.
func (c *converter) writeDeclaredSites(s *server) {
	if d := s.globals["shared.use_alias"]; !s.cluster || (d != nil && isOn(d.Arg(0))) {
		return // a site ignores the aliases
	}
	var hosts []*host
	var balancers []string
	balancerOf, namesOf := map[string]string{}, map[*host][]string{}
	for _, p := range s.ports {
		for _, h := range p.hosts {
			owner, ok := s.soleBalancer(h)
			if !ok {
				return
			}
			if owner == "" {
				continue
			}
			balancers = appendNew(balancers, owner)
			for _, name := range p.namesOf(h) {
				earlier, isTaken := balancerOf[name]
				if (isTaken && earlier != owner) || strings.ContainsAny(name, "*?") {
					return // sites have no ports, and another order for wildcards
				}
				if isTaken || owner == s.defaultBalancer {
					continue
				}
				if namesOf[h] == nil {
					hosts = append(hosts, h)
				}
				balancerOf[name], namesOf[h] = owner, append(namesOf[h], name)
			}
		}
	}
	if len(balancers) < 2 {
		return
	}
	for _, h := range hosts {
		names := namesOf[h]
		c.Doc.Add("shared.sites", result.Object("hosts", names, "balancer", balancerOf[names[0]]), h.top.from)
		c.Warn("shared.sites assigns host names to balancers: if a worker has several virtual hosts, each needs a name of its site as an alias")
	}
}

// soleBalancer returns the balancer of mod_cluster to which a host forwards all paths unchanged, or "" if the host
// forwards nothing. It returns false if the host has any other route.
func (s *server) soleBalancer(h *host) (name string, ok bool) {
	routes := slices.DeleteFunc(s.reachableActions(h), func(r rule) bool { return r.act.kind != "route" })
	if len(routes) == 0 {
		return "", true
	}
	r := routes[0]
	isRegistered := r.via != nil && len(r.via.balancer.members) == 0
	return r.act.balancer, isRegistered && r.covers(&everything) && r.act.replace+r.act.path == ""
}
