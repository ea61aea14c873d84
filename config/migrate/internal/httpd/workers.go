package httpd

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/textfmt"
)

// member is a worker of a balancer.
type member struct {
	d          *source.Directive
	scheme     string // as in httpd, such as ws
	url        string // the worker's URL without its path
	path       string
	route      string
	domain     string
	loadFactor float64
	standby    bool   // hot standby: used only if all other members fail
	tier       string // a nonzero lbset
	disabled   bool
	http2      bool
	draining   bool
	settings   settings
	notes      []string

	proxyTimeout setting // the ProxyTimeout that precedes the definition, if any
}

// origin returns a text that is equal for workers with the same scheme and address in httpd.
func (m *member) origin() string { return m.scheme + " " + m.url }

func (m *member) isWebSocket() bool { return strings.HasPrefix(m.scheme, "ws") }

// target is the destination of a ProxyPass.
type target struct {
	balancer *balancer
	path     string   // "" if the URL has no path
	template string   // if not empty, the rewrite_path, whose results lie below path
	settings settings // of this route alone
}

// resolve returns the balancer and replace_prefix values for a route from the given path prefix to
// t. The replace_prefix value is "" if the path stays the same.
func (t *target) resolve(prefix string) (balancer, replace string) {
	p := t.balancer
	if len(p.members) == 0 && t.path == "" {
		return p.configName(), "" // mod_cluster forwards the path unchanged
	}
	path := strings.TrimRight(p.base, "/") + "/" + strings.TrimLeft(t.path, "/")
	if strings.TrimRight(path, "/") == strings.TrimRight(prefix, "/") {
		return p.configName(), ""
	}
	return p.configName(), path
}

// matchProxySection returns the subset of the given requests, all routed to t, that a <Proxy>
// section with the given URL matches. httpd compares the whole worker URL, including the path that
// the worker receives.
func (t *target) matchProxySection(url string, requests match) (match, bool) {
	var to string
	switch name, isBalancer := strings.CutPrefix(url, "balancer://"); {
	case isBalancer && !strings.Contains(name, "/"):
		return requests, strings.HasPrefix(t.balancer.name, name)
	case isBalancer && strings.HasPrefix(name, t.balancer.name+"/"):
		to = "balancer://" + t.balancer.name
	case isBalancer, !t.balancer.direct: // httpd matches sections before it chooses a member
		return requests, false
	default:
		to = t.balancer.members[0].url
	}
	to = strings.TrimRight(to+t.path, "/")
	rest, deeper := strings.CutPrefix(url, to)
	switch {
	case strings.HasPrefix(to+"/", url), deeper && t.template != "":
		return requests, true
	case !deeper || requests.path != "":
		return requests, false
	}
	return requests.intersect(match{prefix: strings.TrimRight(requests.base(), "/") + rest + "*"})
}

// workerSchemes maps the scheme of a ProxyPass target to the scheme of quorate's worker URL.
var workerSchemes = map[string]string{"http": "http", "https": "https", "ajp": "ajp", "ws": "http", "wss": "https", "h2c": "http", "h2": "https"}

// parseTarget parses the target of a ProxyPass: balancer://NAME/PATH or a worker URL. If quorate
// cannot forward to the target, the second result is the reason.
func (w *walker) parseTarget(d *source.Directive, h *host, to string) (t *target, problem string) {
	to, query, _ := strings.Cut(to, "?")
	if query != "" {
		return nil, "rules forward the client's query string and cannot replace it"
	}
	scheme, rest, _ := strings.Cut(to, "://")
	if strings.EqualFold(scheme, "balancer") {
		name, _, _ := strings.Cut(rest, "/")
		return &target{balancer: w.server.balancerNamed(h, d, name), path: rest[len(name):]}, ""
	}
	m, problem := parseMember(d, to)
	if problem != "" {
		return nil, problem
	}
	_, address, _ := strings.Cut(m.url, "://")
	name := strings.NewReplacer(":", "-", "[", "", "]", "").Replace(address)
	if m.http2 {
		name += "-h2"
	}
	t = &target{path: m.path, balancer: &balancer{name: name, host: h, direct: true, members: []*member{m}}}
	m.path = ""
	w.server.balancers = append(w.server.balancers, t.balancer)
	return t, ""
}

