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
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// pool is a balancer of mod_proxy_balancer, or the one address of a ProxyPass. Without members it is a balancer whose
// workers register by themselves.
type pool struct {
	name    string
	members []*member
	listed  bool     // it has a <Proxy balancer://NAME>, not only an address
	paths   []string // which paths requests have there
	base    string   // the path that all members have in their URL
	same    *pool    // one with the same members, which gets the requests

	d        *source.Directive // what says something of the following
	sticky   string            // the cookie with the route
	force    bool              // nofailover
	attempts string
}

// member is a worker of a pool.
type member struct {
	d       *source.Directive
	url     string // without a path
	path    string
	route   string
	domain  string
	share   float64 // loadfactor
	spare   bool    // it gets requests if all others fail
	off     bool    // it gets none
	timeout string
	notes   []string
}

// target is where a ProxyPass leads.
type target struct {
	pool *pool
	path string // "": none is named
}

// leads returns the balancer, and what replaces the begin of a path there: "" if it stays.
func (t *target) leads(prefix string) (balancer, replace string) {
	p := t.pool
	if p.same != nil {
		p = p.same
	}
	if len(p.members) == 0 && t.path == "" {
		return p.id(), "" // mod_cluster sends the path on as it is
	}
	path := strings.TrimRight(p.base, "/") + "/" + strings.TrimLeft(t.path, "/")
	if strings.TrimRight(path, "/") == strings.TrimRight(prefix, "/") {
		return p.id(), ""
	}
	return p.id(), path
}

// within returns those of some requests that <Proxy URL> is for. They all lead to t. httpd compares the whole address,
// with the path that a worker gets.
func (t *target) within(url string, requests match) (match, bool) {
	var to string
	switch name, isBalancer := strings.CutPrefix(url, "balancer://"); {
	case isBalancer && !strings.Contains(name, "/"):
		return requests, strings.HasPrefix(t.pool.name, name)
	case isBalancer && strings.HasPrefix(name, t.pool.name+"/"):
		to = "balancer://" + t.pool.name
	case isBalancer, len(t.pool.members) == 0:
		return requests, false
	default:
		to = t.pool.members[0].url
	}
	to = strings.TrimRight(to+t.path, "/")
	rest, deeper := strings.CutPrefix(url, to)
	switch {
	case strings.HasPrefix(to+"/", url):
		return requests, true
	case !deeper || requests.path != "":
		return requests, false
	}
	return requests.and(match{prefix: strings.TrimRight(strings.TrimSuffix(requests.prefix, "*"), "/") + rest + "*"})
}

const longestBalancer = 39

// id is the name of the balancer.
func (p *pool) id() string {
	if len(p.name) <= longestBalancer {
		return p.name
	}
	sum := fnv.New32a()
	sum.Write([]byte(p.name))
	return fmt.Sprintf("%s-%08x", p.name[:longestBalancer-9], sum.Sum32())
}

// pool returns the balancer with a name. httpd's balancers of the main server are those of all hosts, too.
func (s *server) pool(name string) *pool {
	name, _, _ = strings.Cut(strings.ToLower(name), "/")
	for _, p := range s.pools {
		if p.name == name {
			return p
		}
	}
	p := &pool{name: name}
	s.pools = append(s.pools, p)
	return p
}

// schemes are those of a target, with what they are for quorate.
var schemes = map[string]string{"http": "http", "https": "https", "ajp": "ajp", "ws": "http", "wss": "https", "h2c": "http", "h2": "https"}

// targetOf reads where a ProxyPass leads: balancer://NAME/PATH or a URL. problem says why quorate cannot send
// requests there.
func (w *walk) targetOf(d *source.Directive, to string) (t *target, problem string) {
	to, query, _ := strings.Cut(to, "?")
	if query != "" {
		return nil, "rules forward the client's query string and cannot replace it"
	}
	scheme, rest, _ := strings.Cut(to, "://")
	if strings.EqualFold(scheme, "balancer") {
		name, path, named := strings.Cut(rest, "/")
		t = &target{pool: w.s.pool(name)}
		if named {
			t.path = "/" + path
		}
		return t, ""
	}
	m, problem := memberOf(d, to)
	if problem != "" {
		return nil, problem
	}
	w.upgrades(d, scheme)
	t = &target{path: m.path}
	m.path = ""
	scheme, address, _ := strings.Cut(m.url, "://")
	name := strings.NewReplacer(":", "-", "[", "", "]", "").Replace(address)
	if t.pool = w.s.pool(name); len(t.pool.members) > 0 && t.pool.members[0].url != m.url {
		t.pool = w.s.pool(scheme + "-" + name)
	}
	if len(t.pool.members) == 0 {
		t.pool.members = []*member{m}
	}
	return t, ""
}

