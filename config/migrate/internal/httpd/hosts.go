package httpd

import (
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// host is a virtual host or the main server.
type host struct {
	d                 *source.Directive // the <VirtualHost> section; nil for the main server
	addrs             []string          // arguments of <VirtualHost>
	serverName        string            // argument of ServerName
	canonical         string            // argument of UseCanonicalName
	remoteIP          string            // the trusted proxies of mod_remoteip
	readsForwardedFor bool              // RemoteIPHeader X-Forwarded-For
	names             []string          // ServerName, ServerAlias
	mcmp              bool              // the host receives MCMP messages
	mcmpDirective     *source.Directive // EnableMCMPReceive
	hasProxyPass      bool              // the host has a ProxyPass, so it serves client traffic
	tls               tlsConfig
	proto             string            // arguments of Protocols
	proxyProtocol     bool              // RemoteIPProxyProtocol
	rewriteEngine     string            // argument of RewriteEngine
	configuresRewrite bool              // has a directive of mod_rewrite, without which it inherits no RewriteRule
	rewriteOptions    []string          // the arguments of all RewriteOptions
	ownProxiesOnly    bool              // ProxyPassInherit Off
	ownBalancersOnly  bool              // BalancerInherit Off
	answersAllNames   bool              // ServerAlias *
	mentionsAJP       bool              // some directive has an ajp:// URL
	encodedSlashes    *source.Directive // AllowEncodedSlashes
	balancerName      *source.Directive // ManagerBalancerName
	proxyDirective    *source.Directive // the first directive of mod_proxy
	declarations      []declaration

	balancers     map[string]*balancer  // those that the host defines or refers to
	views         map[viewKey]*balancer // those that its routes use; see resolveBalancers
	directWorkers map[string][]*member  // the workers of ProxyPass URLs, by origin

	top               *section            // directives outside any nested section
	locations         []*section          // <Location>, <LocationMatch> and <If> sections
	proxySections     []*section          // <Proxy> sections
	rewriteRules      []rule              // rules from mod_rewrite
	reverseDirectives []reverseDirective  // ProxyPassReverse, ProxyPassReverseCookiePath
	mounts            []rule              // rules from mod_jk
	unmounted         []rule              // rules from the no-jk variable
	directories       []*section          // <Directory> and <Files> sections that can restrict MCMP
	fileSections      []fileSection       // <Directory> and <Files> sections whose files are served
	documents         *rule               // from DocumentRoot
	aliases           []rule              // from Alias
	exemptions        []rule              // from the no-gzip variable
	accessLogs        []*source.Directive // CustomLog and TransferLog
	rewrites          []*source.Directive // the RewriteRules
	proxies           []rule              // rules from mod_proxy
	redirects         []rule              // rules from mod_alias
	closed            []rule              // reject the requests of restrictions that were not converted
	preservedHost     []headerChange      // from ProxyPreserveHost
	always            []rule              // rules that no section can override
	cache             hostCache           // the directives of mod_cache
	cacheRules        []rule              // from deriveCacheRules
	rules             []rule              // cached result of rulesOf
}

func newHost(d *source.Directive, top *section) *host {
	h := &host{d: d, top: top, balancers: map[string]*balancer{}, directWorkers: map[string][]*member{}}
	if d != nil {
		h.addrs = d.Args
	}
	return h
}

// server collects the state that depends on several httpd directives.
type server struct {
	main           *host
	hosts          []*host
	hostOf         map[*source.Directive]*host // keyed by <VirtualHost> section
	listens        []*source.Directive
	assumedListens bool        // the input has no Listen for clients, so assumeListens supplied the ports
	ports          []*port     // ports for client traffic
	balancers      []*balancer // of all hosts, as they were defined
	static         []*balancer // the views that become static workers
	misdirected    []string    // the locations of routes to another host's balancer

	clusterSettings settings            // apply to all registered workers, and only to those
	lastSettings    settings            // the last value of any section
	values          map[string][]string // the distinct values that each scoped setting has for routes

	mcmpHosts      []mcmpHost
	handlerProxies []*host           // hosts that forward with SetHandler
	handled        []match           // the requests that have a SetHandler
	frontEnd       *source.Directive // the first directive that implies a front-end load balancer

	setters           map[string][]setter // the directives that set each request variable
	jkVariables       []string            // the variables that JkEnvVar forwards
	scripts           []string            // patterns for the file extensions that have a handler
	managedNames      []string            // from MDomain
	replacesErrors    bool                // some ProxyErrorOverride is on
	reverseDirectives []reverseDirective

	createBalancers string // argument of CreateBalancers
	advertiseOff    bool
	secret          string     // the AJP secret
	managers        []*section // <Location> sections of the manager page
	mcmpLacksCA     bool       // workers need a client certificate, but no CA is configured
	trusted         []string
	remoteIP        string // like host.remoteIP, for all hosts
	trustsExternal  bool   // some proxy may report only public addresses
	trustedAt       *source.Directive
	globals         map[string]*source.Directive
	globalValues    map[string]globalValue
	cluster         bool                // workers register with mod_cluster
	routeCookies    []string            // session cookies that a Header directive sets
	cookieDomains   map[string]string   // the Domain attributes of routeCookies, by name
	defaultBalancer string              // of the workers that name none
	logFormats      map[string]string   // LogFormat strings by nickname
	accessLogs      []*source.Directive // CustomLog and TransferLog
	nocanon         []string            // the locations of ProxyPass directives with that parameter
}

// scanHost records the role and the names of a virtual host before its directives are converted.
func (s *server) scanHost(h *host, body []*source.Directive, nested bool) {
	for _, d := range body {
		for _, a := range assignmentsOf(d) {
			name := strings.ToLower(strings.TrimPrefix(variableName(a), "!"))
			s.setters[name] = append(s.setters[name], setter{d, h, !nested && !strings.HasPrefix(a, "!")})
		}
		h.scanProxyDirective(d)
		h.configuresRewrite = h.configuresRewrite || strings.HasPrefix(strings.ToLower(d.Name), "rewrite")
		h.mentionsAJP = h.mentionsAJP || (!d.Section && strings.Contains(strings.ToLower(strings.Join(d.Args, " ")), "ajp://"))
		switch {
		case d.Is("BalancerInherit"):
			h.ownBalancersOnly = isOff(d.Arg(0))
		case d.Is("JkEnvVar"):
			s.jkVariables = append(s.jkVariables, d.Arg(0))
		case d.Is("ProxyErrorOverride") && isOn(d.Arg(0)):
			s.replacesErrors = true
		case d.Section && !d.Is("VirtualHost"):
			s.scanHost(h, d.Body, true)
		case d.Is("EnableMCMPReceive"), d.Is("EnableMCPMReceive"):
			h.mcmp = true
			h.mcmpDirective = d
			s.cluster = true
		case d.Is("ProxyPass"), d.Is("ProxyPassMatch"):
			h.hasProxyPass = true
		case d.Is("RewriteEngine") && !nested:
			h.rewriteEngine = d.Arg(0)
		case d.Is("SSLEngine"):
			h.tls.engine = d
		case d.Is("ServerName"):
			h.serverName = d.Arg(0)
		case d.Is("UseCanonicalName") && !nested:
			h.canonical = d.Arg(0)
		case d.Is("ServerAlias"):
			h.answersAllNames = h.answersAllNames || slices.Contains(d.Args, "*")
			for _, n := range d.Args {
				if n = bareName(n); isHostName(n) {
					h.names = appendNew(h.names, n)
				}
			}
		}
	}
}

// inherited returns the elements of the main server, followed by those of h if that is a virtual host.
func inherited[T any](s *server, h *host, of func(*host) []T) []T {
	if h == s.main {
		return slices.Clone(of(h))
	}
	return slices.Concat(of(s.main), of(h))
}

// bareName returns the lower-case hostname in a ServerName argument, without scheme and port.
func bareName(n string) string {
	if _, rest, ok := strings.Cut(n, "://"); ok {
		n = rest
	}
	if h, _, err := net.SplitHostPort(n); err == nil {
		n = h
	}
	return strings.ToLower(n)
}

// listener is a Listen directive and the virtual hosts that serve its address.
type listener struct {
	d                       *source.Directive
	address                 string
	trafficHosts, mcmpHosts []*host
}

// parseListens returns the listeners that the Listen directives define, with their virtual hosts.
func (c *converter) parseListens(s *server) (all []*listener) {
	wild := map[string]*listener{} // the wildcard listener of each port
	for _, l := range s.listens {
		x := &listener{d: l, address: listenAddress(l.Arg(0))}
		if x.address == "" {
			c.Note(l, result.Manual, "", "the address has no valid port")
			continue
		}
		if rule := c.ValidateValue("traffic.listeners[0].address", x.address); strings.HasPrefix(rule, "must be") {
			c.Note(l, result.Manual, "", rule)
			continue
		}
		host, port, _ := net.SplitHostPort(x.address)
		if first := wild[port]; first != nil && isWildcardAddress(host) {
			if first.address != x.address { // 0.0.0.0 and [::] become one listener
				first.address = net.JoinHostPort("", port)
			}
			c.Note(l, result.Needless, "", "merged with an earlier Listen for the same port")
			continue
		}
		if slices.ContainsFunc(all, func(o *listener) bool { return o.address == x.address }) {
			c.Note(l, result.Needless, "", "duplicate address")
			continue
		}
		if isWildcardAddress(host) {
			wild[port] = x
		}
		all = append(all, x)
	}
	served := map[*host]bool{}
	all = c.splitWildcardListeners(s, all, served)
	for _, x := range all {
		for _, h := range s.hostsAt(x.address) {
			served[h] = true
			if h.mcmp {
				x.mcmpHosts = append(x.mcmpHosts, h)
			}
			if !h.mcmp || h.hasProxyPass {
				x.trafficHosts = append(x.trafficHosts, h)
			}
		}
	}
	for _, h := range s.hosts {
		if !served[h] {
			c.Note(h.d, result.Manual, "", "omitted, because no Listen matches this virtual host. If the Listen is in another file, also pass that file")
		}
	}
	s.assignMainServer(all)
	c.reportNamedAddresses(all)
	return all
}

// splitWildcardListeners replaces a wildcard listener with one listener for each specific address
// that virtual hosts use on its port, because httpd considers only those hosts for such an address.
// quorate cannot listen on a specific address and on the wildcard address of the same port, so the
// remaining hosts are reported and omitted.
func (c *converter) splitWildcardListeners(s *server, listens []*listener, served map[*host]bool) (all []*listener) {
	const unserved = "not served: other virtual hosts use specific addresses on this port, and quorate cannot listen on those and on all addresses at the same time. Specify an IP address here and convert again"
	for _, x := range listens {
		own := s.specificAddresses(x.address)
		if len(own) == 0 {
			all = append(all, x)
			continue
		}
		if s.prefersWildcard(x.address, own) {
			all = append(all, x)
			for _, address := range own {
				for _, h := range s.hostsAt(address) {
					if !slices.Contains(s.hostsAt(x.address), h) {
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
		if slices.ContainsFunc(s.hostsAt(own[0]), func(h *host) bool { return h.mcmp }) {
			continue // this port is for MCMP, so clients are assumed to use other ports
		}
		others := s.hostsAt(x.address)
		for _, h := range others {
			served[h] = true // keep the caller from reporting this host a second time
			c.Note(h.d, result.Manual, "traffic.listeners", unserved)
		}
		if len(others) == 0 && s.main.forwardsRequests(s) {
			c.Note(x.d, result.Manual, "traffic.listeners", unserved)
		}
	}
	return all
}

// prefersWildcard reports whether to keep a wildcard Listen instead of splitting it into the
// specific addresses of its virtual hosts. That is the case if those addresses are all loopback
// addresses and the port also serves remote clients.
func (s *server) prefersWildcard(address string, specific []string) bool {
	if slices.ContainsFunc(specific, func(a string) bool { return !isLoopback(a) || slices.ContainsFunc(s.hostsAt(a), (*host).isMCMPOnly) }) {
		return false
	}
	return len(s.hostsAt(address)) > 0 || (!s.assumedListens && s.main.forwardsRequests(s))
}

// isLoopback reports whether HOST:PORT is reachable only from the local host.
func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// reportNamedAddresses reports each virtual host whose address is a DNS name and that shares a
// listener with a wildcard virtual host. httpd served such a host only on the address that the name
// resolved to, which may have been internal.
func (c *converter) reportNamedAddresses(all []*listener) {
	for _, x := range all {
		hosts := slices.Concat(x.trafficHosts, x.mcmpHosts)
		if !slices.ContainsFunc(hosts, func(h *host) bool { return h.d != nil && !h.boundByName() }) {
			continue
		}
		for _, h := range hosts {
			if h.boundByName() {
				c.NoteAccess(h.d, result.Opened, "traffic.listeners", "this virtual host is now served on every address: replace the hostname with its IP address, or with *, and convert again")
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

// specificAddresses returns the specific addresses that virtual hosts use on the port of a wildcard
// listener.
func (s *server) specificAddresses(address string) (all []string) {
	lh, port, _ := net.SplitHostPort(address)
	for _, h := range s.hosts {
		for _, a := range h.addrs {
			vh, _ := splitVirtualHostAddress(a)
			one := net.JoinHostPort(vh, port)
			narrowsListener := isWildcardAddress(lh) && vh != "" && addressMatchScore(one, a) > 0
			if narrowsListener && !slices.Contains(all, one) {
				all = append(all, one)
			}
		}
	}
	return all
}

// hostsAt returns the virtual hosts that httpd considers for an address: those with the most
// specific match.
func (s *server) hostsAt(address string) (hosts []*host) {
	best := 1
	for _, h := range s.hosts {
		n := 0
		for _, a := range h.addrs {
			n = max(n, addressMatchScore(address, a))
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

// assignMainServer assigns the main server to the listeners that match no virtual host.
func (s *server) assignMainServer(all []*listener) {
	mine := slices.DeleteFunc(slices.Clone(all), func(x *listener) bool { return len(x.trafficHosts)+len(x.mcmpHosts) > 0 })
	usual := slices.IndexFunc(mine, func(x *listener) bool { return portOf(x.address) == result.DefaultMCMPPort })
	for i, x := range mine {
		if s.main.mcmp && i == max(usual, 0) {
			x.mcmpHosts = []*host{s.main}
		}
		if !s.main.mcmp || i != usual {
			x.trafficHosts = []*host{s.main}
		}
	}
}

// writeListeners writes the MCMP listeners and the traffic listeners.
func (c *converter) writeListeners(s *server) {
	all := c.parseListens(s)
	apart := slices.ContainsFunc(all, func(x *listener) bool { return len(x.mcmpHosts) == 0 })
	moved := ""
	users := 0
	reported := map[*host]bool{}
	for _, x := range all {
		if len(x.mcmpHosts) > 0 {
			h := x.mcmpHosts[0]
			for _, h := range x.mcmpHosts {
				s.mcmpHosts = append(s.mcmpHosts, mcmpHost{h, x.address})
				reported[h] = true
			}
			if len(x.trafficHosts) == 0 && apart {
				c.Note(x.d, result.Converted, "mcmp.listeners", "")
				c.writeMCMPListener(s, x.d, x.address, h)
				for _, h := range x.mcmpHosts {
					kind := result.Converted
					mappings := len(h.aliases) + len(h.redirects) + len(h.rewriteRules) + len(h.mounts)
					if h.documents != nil || mappings > 0 {
						kind = result.Manual
					}
					c.Note(h.mcmpDirective, kind, "mcmp.listeners", "this listener accepts only MCMP, whereas httpd also served clients on it")
				}
				continue
			}
			if moved == "" {
				address, _, _ := net.SplitHostPort(x.address)
				moved = net.JoinHostPort(address, s.unusedPort(result.DefaultMCMPPort))
				c.writeMCMPListener(s, x.d, moved, h)
			}
			for _, h := range x.mcmpHosts {
				c.Note(h.mcmpDirective, result.Manual, "mcmp.listeners", "clients keep this port, and MCMP moves to port "+portOf(moved)+": update the proxyList of each worker")
				if !slices.Contains(x.trafficHosts, h) {
					x.trafficHosts = append(x.trafficHosts, h)
				}
			}
		}
		c.Note(x.d, result.Converted, "traffic.listeners", "")
		if c.writeTrafficListener(s, x.d, x.address, x.trafficHosts) {
			users++
		}
	}
	for _, h := range append([]*host{s.main}, s.hosts...) {
		if h.mcmp && !reported[h] {
			c.Note(h.mcmpDirective, result.Manual, "mcmp.listeners", "no Listen matches this virtual host: add the MCMP address manually")
		}
	}
	if c.Doc.Get("mcmp.listeners") == nil && (s.cluster || len(s.balancers) == 0) {
		c.Warn("no virtual host receives MCMP, so mcmp.listeners keeps its default, 127.0.0.1:6666")
	}
	if users == 0 {
		c.Doc.List("traffic.listeners", nil, "no virtual host for client traffic was found")
		c.Warn("no virtual host for client traffic was found: traffic.listeners is empty, so the replica is a witness and serves no traffic")
	}
}

// unusedPort returns the lowest port number, at or above the given one, that no Listen or rule
// uses.
func (s *server) unusedPort(from string) string {
	n, _ := strconv.Atoi(from)
	for slices.ContainsFunc(s.listens, func(l *source.Directive) bool { return portOf(listenAddress(l.Arg(0))) == strconv.Itoa(n) }) ||
		slices.ContainsFunc(s.ports, func(p *port) bool { return p.number == strconv.Itoa(n) }) {
		n++
	}
	return strconv.Itoa(n)
}

func isWildcardAddress(host string) bool { return host == "" || host == "0.0.0.0" || host == "::" }

// listenAddress normalizes the argument of Listen to HOST:PORT. It returns "" if the port is
// invalid.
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

// splitVirtualHostAddress splits an argument of <VirtualHost> into address and port. The address is
// "" for a wildcard, and also for a hostname, which can be resolved only on the original server.
// The port is "*" for all ports.
func splitVirtualHostAddress(text string) (address, port string) {
	address, port, err := net.SplitHostPort(text)
	if err != nil {
		address, port = strings.Trim(text, "[]"), "*"
	}
	if strings.EqualFold(address, "localhost") {
		address = "127.0.0.1"
	}
	if !isIP(address) || isWildcardAddress(address) {
		address = ""
	}
	return address, port
}

// addressMatchScore rates how specifically a <VirtualHost> address matches a listener address. Zero
// means no match. As in httpd, a matching IP address outranks a matching port.
func addressMatchScore(listener, text string) int {
	lh, lp, _ := net.SplitHostPort(listener)
	if strings.EqualFold(lh, "localhost") {
		lh = "127.0.0.1"
	}
	address, port := splitVirtualHostAddress(text)
	matchesAddress := address == "" || strings.EqualFold(address, lh)
	matchesPort := port == "*" || port == lp
	if !matchesAddress || !matchesPort {
		return 0
	}
	score := 1
	if port != "*" {
		score++
	}
	if address != "" {
		score += 2
	}
	return score
}

// isHostName reports whether n is valid in the hosts list of a rule: a hostname or a pattern.
func isHostName(n string) bool {
	if len(n) > 253 || !hostName.MatchString(ruletext.SampleHost(n)) {
		return false
	}
	isNumeric := strings.Trim(n, "*?.0123456789") == ""
	return isIP(n) || !isNumeric
}

var hostName = regexp.MustCompile(`^([A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?(\.|$))+$`)