// defineWorker returns the worker for the URL of a direct target. As in httpd, an earlier worker of
// the host whose URL is a prefix is shared, and otherwise a new one is defined.
func (h *host) defineWorker(t *target) (m *member, shared bool) {
	own := *t.balancer.members[0]
	for _, earlier := range h.directWorkers[own.origin()] {
		if strings.HasPrefix(t.path, earlier.path) && (m == nil || len(earlier.path) > len(m.path)) {
			m = earlier
		}
	}
	if m != nil {
		return m, true
	}
	own.path = t.path
	h.bindProxyTimeout(&own)
	h.directWorkers[own.origin()] = append(h.directWorkers[own.origin()], &own)
	return &own, false
}

// bindProxyTimeout gives a new worker the ProxyTimeout that precedes it in its host. httpd keeps
// that value even for a virtual host that inherits the worker and has another ProxyTimeout.
func (h *host) bindProxyTimeout(m *member) {
	m.proxyTimeout = h.top.settings[keyResponseTimeout]
}

// applyDirectParams applies parameters to the worker m of a direct target, and returns notes for the report.
func (w *walker) applyDirectParams(d *source.Directive, t *target, m *member, params []string) (notes []string) {
	w.applyMemberParams(d, m, params)
	static := t.balancer.members[0]
	*static = *m
	static.path = ""
	return m.notes
}

// parseMember parses the URL of a worker. If quorate cannot use the URL, the second result is the
// reason.
func parseMember(d *source.Directive, text string) (m *member, problem string) {
	scheme, rest, ok := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	to := workerSchemes[scheme]
	if !ok || to == "" {
		return nil, "quorate connects to workers with http, https or ajp, not with " + scheme
	}
	address, path, _ := strings.Cut(rest, "/")
	u, err := url.Parse(to + "://" + address)
	if err != nil || u.Hostname() == "" || strings.Contains(address, "$") {
		return nil, "the worker address depends on the request: list each worker explicitly"
	}
	if u.User != nil {
		return nil, "credentials in a worker URL are not supported: the application must authenticate requests in another way"
	}
	m = &member{d: d, scheme: scheme, url: strings.ToLower(u.String()), path: "/" + path, loadFactor: 1, http2: strings.HasPrefix(scheme, "h2")}
	if m.isWebSocket() {
		m.settings.allowUpgrades(d, "websocket")
	}
	return m, ""
}

func handleBalancerMember(w *walker, d *source.Directive, s scope) outcome {
	p, args := s.balancer, d.Args
	if p == nil && len(args) > 1 {
		name, _ := strings.CutPrefix(strings.ToLower(args[0]), "balancer://")
		p, args = w.server.balancerNamed(s.host, d, name), args[1:]
	}
	if p == nil || len(args) == 0 {
		return invalid("inside <Proxy balancer://NAME>")
	}
	m, problem := parseMember(d, args[0])
	if problem != "" {
		return manual("shared.workers", problem)
	}
	w.checkParams(d, args[1:])
	s.host.bindProxyTimeout(m)
	w.applyMemberParams(d, m, args[1:])
	p.members = append(p.members, m)
	return reportedElsewhere
}

// knownParams are the parameters of workers and balancers that are converted, or that only tune connections.
const knownParams = `route domain loadfactor lbset status timeout connectiontimeout secret upgrade nocanon redirect stickysession nofailover maxattempts
	failonstatus failontimeout lbmethod min max smax ttl acquire retry ping keepalive disablereuse enablereuse flushpackets flushwait iobuffersize
	receivebuffersize responsefieldsize addressttl scolonpathdelim forcerecovery nonce growth`

// checkParams reports each parameter that is not in knownParams, and is not a health check
// parameter, as a manual step.
func (w *walker) checkParams(d *source.Directive, params []string) {
	for _, p := range params {
		if name, _, _ := strings.Cut(p, "="); !source.OneOf(name, knownParams) && !strings.HasPrefix(strings.ToLower(name), "hc") {
			w.conv.Note(d, result.Manual, "", "the parameter "+name+" is not converted")
		}
	}
}

