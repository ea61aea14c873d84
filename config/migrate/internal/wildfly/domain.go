package wildfly

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// selectTrees returns the standalone server or the domain among the files, and the host of a domain.
func (w *converter) selectTrees(trees []*element) (root, host *element, err error) {
	var domain, alone *element
	for _, t := range trees {
		into := &alone
		switch t.name {
		case "domain":
			into = &domain
		case "host":
			into = &host
		}
		if *into != nil {
			return nil, nil, &source.Error{File: t.file, Err: errors.New("only one server can be converted at a time: pass one standalone XML file, or domain.xml and the host.xml of the load balancer's host")}
		}
		*into = t
	}
	switch {
	case domain != nil && alone != nil:
		return nil, nil, &source.Error{File: alone.file, Err: errors.New("a standalone server and a domain cannot be converted together: convert them separately")}
	case domain != nil:
		return domain, host, nil
	case host != nil:
		return nil, nil, &source.Error{File: host.file, Err: errors.New("describes one host of a domain: also pass domain.xml")}
	case alone == nil: // the input consists only of jboss-cli scripts
		alone = &element{name: "server", values: w.values}
	}
	return alone, nil, nil
}

// balancerProfiles returns the profiles that balance requests. If a server group uses any of them, it omits the
// unused ones, such as the load-balancer profile that WildFly ships.
func balancerProfiles(domain *element) []*element {
	all := slices.DeleteFunc(domain.find("profile"), func(p *element) bool { return !hasModCluster(p) && len(reverseProxies(p)) == 0 })
	used := slices.DeleteFunc(slices.Clone(all), func(p *element) bool {
		return !slices.ContainsFunc(domain.find("server-group"), func(g *element) bool { return g.get("profile") == p.get("name") })
	})
	if len(used) > 0 {
		return used
	}
	return all
}

func hasModCluster(e *element) bool { return len(e.find("mod-cluster")) > 0 }

// serverFromDomain assembles the load balancer's server from the profile with the mod-cluster filter, the socket
// bindings of its server group and the interfaces of its host.
func (w *converter) serverFromDomain(domain, host *element) *element {
	candidates := balancerProfiles(domain)
	profile := first(candidates, hasModCluster)
	for _, p := range domain.find("profile") {
		switch {
		case p == profile:
		case !slices.Contains(candidates, p):
			w.b.Note(w.directiveFor(p, "name"), result.Needless, "", "not the load balancer's profile")
			if hasModCluster(p) {
				domain.remove(p)
			}
		case profile != nil:
			w.b.Note(w.directiveFor(p, "name"), result.Manual, "", "a second load balancer. To convert it separately, remove the profile "+profile.get("name")+" from a copy of the file")
		}
	}
	if profile == nil {
		return domain
	}
	server := &element{position: domain.position, name: "server", values: w.values, children: []*element{profile}}
	group := w.findServerGroup(domain, profile)
	sockets, offset := "", 0
	if group != nil {
		if s := group.child("socket-binding-group"); s != nil {
			sockets = s.get("ref")
			offset, _ = strconv.Atoi(s.get("port-offset"))
		}
		sockets = cmp.Or(group.get("socket-binding-group"), sockets) // a script sets an attribute instead
		offset = scriptedOffset(group, offset)
	}
	if host != nil {
		offset += w.applyHostConfig(server, host, group)
	} else {
		w.b.Warn("interface addresses and port offsets are defined in host.xml, so also pass that file: quorate migrate domain.xml host.xml")
	}
	server.children = append(server.children, domain.find("interfaces")...)
	if all := w.findSocketBindingGroup(domain, profile, sockets); all != nil {
		bound := *all
		bound.attrs = slices.Clone(all.attrs)
		offset += numberOf(all.get("port-offset"))
		bound.set(attr{all.position, "port-offset", strconv.Itoa(offset)})
		server.children = append(server.children, &bound)
	}
	return server
}

// scriptedOffset returns the port offset that a script gave to a server or a server group, or else that of the file.
func scriptedOffset(e *element, inFile int) int {
	if offset := e.get("socket-binding-port-offset"); offset != "" {
		return numberOf(offset)
	}
	return inFile
}

func numberOf(s string) int { n, _ := strconv.Atoi(s); return n }

// findServerGroup returns the first server group that uses the load balancer's profile, or nil.
func (w *converter) findServerGroup(domain, profile *element) *element {
	var found *element
	for _, g := range domain.find("server-group") {
		switch {
		case g.get("profile") != profile.get("name"):
			w.b.Note(w.directiveFor(g, "name"), result.Needless, "", "not the load balancer's server group")
		case found == nil:
			found = g
			w.b.Note(w.directiveFor(g, "name"), result.Converted, "traffic.listeners, mcmp.listeners", "the listeners use this server group's socket bindings")
		default:
			w.b.Note(w.directiveFor(g, "name"), result.Manual, "traffic.listeners", "a second load balancer. To convert it separately, remove the server group "+found.get("name")+" from a copy of the file")
		}
	}
	return found
}

// applyHostConfig adds the interfaces from host.xml to server, and returns the port offset of the
// load balancer on that host.
func (w *converter) applyHostConfig(server, host, group *element) (offset int) {
	first := true
	for _, s := range host.find("server") {
		if group == nil || s.get("group") != group.get("name") {
			continue
		}
		if !first {
			w.b.Note(w.directiveFor(s, "name"), result.Manual, "traffic.listeners", "a second load balancer on this host: create a separate configuration with different ports for it")
			continue
		}
		first = false
		server.children = append(server.children, s.find("interfaces")...)
		for _, name := range []string{"socket-bindings", "socket-binding-group"} {
			if b := s.child(name); b != nil {
				offset = numberOf(b.get("port-offset"))
				w.b.Note(w.directiveFor(b, "port-offset"), result.Converted, "traffic.listeners, mcmp.listeners", "")
			}
		}
		offset = scriptedOffset(s, offset)
	}
	server.children = append(server.children, host.find("interfaces")...)
	return offset
}

// findSocketBindingGroup returns the named socket binding group. If name is "", it returns the
// first group that defines the filter's management socket binding.
func (w *converter) findSocketBindingGroup(domain, profile *element, name string) *element {
	var fit []*element
	for _, g := range domain.find("socket-binding-group") {
		has := func(s *element) bool {
			return s.get("name") == profile.find("mod-cluster")[0].get("management-socket-binding")
		}
		fits := g.get("name") == name
		if name == "" {
			fits = slices.ContainsFunc(g.children, has)
		}
		if fits {
			fit = append(fit, g)
		}
	}
	if len(fit) == 0 {
		return nil
	}
	if len(fit) > 1 {
		w.b.Note(w.directiveFor(fit[0], "name"), result.Manual, "traffic.listeners, mcmp.listeners",
			fmt.Sprintf("no server group uses the profile %s, so the ports of %s were assumed", profile.get("name"), fit[0].get("name")))
	}
	return fit[0]
}