// upgrades allows WebSockets to the addresses of ws:// and wss://.
func (w *walk) upgrades(d *source.Directive, scheme string) {
	if strings.HasPrefix(strings.ToLower(scheme), "ws") {
		w.tunnel(d, []string{"websocket"})
	}
}

// memberOf reads the URL of a worker.
func memberOf(d *source.Directive, text string) (m *member, problem string) {
	scheme, rest, ok := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	to := schemes[scheme]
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
	return &member{d: d, url: strings.ToLower(u.String()), path: "/" + path, share: 1}, ""
}

// balancerMember converts a BalancerMember.
func balancerMember(w *walk, d *source.Directive, s scope) {
	p, args := s.pool, d.Args
	if p == nil && len(args) > 1 {
		name, _ := strings.CutPrefix(strings.ToLower(args[0]), "balancer://")
		p, args = w.s.pool(name), args[1:]
	}
	if p == nil || len(args) == 0 {
		w.wrong(d, "inside <Proxy balancer://NAME>")
		return
	}
	m, problem := memberOf(d, args[0])
	if problem != "" {
		w.c.Note(d, result.Manual, "shared.workers", problem)
		return
	}
	w.upgrades(d, args[0])
	w.checkParams(d, args[1:])
	w.member(m, args[1:], s)
	p.members, p.listed = append(p.members, m), true
}

// knownParams are the parameters of workers and balancers that are converted, or that only tune connections.
const knownParams = `route domain loadfactor lbset status timeout connectiontimeout secret upgrade nocanon redirect stickysession nofailover maxattempts
	failonstatus failontimeout lbmethod min max smax ttl acquire retry ping keepalive disablereuse enablereuse flushpackets flushwait iobuffersize
	receivebuffersize responsefieldsize addressttl scolonpathdelim forcerecovery nonce growth`

// checkParams reports any other parameter as a manual step.
func (w *walk) checkParams(d *source.Directive, params []string) {
	for _, p := range params {
		if name, _, _ := strings.Cut(p, "="); !source.OneOf(name, knownParams) && !strings.HasPrefix(strings.ToLower(name), "hc") {
			w.c.Note(d, result.Manual, "", "the parameter "+name+" is not converted")
		}
	}
}

// member takes over the parameters of a worker.
func (w *walk) member(m *member, params []string, s scope) {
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
				m.share = f
			}
		case "lbset":
			m.spare = m.spare || v != "0"
		case "status":
			on := !strings.HasPrefix(v, "-")
			for _, c := range strings.ToUpper(strings.TrimLeft(v, "+-")) {
				switch c {
				case 'H', 'R':
					m.spare = on
				case 'D', 'S', 'N':
					m.off = on
				}
			}
		case "timeout":
			if t, ok := duration(v); ok && t > 0 {
				m.timeout = result.Seconds(t)
			}
		case "connectiontimeout":
			if t, ok := duration(v); ok && t > 0 {
				w.one(m.d, s, "upstream.connect_timeout", result.Seconds(t))
			}
		case "secret":
			w.ajpSecret(m.d, v)
		case "upgrade":
			if strings.EqualFold(v, "websocket") || strings.EqualFold(v, "ANY") {
				w.tunnel(m.d, []string{map[bool]string{true: "*", false: "websocket"}[strings.EqualFold(v, "ANY")]})
			}
		case "nocanon":
			w.c.Warn("nocanon: quorate merges // in a path into /. If the workers need // (Nexus does, for URLs inside paths), set traffic.path.merge_slashes to false: %s", m.d.Where())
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
		healthTemplate(w, &source.Directive{File: m.d.File, Line: m.d.Line, Name: m.d.Name, Args: checks}, s)
	}
}