// applyMemberParams applies worker parameters such as route and loadfactor to m.
func (w *walker) applyMemberParams(d *source.Directive, m *member, params []string) {
	var checks []string
	for _, p := range params {
		k, v, _ := strings.Cut(p, "=")
		switch k = strings.ToLower(k); k {
		case "route":
			m.route = v
		case "domain":
			m.domain = v
		case "loadfactor":
			if f, err := strconv.ParseFloat(v, 64); err == nil && f > 0 {
				m.loadFactor = f
			}
		case "lbset":
			if v != "0" {
				m.standby = true
				m.tier = v
			}
		case "status":
			on := !strings.HasPrefix(v, "-")
			for _, c := range strings.ToUpper(strings.TrimLeft(v, "+-")) {
				switch c {
				case 'H', 'R':
					m.standby = on
				case 'N':
					m.draining = on
				case 'D', 'S':
					m.disabled = on
				}
			}
		case "timeout":
			if t, ok := parseDuration(v); ok && t > 0 {
				m.settings.set(d, keyResponseTimeout, result.Seconds(t))
			}
		case "connectiontimeout":
			if t, ok := parseDuration(v); ok && t > 0 {
				m.settings.set(d, "upstream.connect_timeout", result.Seconds(t))
			}
		case "secret":
			w.setAJPSecret(d, &m.settings, v)
		case "upgrade":
			switch protocol := strings.ToLower(v); protocol {
			case "none":
			case "any":
				m.settings.allowUpgrades(d, "*")
			default:
				m.settings.allowUpgrades(d, protocol)
			}
		case "redirect":
			m.notes = append(m.notes, p+": the sessions of a failed worker fail over automatically")
		case "hctemplate":
			m.notes = append(m.notes, p+": see upstream.health")
		default:
			if strings.HasPrefix(k, "hc") {
				checks = append(checks, p)
			}
		}
	}
	if checks != nil {
		w.applyHealthCheck(d, m, checks)
	}
}

// setAJPSecret stores the AJP secret. quorate uses one secret for all workers, so a second,
// different secret is a manual step.
func (w *walker) setAJPSecret(d *source.Directive, in *settings, value string) {
	in.set(d, keyAJPSecret, "set")
	if w.server.secret != "" && w.server.secret != value {
		w.conv.Hide(value)
		w.conv.Note(d, result.Manual, keyAJPSecret, "quorate uses one AJP secret for all workers, and an earlier directive set a different one")
		return
	}
	w.server.secret = value
	w.conv.Secret(d, keyAJPSecret, "ajp-secret", value)
}

// handleProxySet converts a ProxySet that is inside a <Proxy> section or has the balancer as its
// first argument.
func handleProxySet(w *walker, d *source.Directive, s scope) outcome {
	p, args := s.balancer, d.Args
	if name, ok := strings.CutPrefix(strings.ToLower(d.Arg(0)), "balancer://"); ok {
		p, args = w.server.balancerNamed(s.host, d, name), args[1:]
	}
	w.checkParams(d, args)
	if p == nil && s.section.proxy != "" { // <Proxy http://HOST>
		if t, problem := w.parseTarget(d, s.host, s.section.proxy); problem == "" {
			m, _ := s.host.defineWorker(t)
			w.applyMemberParams(d, m, args)
			return converted("shared.workers", "")
		}
	}
	if p == nil {
		return invalid("inside <Proxy balancer://NAME>")
	}
	return converted("shared.workers", strings.Join(p.applyParams(d, args), "; "))
}

// writeWorkers writes the members of the static balancers to shared.workers.
func (c *converter) writeWorkers(s *server) {
	names := map[string]string{}
	var again, listed []string
	for _, p := range s.static {
		cookie := ""
		if s.usesBalancerCookie(p) {
			cookie = p.sticky.value
		}
		if !p.direct {
			listed = append(listed, p.configName())
		}
		if p.sticky.value != "" && slices.ContainsFunc(p.members, func(m *member) bool { return !m.disabled && names[m.route] != "" }) {
			again = append(again, p.configName())
			// Another balancer already uses this route name, so the application's cookie would
			// select the wrong worker. Let quorate set its own cookie.
			cookie = cmp.Or(cookie, ownSessionCookie)
		}
		p.contexts = p.contextPaths()
		c.writeProtocol(p)
		c.writeCookieDomain(p, cookie, s.cookieDomains[cookie])
		c.writeMembers(p, cookie, names)
	}
	c.reportBalancers(s)
	if len(again) > 0 {
		c.Warn("workers of %s have the same routes as other workers. quorate sets its own cookie to keep their sessions sticky, but current users will have to log in again once. "+
			"To avoid that, first give these workers unique routes in Tomcat (jvmRoute) and in httpd, and convert again", textfmt.Some(again, 3))
	}
	if len(listed) > 0 {
		c.Warn("the workers of %s are static workers in shared.workers. To take one out of service, use quorate drain or quorate hold instead of httpd's balancer-manager", textfmt.Some(listed, 3))
	}
}

