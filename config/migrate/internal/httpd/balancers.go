package httpd

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
	"go.yaml.in/yaml/v3"
)

// This file decides which balancer a name refers to. A balancer belongs to the host that defines it,
// and a virtual host also inherits those of the main server. Each host gets its own view of the
// balancers that its routes use, and views with the same members become one balancer of quorate.

// balancer is a mod_proxy_balancer balancer, or the single address of a ProxyPass. A balancer
// without members belongs to mod_cluster, whose workers register themselves.
type balancer struct {
	name    string
	key     string // identifies the balancer within a host
	host    *host
	members []*member
	direct  bool     // the address of a ProxyPass rather than a balancer:// URL
	paths   []string // the paths on the workers to which routes forward
	base    string   // the path that the URLs of all members share

	sticky   setting  // name of the sticky session cookie
	settings settings // the other parameters

	// The remaining fields are set only in a view.
	uniqueName   string
	duplicateOf  *balancer             // if set, requests go to this identical balancer instead
	connectors   []string              // for each member, the URL that receives its WebSockets
	contexts     []string              // of the workers
	workers      []*yaml.Node          // for each member, its item of shared.workers or nil
	applications map[string]*yaml.Node // the items of shared.applications, by context
}

// jkPrefix starts the keys of mod_jk's workers, which have a namespace of their own and are available in all hosts.
const jkPrefix = "mod_jk/"

// balancerNamed returns the balancer that d, a directive of h, defines or refers to, creating it if necessary.
func (s *server) balancerNamed(h *host, d *source.Directive, name string) *balancer {
	name, _, _ = strings.Cut(strings.ToLower(name), "/")
	key := name
	if d.Mount || (d.Section && d.From != nil) {
		key = jkPrefix + name
	}
	if h.balancers[key] == nil {
		h.balancers[key] = &balancer{name: name, key: key, host: h}
		s.balancers = append(s.balancers, h.balancers[key])
	}
	return h.balancers[key]
}

// inheritedBalancer returns the main server's balancer with that key if h inherits it, or nil.
func (s *server) inheritedBalancer(h *host, key string) *balancer {
	inherits := s.inheritsBalancers(h) || (h != s.main && strings.HasPrefix(key, jkPrefix))
	if p := s.main.balancers[key]; p != nil && inherits && len(p.members)+len(p.paths) > 0 {
		return p
	}
	return nil
}

// inheritsBalancers reports whether h also has the balancers and workers of the main server.
func (s *server) inheritsBalancers(h *host) bool {
	return h != s.main && !(h.ownBalancersOnly && s.main.ownBalancersOnly)
}

// newView returns the balancer that the requests for h reach if a route refers to p. If both h and
// the main server define it, httpd takes the members from the main server and lets h override
// only the parameters.
func (s *server) newView(h *host, p *balancer) *balancer {
	view := &balancer{name: p.name, host: h, direct: p.direct, settings: settings{}, applications: map[string]*yaml.Node{}}
	definitions := []*balancer{p}
	if !p.direct {
		definitions = []*balancer{s.inheritedBalancer(h, p.key), h.balancers[p.key]}
	}
	for _, from := range definitions {
		if from == nil {
			continue
		}
		if view.members == nil {
			view.members, view.base = slices.Clone(from.members), from.base
		}
		view.sticky = cmp.Or(from.sticky, view.sticky)
		maps.Copy(view.settings, from.settings)
	}
	return view
}

// viewKey identifies a view within a host.
type viewKey struct {
	key    string
	direct *balancer
}

func (p *balancer) viewKey() viewKey {
	if p.direct {
		return viewKey{direct: p}
	}
	return viewKey{key: p.key}
}

// withViews returns a copy of rules whose targets refer to the views of h.
func (h *host) withViews(rules []rule) []rule {
	rules = slices.Clone(rules)
	for i, r := range rules {
		if r.act.target == nil {
			continue
		}
		a, t := *r.act, *r.act.target
		t.balancer = cmp.Or(h.views[t.balancer.viewKey()], t.balancer)
		a.target, rules[i].act = &t, &a
	}
	return rules
}

