package httpd

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// balancer is a mod_proxy_balancer balancer, or the single address of a ProxyPass. A balancer
// without members belongs to mod_cluster, whose workers register themselves.
type balancer struct {
	name        string
	members     []*member
	listed      bool      // defined with BalancerMember rather than by a ProxyPass URL
	paths       []string  // the paths on the workers to which routes forward
	base        string    // the path that the URLs of all members share
	duplicateOf *balancer // if set, requests go to this identical balancer instead

	d        *source.Directive // the last directive that set one of the following fields
	sticky   string            // name of the sticky session cookie
	force    bool              // the nofailover parameter
	attempts string
	busyness bool // lbmethod=bybusyness
}

// member is a worker of a balancer.
type member struct {
	d          *source.Directive
	url        string // the worker's URL without its path
	path       string
	route      string
	domain     string
	loadFactor float64
	standby    bool   // hot standby: used only if all other members fail
	tier       string // a nonzero lbset
	disabled   bool
	http2      bool
	timeout    string
	notes      []string
}

// target is the destination of a ProxyPass.
type target struct {
	balancer *balancer
	path     string // "" if the URL has no path
	template string // if not empty, the rewrite_path, whose results lie below path
}

// resolve returns the balancer and replace_prefix values for a route from the given path prefix to
// t. The replace_prefix value is "" if the path stays the same.
func (t *target) resolve(prefix string) (balancer, replace string) {
	p := cmp.Or(t.balancer.duplicateOf, t.balancer)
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
	case isBalancer, len(t.balancer.members) == 0:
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

const maxBalancerName = 39

// configName returns the name of the balancer in the new configuration. A long name is truncated
// and given a hash suffix.
func (p *balancer) configName() string {
	if len(p.name) <= maxBalancerName {
		return p.name
	}
	sum := fnv.New32a()
	sum.Write([]byte(p.name))
	return fmt.Sprintf("%s-%08x", p.name[:maxBalancerName-9], sum.Sum32())
}

// balancerNamed returns the balancer with the given name, creating it if necessary. All hosts share
// one namespace, because virtual hosts inherit the balancers of the main server.
func (s *server) balancerNamed(name string) *balancer {
	name, _, _ = strings.Cut(strings.ToLower(name), "/")
	for _, p := range s.balancers {
		if p.name == name {
			return p
		}
	}
	p := &balancer{name: name}
	s.balancers = append(s.balancers, p)
	return p
}

// workerSchemes maps the scheme of a ProxyPass target to the scheme of quorate's worker URL.
var workerSchemes = map[string]string{"http": "http", "https": "https", "ajp": "ajp", "ws": "http", "wss": "https", "h2c": "http", "h2": "https"}

// parseTarget parses the target of a ProxyPass: balancer://NAME/PATH or a worker URL. If quorate
// cannot forward to the target, the second result is the reason.
func (w *walker) parseTarget(d *source.Directive, to string) (t *target, problem string) {
	to, query, _ := strings.Cut(to, "?")
	if query != "" {
		return nil, "rules forward the client's query string and cannot replace it"
	}
	scheme, rest, _ := strings.Cut(to, "://")
	if strings.EqualFold(scheme, "balancer") {
		name, _, _ := strings.Cut(rest, "/")
		return &target{balancer: w.server.balancerNamed(name), path: rest[len(name):]}, ""
	}
	m, problem := parseMember(d, to)
	if problem != "" {
		return nil, problem
	}
	w.allowWebSocketScheme(d, scheme)
	t = &target{path: m.path}
	m.path = ""
	scheme, address, _ := strings.Cut(m.url, "://")
	name := strings.NewReplacer(":", "-", "[", "", "]", "").Replace(address) + map[bool]string{true: "-h2"}[m.http2]
	if t.balancer = w.server.balancerNamed(name); len(t.balancer.members) > 0 && t.balancer.members[0].url != m.url {
		t.balancer = w.server.balancerNamed(scheme + "-" + name)
	}
	if len(t.balancer.members) == 0 {
		t.balancer.members = []*member{m}
	}
	return t, ""
}

// allowWebSocketScheme enables WebSocket upgrades if scheme is ws or wss.
func (w *walker) allowWebSocketScheme(d *source.Directive, scheme string) {
	if strings.HasPrefix(strings.ToLower(scheme), "ws") {
		w.allowUpgrades(d, "websocket")
	}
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
	return &member{d: d, url: strings.ToLower(u.String()), path: "/" + path, loadFactor: 1, http2: strings.HasPrefix(scheme, "h2")}, ""
}

func handleBalancerMember(w *walker, d *source.Directive, s scope) outcome {
	p, args := s.balancer, d.Args
	if p == nil && len(args) > 1 {
		name, _ := strings.CutPrefix(strings.ToLower(args[0]), "balancer://")
		p, args = w.server.balancerNamed(name), args[1:]
	}
	if p == nil || len(args) == 0 {
		return invalid("inside <Proxy balancer://NAME>")
	}
	m, problem := parseMember(d, args[0])
	if problem != "" {
		return manual("shared.workers", problem)
	}
	w.allowWebSocketScheme(d, args[0])
	w.checkParams(d, args[1:])
	w.applyMemberParams(m, args[1:], s)
	p.members, p.listed = append(p.members, m), true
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
func (w *walker) applyMemberParams(m *member, params []string, s scope) {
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
			if m.standby = m.standby || v != "0"; v != "0" {
				m.tier = v
			}
		case "status":
			on := !strings.HasPrefix(v, "-")
			for _, c := range strings.ToUpper(strings.TrimLeft(v, "+-")) {
				switch c {
				case 'H', 'R':
					m.standby = on
				case 'D', 'S', 'N':
					m.disabled = on
				}
			}
		case "timeout":
			if t, ok := parseDuration(v); ok && t > 0 {
				m.timeout = result.Seconds(t)
			}
		case "connectiontimeout":
			if t, ok := parseDuration(v); ok && t > 0 {
				w.setGlobal(m.d, s, "upstream.connect_timeout", result.Seconds(t))
			}
		case "secret":
			w.setAJPSecret(m.d, v)
		case "upgrade":
			if !strings.EqualFold(v, "NONE") {
				w.allowUpgrades(m.d, strings.Replace(strings.ToLower(v), "any", "*", 1))
			}
		case "nocanon":
			w.conv.Warn("nocanon: quorate merges // in a path into /. If the workers need // (Nexus does, for URLs inside paths), set traffic.path.merge_slashes to false: %s", m.d.Where())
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
		d := &source.Directive{File: m.d.File, Line: m.d.Line, Name: m.d.Name, Args: checks}
		w.conv.report(d, handleHealthCheckTemplate(w, d, s))
	}
}

// setAJPSecret stores the AJP secret. quorate uses one secret for all workers, so a second,
// different secret is a manual step.
func (w *walker) setAJPSecret(d *source.Directive, value string) {
	if w.server.secret != "" && w.server.secret != value {
		w.conv.Hide(value)
		w.conv.Note(d, result.Manual, "upstream.ajp.secret_file", "quorate uses one AJP secret for all workers, and an earlier directive set a different one")
		return
	}
	w.server.secret = value
	w.conv.Secret(d, "upstream.ajp.secret_file", "ajp-secret", value)
}

// applyParams applies balancer parameters such as stickysession. It returns notes on those that
// quorate handles differently.
func (p *balancer) applyParams(d *source.Directive, params []string) (notes []string) {
	for _, param := range params {
		k, v, _ := strings.Cut(param, "=")
		switch strings.ToLower(k) {
		case "stickysession":
			p.d, p.sticky = d, strings.Split(v, "|")[0]
		case "nofailover":
			p.d, p.force = d, isOn(v)
		case "maxattempts":
			p.d, p.attempts = d, v
		case "failonstatus", "failontimeout":
			notes = append(notes, param+": a response never marks a worker as failed; configure a health check with upstream.health.path")
		case "lbmethod":
			if p.busyness = strings.EqualFold(v, "bybusyness"); !source.OneOf(v, "bybusyness byrequests cluster") {
				notes = append(notes, "quorate balances requests by weighted round-robin")
			}
		}
	}
	return notes
}

// handleProxySet converts a ProxySet that is inside a <Proxy> section or has the balancer as its
// first argument.
func handleProxySet(w *walker, d *source.Directive, s scope) outcome {
	p, args := s.balancer, d.Args
	if name, ok := strings.CutPrefix(strings.ToLower(d.Arg(0)), "balancer://"); ok {
		p, args = w.server.balancerNamed(name), args[1:]
	}
	w.checkParams(d, args)
	if p == nil && s.section.proxy != "" { // <Proxy http://HOST>
		if t, problem := w.parseTarget(d, s.section.proxy); problem == "" {
			w.applyMemberParams(t.balancer.members[0], args, s)
			return converted("shared.workers", "")
		}
	}
	if p == nil {
		return invalid("inside <Proxy balancer://NAME>")
	}
	return converted("shared.workers", strings.Join(p.applyParams(d, args), "; "))
}

// writeWorkers writes the members of all used balancers to shared.workers, and resolves their base
// paths and contexts.
func (c *converter) writeWorkers(s *server) {
	var static []*balancer
	for _, p := range s.balancers {
		if len(p.members) == 0 {
			continue
		}
		if len(p.paths) == 0 {
			for _, m := range p.members {
				c.Note(m.d, result.Needless, "", "no ProxyPass refers to this balancer")
			}
			continue
		}
		p.resolveBasePath()
		if i := slices.IndexFunc(static, p.equals); i >= 0 {
			p.duplicateOf = static[i]
			p.duplicateOf.paths = append(p.duplicateOf.paths, p.paths...)
			p.reportMembers(c)
			continue
		}
		static = append(static, p)
	}
	s.findAppCookie(static)
	names := map[string]string{}
	var again, listed []string
	for _, p := range static {
		cookie := c.writeAffinity(s, p)
		if p.listed {
			listed = append(listed, p.name)
		}
		if p.sticky != "" && slices.ContainsFunc(p.members, func(m *member) bool { return !m.disabled && names[m.route] != "" }) {
			again = append(again, p.name)
			// Another balancer already uses this route name, so the application's cookie would
			// select the wrong worker. Let quorate set its own cookie.
			cookie = cmp.Or(cookie, ownSessionCookie)
		}
		contexts := p.contextPaths()
		var settings []any
		if p.busyness {
			settings = append(settings, "balancing", "least_requests")
		}
		if !slices.ContainsFunc(p.members, func(m *member) bool { return !m.http2 }) {
			settings = append(settings, "protocol", "h2")
		}
		for _, path := range map[bool][]string{true: contexts}[settings != nil] {
			c.Doc.Add("shared.applications", result.Object(append([]any{"context", path, "balancer", p.configName()}, settings...)...), p.members[0].d.Where())
		}
		maximum := slices.MaxFunc(p.members, func(a, b *member) int { return cmp.Compare(a.loadFactor, b.loadFactor) }).loadFactor
		for _, m := range p.members {
			if m.disabled {
				continue
			}
			load := strconv.Itoa(max(1, int(100*m.loadFactor/maximum+0.5)))
			switch {
			case m.standby:
				load = "0"
			case load == "100":
				load = ""
			}
			c.Doc.Add("shared.workers", result.Object("name", m.uniqueName(names), "url", m.url, "contexts", contexts, "balancer", p.configName(), "domain", m.domain,
				"load", load, "session_cookie", cookie, "response_timeout", m.timeout), m.d.Where())
		}
		p.reportMembers(c)
	}
	if len(again) > 0 {
		c.Warn("workers of %s have the same routes as other workers. quorate sets its own cookie to keep their sessions sticky, but current users will have to log in again once. "+
			"To avoid that, first give these workers unique routes in Tomcat (jvmRoute) and in httpd, and convert again", abbreviateList(again))
	}
	if len(listed) > 0 {
		c.Warn("the workers of %s are static workers in shared.workers. To take one out of service, use quorate drain or quorate hold instead of httpd's balancer-manager", abbreviateList(listed))
	}
}

// abbreviateList joins the first three names and appends the number of remaining ones.
func abbreviateList(names []string) string {
	more := ""
	if n := len(names); n > 3 {
		names, more = names[:3], fmt.Sprintf(" and %d more", n-3)
	}
	return strings.Join(names, ", ") + more
}

// resolveBasePath sets p.base to the URL path of the first member, and disables members with a
// different path.
func (p *balancer) resolveBasePath() {
	p.base = strings.TrimRight(p.members[0].path, "/")
	for _, m := range p.members[1:] {
		if strings.TrimRight(m.path, "/") != p.base {
			m.disabled = true
			m.notes = append(m.notes, "omitted: all workers of a balancer must have the same path in their URL")
		}
	}
}

// equals reports whether two balancers have the same members, base path and session cookie.
func (p *balancer) equals(q *balancer) bool {
	return p.sticky == q.sticky && p.busyness == q.busyness && p.base == q.base && slices.EqualFunc(p.members, q.members, func(a, b *member) bool {
		return a.url == b.url && a.http2 == b.http2 && a.route == b.route && a.domain == b.domain && a.loadFactor == b.loadFactor && a.standby == b.standby && a.disabled == b.disabled && a.timeout == b.timeout
	})
}

// contextPaths returns the paths that the balancer's workers serve, omitting any path that is below
// another one.
func (p *balancer) contextPaths() (all []string) {
	paths := make([]string, len(p.paths))
	for i, path := range p.paths {
		paths[i] = cmp.Or(strings.TrimRight(p.base+"/"+strings.Trim(path, "/"), "/"), "/")
	}
	slices.SortFunc(paths, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	for _, path := range paths {
		if !slices.ContainsFunc(all, func(c string) bool { return c == "/" || ruletext.Within(path, c) }) {
			all = append(all, path)
		}
	}
	return all
}

// reportMembers adds a report entry for each BalancerMember.
func (p *balancer) reportMembers(c *converter) {
	if !p.listed {
		return // the report entry of the ProxyPass already covers this worker
	}
	for _, m := range p.members {
		switch {
		case m.disabled && len(m.notes) > 0:
			c.Note(m.d, result.Manual, "shared.workers", strings.Join(m.notes, "; "))
		case m.tier != "" && slices.ContainsFunc(p.members, func(o *member) bool { return o.tier != "" && o.tier != m.tier }):
			c.Note(m.d, result.Manual, "shared.workers", "quorate has one tier of standby workers, so all workers with a distance or lbset take over together")
		case m.disabled:
			c.Note(m.d, result.Converted, "shared.workers", "omitted, because this worker is disabled: add it later with quorate workers add")
		default:
			c.Note(m.d, result.Converted, "shared.workers", strings.Join(m.notes, "; "))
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
	return slices.Contains(s.routeCookies, p.sticky) || balancerCookieName.MatchString(p.sticky)
}

// findAppCookie chooses the name of the application's session cookie. quorate supports only one
// such name for all balancers. JSESSIONID takes precedence, because registered workers also use it.
func (s *server) findAppCookie(all []*balancer) {
	if s.cluster {
		s.appCookie = jsessionid
	}
	for _, p := range all {
		switch {
		case p.sticky == "" || s.usesBalancerCookie(p):
		case strings.EqualFold(p.sticky, jsessionid):
			s.appCookie = jsessionid
		default:
			s.appCookie = cmp.Or(s.appCookie, p.sticky)
		}
	}
}

// writeAffinity converts the sticky session settings of a balancer. It returns the name of the
// cookie that quorate must set, or "" if none is needed.
func (c *converter) writeAffinity(s *server, p *balancer) (cookie string) {
	if p.d == nil {
		return ""
	}
	if p.attempts != "" {
		c.Set(p.d, "shared.max_attempts", p.attempts)
	}
	if p.force {
		c.Set(p.d, "shared.affinity.force", "true")
	}
	switch {
	case p.sticky == "" || strings.EqualFold(p.sticky, jsessionid):
		return ""
	case s.usesBalancerCookie(p):
		return p.sticky
	case p.sticky == s.appCookie:
		c.Set(p.d, "shared.affinity.cookie", p.sticky)
		return ""
	}
	c.Note(p.d, result.Converted, "shared.workers[].session_cookie", "other workers use the session cookie "+s.appCookie+", so quorate sets its own cookie for this balancer. Existing sessions may move to another worker once")
	return ownSessionCookie
}