// writeProtocol selects HTTP/2 for a balancer whose members all use it.
func (c *converter) writeProtocol(p *balancer) {
	if slices.ContainsFunc(p.members, func(m *member) bool { return !m.http2 }) {
		return
	}
	for _, context := range p.contexts {
		*result.Descend(c.applicationItem(p, context), []string{"protocol"}) = *result.Scalar("h2")
	}
}

// writeCookieDomain gives the affinity cookie of a balancer's members a domain, unless that is "".
// The item repeats the cookie's name, because it is validated without the workers.
func (c *converter) writeCookieDomain(p *balancer, cookie, domain string) {
	if domain == "" {
		return
	}
	for _, context := range p.contexts {
		item := c.applicationItem(p, context)
		*result.Descend(item, []string{"affinity_cookie"}) = *result.Scalar(cookie)
		*result.Descend(item, []string{"affinity_cookie_domain"}) = *result.Scalar(domain)
	}
}

// applicationItem returns the item of shared.applications for a context of a balancer, adding it if necessary.
func (c *converter) applicationItem(p *balancer, context string) *yaml.Node {
	if p.applications[context] == nil {
		p.applications[context] = result.Object("context", context, "balancer", p.configName())
		c.Doc.Add("shared.applications", p.applications[context], p.members[0].d.Where())
	}
	return p.applications[context]
}

// writeMembers writes the workers of one balancer. cookie is the affinity cookie that quorate sets, or "".
func (c *converter) writeMembers(p *balancer, cookie string, names map[string]string) {
	maximum := slices.MaxFunc(p.members, func(a, b *member) int { return cmp.Compare(a.loadFactor, b.loadFactor) }).loadFactor
	p.workers = make([]*yaml.Node, len(p.members))
	for i, m := range p.members {
		if m.disabled {
			continue
		}
		load := strconv.Itoa(max(1, int(100*m.loadFactor/maximum+0.5)))
		switch {
		case m.standby || m.draining:
			load = "0"
		case load == "100":
			load = ""
		}
		name := m.uniqueName(names)
		p.workers[i] = result.Object("name", name, "url", m.url, "contexts", p.contexts, "balancer", p.configName(), "domain", m.domain, "load", load, "affinity_cookie", cookie)
		c.Doc.Add("shared.workers", p.workers[i], m.d.Where())
		if p.connectors != nil {
			c.Doc.Set("upstream.upgrade.connectors."+name, p.connectors[i], "receives the WebSockets of "+m.d.Where())
		}
	}
}

var workerName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// uniqueName returns a worker name that is not yet in the taken map, and adds it to the map. It
// prefers the member's route name, because session cookies identify a worker by its route.
func (m *member) uniqueName(taken map[string]string) string {
	_, address, _ := strings.Cut(m.url, "://")
	name := strings.NewReplacer(":", "-", "[", "", "]", "").Replace(address)
	name = name[:min(len(name), 60)]
	if workerName.MatchString(m.route) {
		name = m.route
	}
	if owner, is := taken[name]; is && name == m.route {
		m.notes = append(m.notes, "renamed, because "+owner+" has the same route")
	}
	free := name
	for n := 2; taken[free] != ""; n++ {
		free = name + "-" + strconv.Itoa(n)
	}
	taken[free] = m.url
	return free
}

// balancerCookieName matches cookie names that are typically set by httpd rather than by an
// application.
var balancerCookieName = regexp.MustCompile(`(?i)route|balance|sticky|^lb|^srv|server`)

const (
	jsessionid       = "JSESSIONID"
	ownSessionCookie = "ROUTEID" // the cookie that quorate sets if httpd set none
)

// usesBalancerCookie reports whether httpd itself sets the sticky session cookie of p.
func (s *server) usesBalancerCookie(p *balancer) bool {
	return slices.Contains(s.routeCookies, p.sticky.value) || balancerCookieName.MatchString(p.sticky.value)
}