// ajpSecret keeps the secret of AJP workers. quorate has one for all.
func (w *walk) ajpSecret(d *source.Directive, value string) {
	if w.s.secret != "" && w.s.secret != value {
		w.c.Hide(value)
		w.c.Note(d, result.Manual, "upstream.ajp.secret_file", "quorate uses one AJP secret for all workers, and an earlier directive set a different one")
		return
	}
	w.s.secret = value
	w.c.Secret(d, "upstream.ajp.secret_file", "ajp-secret", value)
}

// balancing takes over the parameters of a balancer. notes say what is different.
func (p *pool) balancing(d *source.Directive, params []string) (notes []string) {
	for _, param := range params {
		k, v, _ := strings.Cut(param, "=")
		switch k = strings.ToLower(k); k {
		case "stickysession", "nofailover", "maxattempts":
			p.d = d
		}
		switch k {
		case "stickysession":
			p.sticky, _, _ = strings.Cut(v, "|")
		case "nofailover":
			p.force = on(v)
		case "maxattempts":
			p.attempts = v
		case "failonstatus", "failontimeout":
			notes = append(notes, param+": a response never marks a worker as failed; configure a health check with upstream.health.path")
		case "lbmethod":
			if !slices.Contains([]string{"byrequests", "cluster"}, strings.ToLower(v)) {
				notes = append(notes, "quorate balances requests by weighted round-robin")
			}
		}
	}
	return notes
}

// proxySet converts a ProxySet, in <Proxy balancer://NAME> or with that name.
func proxySet(w *walk, d *source.Directive, s scope) {
	p, args := s.pool, d.Args
	if name, ok := strings.CutPrefix(strings.ToLower(d.Arg(0)), "balancer://"); ok {
		p, args = w.s.pool(name), args[1:]
	}
	w.checkParams(d, args)
	if p == nil && s.in.proxy != "" { // <Proxy http://HOST>
		if t, problem := w.targetOf(d, s.in.proxy); problem == "" {
			w.member(t.pool.members[0], args, s)
			w.c.Note(d, result.Converted, "shared.workers", "")
			return
		}
	}
	if p == nil {
		w.wrong(d, "inside <Proxy balancer://NAME>")
		return
	}
	w.c.Note(d, result.Converted, "shared.workers", strings.Join(p.balancing(d, args), "; "))
}

// workers writes shared.workers, and finds out which path requests have there.
func (c *converter) workers(s *server) {
	var fixed []*pool
	for _, p := range s.pools {
		if len(p.members) == 0 {
			continue
		}
		if len(p.paths) == 0 {
			for _, m := range p.members {
				c.Note(m.d, result.Needless, "", "no ProxyPass refers to this balancer")
			}
			continue
		}
		p.sameBase()
		if i := slices.IndexFunc(fixed, p.equals); i >= 0 {
			p.same = fixed[i]
			p.same.paths = append(p.same.paths, p.paths...)
			p.report(c)
			continue
		}
		fixed = append(fixed, p)
	}
	s.findAppCookie(fixed)
	names := map[string]string{}
	var again []string
	for _, p := range fixed {
		cookie := c.sessions(s, p)
		if p.sticky != "" && slices.ContainsFunc(p.members, func(m *member) bool { return !m.off && names[m.route] != "" }) {
			again = append(again, p.name)
			cookie = cmp.Or(cookie, ownSessionCookie) // what the application writes names a worker of another balancer
		}
		contexts := p.contexts()
		most := 0.0
		for _, m := range p.members {
			most = max(most, m.share)
		}
		for _, m := range p.members {
			if m.off {
				continue
			}
			load := strconv.Itoa(max(1, int(100*m.share/most+0.5)))
			switch {
			case m.spare:
				load = "0"
			case load == "100":
				load = ""
			}
			c.Doc.Add("shared.workers", result.Object("name", m.named(names), "url", m.url, "contexts", contexts, "balancer", p.id(), "domain", m.domain,
				"load", load, "session_cookie", cookie, "response_timeout", m.timeout), m.d.Where())
		}
		p.report(c)
	}
	if len(again) > 0 {
		c.Warn("workers of %s have the same routes as other workers. quorate sets its own cookie to keep their sessions sticky, but current users will have to log in again once. "+
			"To avoid that, first give these workers unique routes in Tomcat (jvmRoute) and in httpd, and convert again", some(again))
	}
	var listed []string
	for _, p := range fixed {
		if p.listed {
			listed = append(listed, p.name)
		}
	}
	if len(listed) > 0 {
		c.Warn("the workers of %s are static workers in shared.workers. To take one out of service, use quorate drain or quorate hold instead of httpd's balancer-manager", some(listed))
	}
}