// resolveBalancers creates the views of all hosts, and sets s.static to the distinct ones that have members.
func (c *converter) resolveBalancers(s *server) {
	defined := map[string]bool{}
	for _, p := range s.balancers {
		if len(p.members) > 0 {
			p.resolveBasePath()
			defined[p.key] = true
		}
	}
	var views []*balancer
	for _, h := range append([]*host{s.main}, s.hosts...) {
		routes := slices.Concat(s.routingRules(h), h.mounts)
		h.views = map[viewKey]*balancer{}
		for _, r := range routes {
			t := r.act.target
			if t == nil {
				continue
			}
			key := t.balancer.viewKey()
			if h.views[key] == nil {
				h.views[key] = s.newView(h, t.balancer)
				views = append(views, h.views[key])
			}
			view := h.views[key]
			view.paths = append(view.paths, cmp.Or(t.path, "/"))
			isDefinedElsewhere := len(view.members) == 0 && defined[t.balancer.key]
			if isDefinedElsewhere && !s.cluster && h != s.main {
				s.misdirected = appendNew(s.misdirected, r.from)
			}
		}
	}
	mergeIdentical(views)
	mergeWebSocketBalancers(views)
	s.static = slices.DeleteFunc(slices.Clone(views), func(p *balancer) bool { return len(p.members) == 0 || p.duplicateOf != nil })
	s.nameBalancers(views)
}

// mergeIdentical makes each balancer with members a duplicate of the first identical one.
func mergeIdentical(views []*balancer) {
	alike := map[string][]*balancer{}
	for _, p := range views {
		if len(p.members) == 0 {
			continue
		}
		key := p.fingerprint()
		i := slices.IndexFunc(alike[key], p.sharesSessionsWith)
		if i < 0 {
			alike[key] = append(alike[key], p)
			continue
		}
		p.mergeInto(alike[key][i])
	}
}

func (p *balancer) mergeInto(other *balancer) {
	p.duplicateOf = other
	other.paths = append(other.paths, p.paths...)
	other.sticky = cmp.Or(other.sticky, p.sticky)
}

// fingerprint returns a string that is equal for balancers with the same members.
func (p *balancer) fingerprint() string {
	var b strings.Builder
	fmt.Fprintln(&b, p.base)
	for _, m := range p.members {
		fmt.Fprintln(&b, m.url, m.http2, m.route, m.domain, m.loadFactor, m.standby, m.draining, m.disabled)
	}
	return b.String()
}

// sharesSessionsWith reports whether two balancers use the same session cookie. If they have the
// same name, one of them can have none, because separate workers could not keep their routes.
func (p *balancer) sharesSessionsWith(q *balancer) bool {
	if p.sticky.value == q.sticky.value {
		return true
	}
	oneHasNone := p.sticky.value == "" || q.sticky.value == ""
	return p.name == q.name && oneHasNone
}

// written returns the balancer that represents p in the new configuration.
func (p *balancer) written() *balancer {
	for p.duplicateOf != nil {
		p = p.duplicateOf
	}
	return p
}

// positionOf returns the index of the member of p.written() that represents m.
func (p *balancer) positionOf(m *member) int {
	if i := slices.Index(p.written().connectors, m.url); i >= 0 {
		return i
	}
	return slices.Index(p.members, m)
}

// nameBalancers gives each static balancer a name of its own. A view without members keeps its
// name, with which workers register.
func (s *server) nameBalancers(views []*balancer) {
	taken := map[string]bool{}
	for _, p := range views {
		if len(p.members) == 0 && (s.cluster || p.host != s.main) {
			taken[p.name] = true
		}
	}
	for _, p := range s.static {
		name := p.name
		switch {
		case !taken[name]:
		case p.direct:
			scheme, _, _ := strings.Cut(p.members[0].url, "://")
			name = scheme + "-" + name
		case len(p.host.names) > 0 && workerName.MatchString(p.host.names[0]):
			name += "-" + p.host.names[0]
		}
		p.uniqueName = name
		for n := 2; taken[p.uniqueName]; n++ {
			p.uniqueName = name + "-" + strconv.Itoa(n)
		}
		taken[p.uniqueName] = true
	}
}

const maxBalancerName = 39

