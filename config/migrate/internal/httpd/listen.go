package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// isClientPort reports whether a port is a well-known HTTP or HTTPS port. If such a port receives
// MCMP, it is assumed to carry client traffic as well.
func isClientPort(port string) bool { return source.OneOf(port, "80 443 8080 8443") }

// boundPorts returns the ports of a virtual host. A "*" port becomes the default port of the host's
// scheme.
func (h *host) boundPorts() (all []string) {
	for _, a := range h.addrs {
		_, port := splitVirtualHostAddress(a)
		if port == "*" {
			port = h.defaultPort()
		}
		all = append(all, port)
	}
	return all
}

func (h *host) defaultPort() string {
	if h.tls.on != nil {
		return "443"
	}
	return "80"
}

// isMCMPOnly reports whether h is a virtual host that receives MCMP and no client traffic.
func (h *host) isMCMPOnly() bool {
	isMCMPVirtualHost := h.mcmp && h.d != nil
	return isMCMPVirtualHost && !h.hasProxyPass && !slices.ContainsFunc(h.boundPorts(), isClientPort)
}

// isMCMPOnlyPort reports whether a port is dedicated to MCMP.
func (s *server) isMCMPOnlyPort(port string) bool {
	return (s.main.mcmp && port == result.DefaultMCMPPort) ||
		slices.ContainsFunc(s.hosts, func(h *host) bool { return h.isMCMPOnly() && slices.Contains(h.boundPorts(), port) })
}

// assumeListens adds Listen directives to a partial configuration that has none for clients, such
// as a single site file or mod_cluster.conf. It adds one for each port of the virtual hosts, plus
// the default port if all of those ports are dedicated to MCMP. The report shows the default port
// at the line of the given directive.
func (c *converter) assumeListens(s *server, first *source.Directive) {
	var ports []string
	for _, l := range s.listens {
		ports = append(ports, portOf(listenAddress(l.Arg(0))))
	}
	forClients := func(port string) bool { return !s.isMCMPOnlyPort(port) }
	if slices.ContainsFunc(ports, forClients) {
		return
	}
	s.assumedListens = true
	given := len(ports)
	assume := func(at *source.Directive, port string) {
		if !slices.Contains(ports, port) {
			ports = append(ports, port)
			s.listens = append(s.listens, &source.Directive{File: at.File, Line: at.Line, Name: "(assumed) Listen", Args: []string{port}})
		}
	}
	for _, h := range s.hosts {
		for _, port := range h.boundPorts() {
			assume(h.d, port)
		}
	}
	if !slices.ContainsFunc(ports, forClients) {
		assume(first, s.main.defaultPort())
	}
	c.Warn("no Listen for clients was found, so port %s was assumed, on all addresses unless a VirtualHost specifies one. Access restrictions in files that were not passed are not converted",
		strings.Join(ports[given:], " and "))
}