// some names the first ones of a list, and how many there are more.
func some(names []string) string {
	more := ""
	if n := len(names); n > 3 {
		names, more = names[:3], fmt.Sprintf(" and %d more", n-3)
	}
	return strings.Join(names, ", ") + more
}

// sameBase finds the path that all members have. Others are left out.
func (p *pool) sameBase() {
	p.base = strings.TrimRight(p.members[0].path, "/")
	for _, m := range p.members[1:] {
		if strings.TrimRight(m.path, "/") != p.base {
			m.off = true
			m.notes = append(m.notes, "omitted: all workers of a balancer must have the same path in their URL")
		}
	}
}

// equals says whether two pools have the same workers.
func (p *pool) equals(q *pool) bool {
	return p.sticky == q.sticky && p.base == q.base && slices.EqualFunc(p.members, q.members, func(a, b *member) bool {
		return a.url == b.url && a.route == b.route && a.domain == b.domain && a.share == b.share && a.spare == b.spare && a.off == b.off && a.timeout == b.timeout
	})
}

// contexts are the paths that requests have at the workers, without those below others.
func (p *pool) contexts() (all []string) {
	paths := make([]string, len(p.paths))
	for i, path := range p.paths {
		paths[i] = cmp.Or(strings.TrimRight(p.base+"/"+strings.Trim(path, "/"), "/"), "/")
	}
	slices.SortFunc(paths, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	for _, path := range paths {
		if !slices.ContainsFunc(all, func(c string) bool { return c == "/" || ruletemplate.Within(path, c) }) {
			all = append(all, path)
		}
	}
	return all
}

// report has a line for each BalancerMember.
func (p *pool) report(c *converter) {
	if !p.listed {
		return // the one for ProxyPass has it
	}
	for _, m := range p.members {
		switch {
		case m.off && len(m.notes) > 0:
			c.Note(m.d, result.Manual, "shared.workers", strings.Join(m.notes, "; "))
		case m.off:
			c.Note(m.d, result.Converted, "shared.workers", "omitted, because this worker is disabled: add it later with quorate workers add")
		default:
			c.Note(m.d, result.Converted, "shared.workers", strings.Join(m.notes, "; "))
		}
	}
}

var workerName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// named returns a name for a worker that no other one has. Sessions name their worker by its route.
func (m *member) named(taken map[string]string) string {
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

// ownCookie matches names of cookies that httpd sets for itself, and not an application.
var ownCookie = regexp.MustCompile(`(?i)route|balance|sticky|^lb|^srv|server`)

const (
	jsessionid       = "JSESSIONID"
	ownSessionCookie = "ROUTEID" // of quorate, if httpd had none
)

// ownSession says whether the cookie of a balancer is one that httpd sets itself.
func (s *server) ownSession(p *pool) bool {
	return slices.Contains(s.routeCookies, p.sticky) || ownCookie.MatchString(p.sticky)
}

// findAppCookie finds the name of the session cookie that applications set. quorate has one for all balancers. That of
// Tomcat comes first, as workers that register have it, too.
func (s *server) findAppCookie(all []*pool) {
	if s.cluster {
		s.appCookie = jsessionid
	}
	for _, p := range all {
		switch {
		case p.sticky == "" || s.ownSession(p):
		case strings.EqualFold(p.sticky, jsessionid):
			s.appCookie = jsessionid
		default:
			s.appCookie = cmp.Or(s.appCookie, p.sticky)
		}
	}
}

// sessions converts what a balancer says about sessions. It returns the name of the cookie that quorate sets.
func (c *converter) sessions(s *server, p *pool) (cookie string) {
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
	case s.ownSession(p):
		return p.sticky
	case p.sticky == s.appCookie:
		c.Set(p.d, "shared.affinity.cookie", p.sticky)
		return ""
	}
	c.Note(p.d, result.Converted, "shared.workers[].session_cookie", "other workers use the session cookie "+s.appCookie+", so quorate sets its own cookie for this balancer. Existing sessions may move to another worker once")
	return ownSessionCookie
}
