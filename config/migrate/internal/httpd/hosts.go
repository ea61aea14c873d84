package httpd

import (
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// host is a VirtualHost, or the main server.
type host struct {
	d              *source.Directive // nil: the main server
	addrs          []string          // its addresses, as VirtualHost has them
	names          []string          // ServerName, ServerAlias
	mcmp           bool              // workers register there
	receives       *source.Directive // EnableMCMPReceive
	proxied        bool              // it has a ProxyPass, so it is for users
	tls            tlsFacts
	proto          []string // Protocols
	proxy          bool     // RemoteIPProxyProtocol
	engine         string   // RewriteEngine
	sectionEngine  bool     // a section has RewriteEngine On
	inheritsFirst  bool     // RewriteOptions InheritBefore
	ownProxiesOnly bool     // ProxyPassInherit Off
	inherits       bool     // RewriteOptions Inherit
	preserve       string   // ProxyPreserveHost
	root           string   // DocumentRoot
	slashes        string   // AllowEncodedSlashes

	top         *section          // what it says outside of Locations
	located     []*section        // its Locations
	toProxies   []*section        // <Proxy URL>
	rewritten   []rule            // of mod_rewrite
	refusals    []rule            // of AllowMethods, and of mod_rewrite in sections
	reversed    []reversed        // ProxyPassReverse, ProxyPassReverseCookiePath
	mounts      []rule            // of mod_jk
	unmounted   []rule            // of the variable no-jk
	directories []*section        // those that can restrict MCMP
	passed      []match           // requests that its next lines are not for
	turns       []turn            // of RewriteRule with PT
	lastRule    *source.Directive // the last RewriteRule
	proxies     []rule            // of mod_proxy
	redirects   []rule            // of mod_alias
	always      []rule            // what no section can change
	rules       []rule            // all that its directives become; see rulesOf
}

// server collects what several directives of httpd decide together.
type server struct {
	main           *host
	hosts          []*host
	hostOf         map[*source.Directive]*host // by VirtualHost
	named          map[string][]*host          // by name
	listens        []*source.Directive
	assumedListens bool    // see assumeListens
	ports          []*port // for users
	pools          []*pool

	registrars     []registrar
	narrowedRoutes []rule            // see toWholeSegments
	handlerProxies []*host           // hosts that forward with SetHandler
	frontEnd       *source.Directive // it implies a front-end load balancer

	aliasesOf []alias
	reversed  []reversed
	overrides []string // folders with .htaccess files

	creates                               *source.Directive // CreateBalancers
	tunnels, aliases, timeout, proxyWaits *source.Directive
	closes                                *source.Directive // KeepAlive Off
	managed                               bool              // there is a manager page
	secret                                string            // of AJP workers
	managers                              []*section        // Locations of the manager page
	barred                                bool              // workers need a certificate that nobody can check
	trusted                               []string
	trusts                                *source.Directive
	verify, verifyName                    *source.Directive
	advertise                             *source.Directive
	once                                  map[string]*source.Directive
	cluster                               bool     // workers register with mod_cluster
	routeCookies                          []string // cookies that a Header sets for sessions
	appCookie                             string   // shared.affinity.cookie
	standard                              string   // ManagerBalancerName
	logs                                  logs
}

// look finds out what kind of host it is, before its directives are converted.
func (s *server) look(h *host, body []*source.Directive, nested bool) {
	for _, d := range body {
		switch {
		case d.Section && !d.Is("VirtualHost"):
			s.look(h, d.Body, true)
		case d.Is("EnableMCMPReceive"), d.Is("EnableMCPMReceive"):
			h.mcmp, h.receives, s.cluster = true, d, true
		case d.Is("ProxyPass"), d.Is("ProxyPassMatch"):
			h.proxied = true
		case d.Is("RewriteEngine") && nested:
			h.sectionEngine = h.sectionEngine || on(d.Arg(0))
		case d.Is("RewriteEngine"):
			h.engine = d.Arg(0)
		case d.Is("SSLEngine"):
			h.tls.engine = d
		case d.Is("ServerName"), d.Is("ServerAlias"):
			for _, n := range d.Args {
				if n = bareName(n); isHostName(n) && !slices.Contains(h.names, n) {
					h.names = append(h.names, n)
				}
			}
		}
	}
}

// bareName is the name in a ServerName, without scheme and port.
func bareName(n string) string {
	if _, rest, ok := strings.Cut(n, "://"); ok {
		n = rest
	}
	if h, _, err := net.SplitHostPort(n); err == nil {
		n = h
	}
	return strings.ToLower(n)
}

// adopt adds a name to a host that gets the requests for it: it has *.DOMAIN, or no other host of its address has the name.
func (s *server) adopt(h *host, name string) {
	if !isHostName(name) || slices.Contains(h.names, name) {
		return
	}
	if slices.ContainsFunc(h.names, func(n string) bool { return strings.HasPrefix(n, "*") && strings.HasSuffix(name, n[1:]) }) {
		h.names = append(h.names, name)
		return
	}
	shares := func(o *host) bool {
		return !o.mcmp && slices.ContainsFunc(o.addrs, func(a string) bool { return slices.Contains(h.addrs, a) })
	}
	if slices.ContainsFunc(s.named[name], shares) {
		return
	}
	if first := slices.IndexFunc(s.hosts, shares); h == s.main || first >= 0 && s.hosts[first] == h {
		h.names = append(h.names, name)
	}
}

// listener is a Listen, with the hosts of its address.
type listener struct {
	d              *source.Directive
	address        string
	users, workers []*host
}

// addresses reads all Listen directives.
func (c *converter) addresses(s *server) (all []*listener) {
	wild := map[string]*listener{} // by port, the one for all addresses
	for _, l := range s.listens {
		x := &listener{d: l, address: listenAddress(l.Arg(0))}
		if x.address == "" {
			c.Note(l, result.Manual, "", "the address has no valid port")
			continue
		}
		if rule := c.Refused("traffic.listeners[0].address", x.address); strings.HasPrefix(rule, "must be") {
			c.Note(l, result.Manual, "", rule)
			continue
		}
		host, port, _ := net.SplitHostPort(x.address)
		if first := wild[port]; first != nil && isWild(host) {
			if first.address != x.address { // 0.0.0.0 and [::] are one listener
				first.address = net.JoinHostPort("", port)
			}
			c.Note(l, result.Needless, "", "merged with an earlier Listen for the same port")
			continue
		}
		if slices.ContainsFunc(all, func(o *listener) bool { return o.address == x.address }) {
			c.Note(l, result.Needless, "", "duplicate address")
			continue
		}
		if isWild(host) {
			wild[port] = x
		}
		all = append(all, x)
	}
	served := map[*host]bool{}
	all = c.byAddress(s, all, served)
	for _, x := range all {
		for _, h := range s.at(x.address) {
			served[h] = true
			if h.mcmp {
				x.workers = append(x.workers, h)
			}
			if !h.mcmp || h.proxied {
				x.users = append(x.users, h)
			}
		}
	}
	for _, h := range s.hosts {
		if !served[h] {
			c.Note(h.d, result.Manual, "", "omitted, because no Listen matches this virtual host. If the Listen is in another file, also pass that file")
		}
	}
	s.mainServer(all)
	c.reportNamedAddresses(all)
	return all
}

// byAddress makes one listener for each address that hosts have of a Listen for all addresses. httpd asks no other hosts
// there. quorate cannot listen on one address and on all others, so other hosts are left out.
func (c *converter) byAddress(s *server, listens []*listener, served map[*host]bool) (all []*listener) {
	const unserved = "not served: other virtual hosts use specific addresses on this port, and quorate cannot listen on those and on all addresses at the same time. Specify an IP address here and convert again"
	for _, x := range listens {
		own := s.own(x.address)
		if len(own) == 0 {
			all = append(all, x)
			continue
		}
		if s.prefersWildcard(x.address, own) {
			all = append(all, x)
			for _, address := range own {
				for _, h := range s.at(address) {
					if !slices.Contains(s.at(x.address), h) {
						served[h] = true
						c.Note(h.d, result.Manual, "traffic.listeners", "omitted: quorate cannot listen both on "+address+" and on all addresses of that port. Give this virtual host its own port and convert again")
					}
				}
			}
			continue
		}
		for _, address := range own {
			all = append(all, &listener{d: x.d, address: address})
		}
		if slices.ContainsFunc(s.at(own[0]), func(h *host) bool { return h.mcmp }) {
			continue // users have other ports
		}
		others := s.at(x.address)
		for _, h := range others {
			served[h] = true // as far as it can be
			c.Note(h.d, result.Manual, "traffic.listeners", unserved)
		}
		if len(others) == 0 && s.main.forwards(s) {
			c.Note(x.d, result.Manual, "traffic.listeners", unserved)
		}
	}
	return all
}

// prefersWildcard reports whether a Listen for all addresses should be kept rather than the specific addresses of some
// hosts: they are all loopback addresses, and remote clients are served too.
func (s *server) prefersWildcard(address string, specific []string) bool {
	if slices.ContainsFunc(specific, func(a string) bool { return !isLoopback(a) || slices.ContainsFunc(s.at(a), (*host).onlyWorkers) }) {
		return false
	}
	return len(s.at(address)) > 0 || !s.assumedListens && s.main.forwards(s)
}

// isLoopback reports whether HOST:PORT is reachable only from the local host.
func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// reportNamedAddresses reports hosts whose address is a DNS name, if they share a listener with a host for all addresses.
// httpd served them only on the address that the name resolved to, which may have been an internal one.
func (c *converter) reportNamedAddresses(all []*listener) {
	for _, x := range all {
		hosts := slices.Concat(x.users, x.workers)
		if !slices.ContainsFunc(hosts, func(h *host) bool { return h.d != nil && !h.boundByName() }) {
			continue
		}
		for _, h := range hosts {
			if h.boundByName() {
				c.Note(h.d, result.Manual, "traffic.listeners", result.NowOpen+"this virtual host is now served on every address: replace the hostname with its IP address, or with *, and convert again")
			}
		}
	}
}

// boundByName reports whether all addresses of a virtual host are DNS names.
func (h *host) boundByName() bool {
	return len(h.addrs) > 0 && !slices.ContainsFunc(h.addrs, func(a string) bool {
		name := bareName(a)
		return !isHostName(name) || isIP(name) || name == "_default_" || name == "localhost"
	})
}

// own returns the addresses that hosts have at a Listen for all.
func (s *server) own(address string) (all []string) {
	lh, port, _ := net.SplitHostPort(address)
	for _, h := range s.hosts {
		for _, a := range h.addrs {
			vh, _ := virtual(a)
			one := net.JoinHostPort(vh, port)
			if isWild(lh) && vh != "" && fits(one, a) > 0 && !slices.Contains(all, one) {
				all = append(all, one)
			}
		}
	}
	return all
}

// at returns the hosts that httpd asks for an address: those that name it best.
func (s *server) at(address string) (hosts []*host) {
	best := 1
	for _, h := range s.hosts {
		n := 0
		for _, a := range h.addrs {
			n = max(n, fits(address, a))
		}
		if n > best {
			best, hosts = n, nil
		}
		if n == best {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// mainServer adds the main server to the addresses that no host has.
func (s *server) mainServer(all []*listener) {
	var mine []*listener
	for _, x := range all {
		if len(x.users) == 0 && len(x.workers) == 0 {
			mine = append(mine, x)
		}
	}
	usual := slices.IndexFunc(mine, func(x *listener) bool { return portOf(x.address) == result.WorkersPort })
	for i, x := range mine {
		if s.main.mcmp && i == max(usual, 0) {
			x.workers = []*host{s.main}
		}
		if !s.main.mcmp || i != usual {
			x.users = []*host{s.main}
		}
	}
}

// listeners writes the listeners for workers and for users.
func (c *converter) listeners(s *server) {
	all := c.addresses(s)
	apart := slices.ContainsFunc(all, func(x *listener) bool { return len(x.workers) == 0 })
	moved, users, told := "", 0, map[*host]bool{}
	for _, x := range all {
		if len(x.workers) > 0 {
			h := x.workers[0]
			for _, h := range x.workers {
				s.registrars = append(s.registrars, registrar{h, x.address})
			}
			if len(x.users) == 0 && apart {
				c.Note(x.d, result.Converted, "mcmp.listeners", "")
				c.mcmpListener(s, x.d, x.address, h)
				for _, h := range x.workers {
					told[h] = true
					c.Note(h.receives, result.Converted, "mcmp.listeners", "this listener accepts only MCMP, whereas httpd also served clients on it")
				}
				continue
			}
			if moved == "" {
				address, _, _ := net.SplitHostPort(x.address)
				moved = net.JoinHostPort(address, s.free(result.WorkersPort))
				c.mcmpListener(s, x.d, moved, h)
			}
			for _, h := range x.workers {
				told[h] = true
				c.Note(h.receives, result.Manual, "mcmp.listeners", "clients keep this port, and MCMP moves to port "+portOf(moved)+": update the proxyList of each worker")
				if !slices.Contains(x.users, h) {
					x.users = append(x.users, h)
				}
			}
		}
		c.Note(x.d, result.Converted, "traffic.listeners", "")
		if c.trafficListener(s, x.d, x.address, x.users) {
			users++
		}
	}
	for _, h := range append([]*host{s.main}, s.hosts...) {
		if h.mcmp && !told[h] {
			c.Note(h.receives, result.Manual, "mcmp.listeners", "no Listen matches this virtual host: add the MCMP address manually")
		}
	}
	if c.Doc.Get("mcmp.listeners") == nil && (s.cluster || len(s.pools) == 0) {
		c.Warn("no virtual host receives MCMP, so mcmp.listeners keeps its default, 127.0.0.1:6666")
	}
	if users == 0 {
		c.Doc.List("traffic.listeners", nil, "no virtual host for client traffic was found")
		c.Warn("no virtual host for client traffic was found: traffic.listeners is empty, so the replica is a witness and serves no traffic")
	}
}

// free returns the first number from one on that no Listen has, and no rule.
func (s *server) free(from string) string {
	n, _ := strconv.Atoi(from)
	for slices.ContainsFunc(s.listens, func(l *source.Directive) bool { return portOf(listenAddress(l.Arg(0))) == strconv.Itoa(n) }) ||
		slices.ContainsFunc(s.ports, func(p *port) bool { return p.number == strconv.Itoa(n) }) {
		n++
	}
	return strconv.Itoa(n)
}

func isWild(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }

// listenAddress turns the forms of Listen into HOST:PORT.
func listenAddress(s string) string {
	if !strings.Contains(s, ":") {
		s = ":" + s
	}
	h, port, err := net.SplitHostPort(s)
	if err != nil || port == "" || strings.Trim(port, "0123456789") != "" {
		return ""
	}
	if h == "*" {
		h = ""
	}
	return net.JoinHostPort(h, port)
}

// virtual returns the address and the port of a VirtualHost. The address is "" if it is for all, or has a name: only the old
// machine knows what that stands for. The port is "*" for all.
func virtual(text string) (address, port string) {
	address, port, err := net.SplitHostPort(text)
	if err != nil {
		address, port = strings.Trim(text, "[]"), "*"
	}
	if strings.EqualFold(address, "localhost") {
		address = "127.0.0.1"
	}
	if !isIP(address) || isWild(address) {
		address = ""
	}
	return address, port
}

// fits says how well the address of a VirtualHost names that of a listener; 0: not at all. httpd looks at the address first.
func fits(listener, text string) int {
	lh, lp, _ := net.SplitHostPort(listener)
	if strings.EqualFold(lh, "localhost") {
		lh = "127.0.0.1"
	}
	address, port := virtual(text)
	if address != "" && !strings.EqualFold(address, lh) || port != "*" && port != lp {
		return 0
	}
	n := 1
	if port != "*" {
		n++
	}
	if address != "" {
		n += 2
	}
	return n
}

// isHostName says whether rules can have a name: a host, or *.DOMAIN.
func isHostName(n string) bool {
	return len(n) <= 253 && hostName.MatchString(n) && (isIP(n) || strings.Trim(n, "*.0123456789") != "")
}

var hostName = regexp.MustCompile(`^(\*\.)?([A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?(\.|$))+$`)