// configName returns the name of the balancer in the new configuration. A long name is truncated
// and given a hash suffix.
func (p *balancer) configName() string {
	name := cmp.Or(p.written().uniqueName, p.name)
	if len(name) <= maxBalancerName {
		return name
	}
	sum := fnv.New32a()
	sum.Write([]byte(name))
	return fmt.Sprintf("%s-%08x", name[:maxBalancerName-9], sum.Sum32())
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

// workerPath returns the path on the workers for the path of a target.
func (p *balancer) workerPath(path string) string {
	return cmp.Or(strings.TrimRight(p.base+"/"+strings.Trim(path, "/"), "/"), "/")
}

// contextPaths returns the paths that the balancer's workers serve, omitting any path that is below
// another one.
func (p *balancer) contextPaths() (all []string) {
	paths := make([]string, len(p.paths))
	for i, path := range p.paths {
		paths[i] = p.workerPath(path)
	}
	slices.SortFunc(paths, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	for _, path := range paths {
		if contextOf(all, path) == "" {
			all = append(all, path)
		}
	}
	return all
}

// contextOf returns the context that contains a path, or "".
func contextOf(contexts []string, path string) string {
	for _, c := range contexts {
		if c == "/" || ruletext.Within(path, c) {
			return c
		}
	}
	return ""
}

// applyParams applies balancer parameters such as stickysession. It returns notes on those that
// quorate handles differently.
func (p *balancer) applyParams(d *source.Directive, params []string) (notes []string) {
	for _, param := range params {
		k, v, _ := strings.Cut(param, "=")
		switch strings.ToLower(k) {
		case "stickysession":
			p.sticky = setting{d: d, value: strings.Split(v, "|")[0]}
		case "nofailover":
			p.settings.set(d, keyForce, strconv.FormatBool(isOn(v)))
		case "maxattempts":
			p.settings.set(d, "shared.max_attempts", v)
		case "failonstatus", "failontimeout":
			notes = append(notes, param+": a response never marks a worker as failed; configure a health check with upstream.health.path")
		case "lbmethod":
			method := "auto"
			if strings.EqualFold(v, "bybusyness") {
				method = "least_requests"
			}
			p.settings.set(d, keyBalancing, method)
			if !source.OneOf(v, "bybusyness byrequests cluster") {
				notes = append(notes, "quorate balances requests by weighted round-robin")
			}
		}
	}
	return notes
}

// reportBalancers adds a report entry for each BalancerMember, and reports the routes to balancers
// of other hosts.
func (c *converter) reportBalancers(s *server) {
	used, forced := map[*member]bool{}, map[*member]bool{}
	for _, h := range append([]*host{s.main}, s.hosts...) {
		for _, view := range h.views {
			for _, m := range view.members {
				used[m] = true
				forced[m] = forced[m] || view.settings[keyForce].value == "true"
			}
		}
	}
	for _, p := range s.balancers {
		switch main := s.inheritedBalancer(p.host, p.key); {
		case p.direct || len(p.members) == 0: // the entry of the ProxyPass covers a direct worker
		case used[p.members[0]]:
			p.reportMembers(c)
			c.warnOfOmittedSessions(p, forced)
			c.warnOfDistances(p)
			if main != nil && len(main.members) == 0 {
				c.Note(p.members[0].d, result.Manual, "shared.workers", "the main server also refers to this balancer, so httpd ignored these members, but quorate uses them: move the main server's directives into the virtual hosts")
			}
		case main != nil && len(main.members) > 0:
			c.Warn("%s: httpd ignores the members of this balancer, because the main server defines one of the same name, and so does quorate", p.members[0].d.Where())
			p.reportUnused(c, "the balancer of the main server takes precedence")
		default:
			p.reportUnused(c, "no ProxyPass refers to this balancer")
		}
	}
	for _, from := range s.misdirected {
		c.MarkManual(from, "these requests fail, as in httpd, because only another virtual host defines this balancer")
	}
}

// warnOfOmittedSessions warns that nofailover does not hold back the sessions of a disabled member.
func (c *converter) warnOfOmittedSessions(p *balancer, forced map[*member]bool) {
	for _, m := range p.members {
		if m.disabled && m.route != "" && forced[m] {
			c.Warn("%s: this disabled member is omitted, so its sessions move to other workers despite nofailover", m.d.Where())
		}
	}
}

// warnOfDistances warns that a distance or lbset becomes a standby for all replicas. Each httpd had its
// own configuration, in which these usually marked the workers of the other data center.
func (c *converter) warnOfDistances(p *balancer) {
	if i := slices.IndexFunc(p.members, func(m *member) bool { return m.tier != "" && !m.disabled }); i >= 0 {
		c.Warn("%s: workers with a distance or lbset become standby workers (load: 0) on all replicas. "+
			"If they are in another data center, remove their load: 0 and define shared.zones, so that each replica prefers its own", p.members[i].d.Where())
	}
}

func (p *balancer) reportUnused(c *converter, why string) {
	for _, m := range p.members {
		c.Note(m.d, result.Needless, "", why)
	}
}

func (p *balancer) reportMembers(c *converter) {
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
			if m.draining {
				c.Warn("%s: this draining member keeps its sessions as a standby worker, which also receives new sessions if the others fail: to prevent that, use quorate drain", m.d.Where())
			}
		}
	}
}
