package httpd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/internal/ruletext"
	"go.yaml.in/yaml/v3"
)

// port is a traffic port and its virtual hosts. The first host is the default for names that no
// other host has. If two addresses with the same port serve different virtual hosts, the second
// gets an unused port number, so that rules can tell them apart.
type port struct {
	number    string // the port number that shared.rules[].ports matches
	addresses []string
	tls       bool
	hosts     []*host
	owners    map[string]int // maps each hostname to the index of the first virtual host that has it
	wild      []string       // names with wildcards
}

// addPort records the virtual hosts that serve an address, and returns their port. It reuses an
// existing port that has the same number and virtual hosts.
func (s *server) addPort(address string, hosts []*host) *port {
	number := portOf(address)
	for _, p := range s.ports {
		if portOf(p.addresses[0]) != portOf(address) {
			continue
		}
		if slices.Equal(p.hosts, hosts) {
			p.addresses = append(p.addresses, address)
			return p
		}
		number = s.unusedPort("1")
	}
	p := &port{number: number, addresses: []string{address}, hosts: hosts}
	s.ports = append(s.ports, p)
	return p
}

// site holds the rules that apply to a set of ports and hostnames.
type site struct {
	ports       []string
	names       []string // nil matches all names
	rules       []rule
	fingerprint string   // equal for sites with equal rules
	excluded    []string // names of other sites that a pattern in names also matches
}

// buildSites returns the sites of all virtual hosts. The fallback sites, which serve the hostnames
// that no virtual host on a port has, come last.
func (s *server) buildSites() (all []*site) {
	known := map[string]bool{} // the hostnames on all ports
	for _, p := range s.ports {
		for _, h := range p.hosts {
			for _, n := range h.names {
				known[n] = true
			}
		}
	}
	var last []*site
	for _, h := range append([]*host{s.main}, s.hosts...) {
		var mine, others []*site
		var rules []rule
		text := ""
		add := func(list []*site, p *port, names []string) []*site {
			if names != nil && len(names) == 0 {
				return list
			}
			if text == "" {
				rules = slices.Concat(pruneRules(inherited(s, h, func(o *host) []rule { return o.closed })), s.rulesOf(h))
				text = fingerprintRules(rules)
			}
			excluded := p.capturedNames(h, names)
			if i := slices.IndexFunc(list, func(x *site) bool { return slices.Equal(x.names, names) && slices.Equal(x.excluded, excluded) }); i >= 0 {
				list[i].ports = append(list[i].ports, p.number)
				return list
			}
			return append(list, &site{ports: []string{p.number}, names: names, excluded: excluded, rules: rules, fingerprint: text})
		}
		for _, p := range s.ports {
			switch {
			case !slices.Contains(p.hosts, h):
			case len(p.hosts) == 1:
				mine = add(mine, p, nil)
			default:
				mine = add(mine, p, p.namesOf(h))
				if h == p.defaultHost() {
					others = add(others, p, p.unownedNames(known))
				}
			}
		}
		all, last = append(all, mine...), append(last, others...)
	}
	return append(all, last...)
}

// defaultHost returns the host for the names that no other host on the port has.
func (p *port) defaultHost() *host {
	return p.hosts[max(0, slices.IndexFunc(p.hosts, func(h *host) bool { return h.answersAllNames }))]
}

// namesOf returns the hostnames of h for which httpd selects h on this port.
func (p *port) namesOf(h *host) []string {
	return slices.DeleteFunc(append([]string{}, h.names...), func(n string) bool { return p.ownerOf(n) != h })
}

// capturedNames returns the names for which httpd prefers another host on this port, although one
// of the given patterns of h might match them. Rules for h must not apply to those names.
func (p *port) capturedNames(h *host, patterns []string) (names []string) {
	for _, w := range patterns {
		if w == "*" || !strings.ContainsAny(w, "*?") {
			continue
		}
		for _, other := range p.hosts {
			if other == h && slices.Contains(h.names, w) {
				break
			}
			for _, n := range p.namesOf(other) {
				isWildcard := strings.ContainsAny(n, "*?")
				mayOverlap := isWildcard && (ruletext.IsHostPattern(w) || ruletext.IsHostPattern(n))
				if ruletext.MatchHost(w, n) || mayOverlap {
					names = append(names, n)
				}
			}
		}
	}
	return appendNew(nil, names...)
}

// unownedNames returns "*" plus the known hostnames that no virtual host on this port has. Those
// hostnames must be listed explicitly, because "*" does not match a hostname that appears in a rule
// for another port.
func (p *port) unownedNames(known map[string]bool) []string {
	return append(slices.DeleteFunc(slices.Sorted(maps.Keys(known)), func(n string) bool { return p.ownerOf(n) != nil }), "*")
}

// ownerOf returns the first host on the port that matches name, exactly or by wildcard, or nil.
func (p *port) ownerOf(name string) *host {
	if p.owners == nil {
		p.owners = map[string]int{}
		for i, h := range p.hosts {
			for _, n := range h.names {
				if _, taken := p.owners[n]; taken {
					continue
				}
				p.owners[n] = i
				if strings.ContainsAny(n, "*?") {
					p.wild = append(p.wild, n)
				}
			}
			if h.answersAllNames { // httpd selects no later host
				break
			}
		}
	}
	first, ok := p.owners[name]
	for _, w := range p.wild {
		if i := p.owners[w]; (!ok || i < first) && ruletext.MatchHost(w, name) {
			first, ok = i, true
		}
	}
	if !ok {
		return nil
	}
	return p.hosts[first]
}

// fingerprintRules returns a string that is equal for equal lists of rules.
func fingerprintRules(rules []rule) string {
	var b strings.Builder
	for _, r := range rules {
		fmt.Fprintf(&b, "%v %s %v", r.match, r.key, r.values)
		if r.act != nil {
			fmt.Fprintf(&b, "%+v", *r.act)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// mergeSites merges sites that have the same rules: first those that differ in their names, then
// those that differ in their ports.
func (s *server) mergeSites(all []*site) []*site {
	byNames := map[string]*site{}
	var some []*site
	for _, x := range all {
		key := fmt.Sprint(x.ports, x.excluded, x.fingerprint)
		hasOnlyNames := x.names != nil && x.excluded == nil
		if old := byNames[key]; hasOnlyNames && old != nil && old.names != nil {
			old.names = append(old.names, x.names...)
			continue
		}
		byNames[key] = x
		some = append(some, x)
	}
	alone := map[string]int{} // number of sites on each port
	for _, x := range some {
		for _, p := range x.ports {
			alone[p]++
		}
	}
	byPorts := map[string]*site{}
	var left []*site
	for _, x := range some {
		if !slices.ContainsFunc(x.ports, func(p string) bool { return alone[p] > 1 }) {
			x.names, x.excluded = nil, nil
		}
		key := fmt.Sprintf("%q %q %s", x.names, x.excluded, x.fingerprint)
		if old := byPorts[key]; old != nil {
			old.ports = append(old.ports, x.ports...)
			continue
		}
		byPorts[key] = x
		left = append(left, x)
	}
	return left
}

// writeRules writes the rules of all hosts that serve client traffic.
func (c *converter) writeRules(s *server) {
	sites := s.mergeSites(s.buildSites())
	if len(sites) == 0 {
		return
	}
	common := s.commonKeys(sites)
	var list []rule
	for _, x := range sites {
		var here []rule
		for i, r := range x.rules {
			if _, all := common[r.key]; all {
				continue
			}
			isAction := func(o rule) bool { return o.key == keyAction }
			isNoOp := isAction(r) && r.isNeutral() && !r.testsRegistry()
			if len(sites) == 1 && isNoOp && !slices.ContainsFunc(x.rules[i+1:], isAction) {
				continue // omit a final no-op route, because routing by context is the default
			}
			// An earlier rule can now shadow r, as an http-only rule does on a port without TLS.
			if !s.restrictToPorts(&r, x.ports) || slices.ContainsFunc(here, func(o rule) bool { return o.key == r.key && o.covers(&r.match) }) || isUnused(here, &r) {
				continue
			}
			here = append(here, r)
			r.hosts = x.names
			for names := range slices.Chunk(x.excluded, 25) { // limits the length of each pattern
				r.when = append(slices.Clip(r.when), predicate{kind: "field", name: "host", not: true, regex: "^(" + strings.ReplaceAll(regex.FromGlob(strings.Join(names, " "), "."), " ", "|") + ")$"})
			}
			list = append(list, r)
		}
	}
	for _, r := range sites[0].rules {
		if _, all := common[r.key]; all {
			list = append(list, r)
		}
	}
	w := ruleWriter{c: c, at: map[string]int{}, last: map[string]int{}}
	list = c.validRules(list)
	for _, r := range list {
		if w.add(r); r.problem != "" {
			c.MarkAccess(r.from, r.access, r.problem)
		}
		if r.act != nil && r.act.path != "" {
			c.Warn("a path from rewrite_path must pass the access and reject rules for both the original and the new path, so quorate can deny requests that httpd allowed")
		}
	}
	c.warnOfConditionalBalancers(s, list)
	c.writeAllowedDirectories(list)
	w.write()
	if w.ports {
		for _, l := range c.Doc.Get("traffic.listeners").Content {
			for _, p := range s.ports {
				if slices.Contains(p.addresses, result.Child(l, "address").Value) {
					number := result.Scalar(p.number)
					number.LineComment = "the port that rules match, even if the address changes"
					l.Content = append(l.Content, result.Scalar("rules_port"), number)
				}
			}
		}
	}
}

// validRules returns the rules that pass configuration validation. The others are reported as
// manual steps, and an invalid action rejects its requests.
func (c *converter) validRules(all []rule) (kept []rule) {
	items := make([]*yaml.Node, len(all))
	for i := range all {
		r := all[i]
		r.hosts = nil // skip validating the hostnames, because there can be thousands
		items[i] = r.matchNode()
		items[i].HeadComment = r.from
		r.addTo(items[i])
	}
	invalid := c.InvalidItems("rules", items)
	for i, r := range all {
		switch {
		case !invalid[i]:
			kept = append(kept, r)
		case r.act != nil: // keep a later rule from forwarding these requests
			r.act = &action{kind: "reject"}
			kept = append(kept, r)
		}
	}
	return kept
}

// commonKeys returns the keys whose rules are the same in all sites. Actions are never shared,
// because the host "*" matches only names that appear in no rule. With trusted proxies, neither are
// rules for one scheme, which restrictToPorts must replace with ports.
func (s *server) commonKeys(sites []*site) map[string]string {
	common := map[string]string{}
	if len(sites) < 2 {
		return common
	}
	for i, x := range sites {
		keys := map[string]string{}
		for _, r := range x.rules {
			if r.act == nil {
				keys[r.key] += fingerprintRules([]rule{r})
			}
		}
		if i == 0 {
			common = keys
		}
		maps.DeleteFunc(common, func(key, text string) bool {
			return keys[key] != text || (len(s.trusted) > 0 && slices.ContainsFunc(x.rules, func(r rule) bool { return r.key == key && r.scheme != "" }))
		})
	}
	return common
}

// restrictToPorts limits r to ports. Where possible it matches the scheme instead, which is shorter
// and stays correct if the ports change. It returns false if r cannot match any request on those
// ports.
func (s *server) restrictToPorts(r *rule, ports []string) bool {
	byScheme := map[string][]string{}
	for _, p := range s.ports {
		scheme := "http"
		if p.tls {
			scheme = "https"
		}
		byScheme[scheme] = append(byScheme[scheme], p.number)
	}
	if r.scheme != "" {
		ports = slices.DeleteFunc(slices.Clone(ports), func(p string) bool { return !slices.Contains(byScheme[r.scheme], p) })
	}
	r.scheme = ""
	if len(ports) == len(s.ports) || len(ports) == 0 {
		return len(ports) > 0
	}
	for scheme, all := range byScheme {
		if len(ports) == len(all) && isSubset(ports, all) && len(s.trusted) == 0 { // httpd ignores the scheme that a proxy reports
			r.scheme = scheme
			return true
		}
	}
	r.ports = ports
	return true
}

// ruleWriter writes shared.rules. It merges a rule into an earlier list item that matches the same
// requests and is of the same kind, unless that item or a later item already has the rule's setting.
type ruleWriter struct {
	c     *converter
	items []*ruleItem
	at    map[string]int // index of the last item for each match
	last  map[string]int // index of the last item that sets each key
	ports bool           // at least one rule matches on ports
}

// ruleItem is an item of shared.rules and the locations of its source directives.
type ruleItem struct {
	node *yaml.Node
	from []string
}

func (w *ruleWriter) add(r rule) {
	w.ports = w.ports || len(r.ports) > 0
	key := fmt.Sprint(r.match, r.itemKind())
	i, again := w.at[key]
	last, has := w.last[r.key]
	wouldReorder := has && last >= i
	if !again || wouldReorder || r.key == "closed" {
		i = len(w.items)
		w.items = append(w.items, &ruleItem{node: r.matchNode()})
		w.at[key] = i
	}
	w.last[r.key] = i
	in := w.items[i]
	if r.from != "" {
		in.from = appendNew(in.from, r.from)
	}
	r.addTo(in.node)
}

// itemKind returns a value that is equal for the rules that can share a list item.
func (r *rule) itemKind() string {
	switch key := strings.Fields(r.key)[0]; key {
	case keyAction, "allow_clients", "client_certificate", keyAuth, "redirect_to_https":
		// Only protections can stand beside an action. Any other setting would be lost for the requests
		// that an earlier action handles.
		return keyAction
	case "request_headers", "response_headers":
		return "headers" // on their own, so that deleting another rule leaves them
	case "closed":
		return key // likewise
	default:
		return "settings"
	}
}

func (w *ruleWriter) write() {
	for _, in := range w.items {
		if len(in.from) > 3 {
			in.from = append(in.from[:3], "…")
		}
		w.c.Doc.Add("shared.rules", in.node, strings.Join(in.from, ", "))
	}
}

// addTo adds the settings of r to the given YAML mapping.
func (r *rule) addTo(at *yaml.Node) {
	parts := r.values
	if r.act != nil {
		parts = r.act.ruleValues()
	}
	for _, p := range parts {
		p.addTo(at)
	}
}

// trueOrOmitted formats a flag for result.Object, which omits empty values.
func trueOrOmitted(flag bool) string {
	if flag {
		return "true"
	}
	return ""
}

// matchNode returns a YAML mapping with the conditions of r, such as hosts and path_prefix.
func (r *rule) matchNode() *yaml.Node {
	prefix := r.prefix
	if prefix == "/" {
		prefix = ""
	}
	var clients []string
	if r.clients != nil {
		clients = r.clients.Strings()
	}
	pathRegex, conditions := r.splitPredicates()
	var when *yaml.Node
	for _, p := range conditions {
		item := result.Object(p.kind, p.name, "equals", p.equals, "regex", p.regex, "not", trueOrOmitted(p.not))
		item.Style = yaml.FlowStyle
		when = cmp.Or(when, &yaml.Node{Kind: yaml.SequenceNode})
		when.Content = append(when.Content, item)
	}
	return result.Object("hosts", r.hosts, "ports", r.ports, "scheme", r.scheme, "path", r.path, "path_prefix", prefix, "path_regex", pathRegex,
		"methods", r.methods, "clients", clients, "when", when)
}

// splitPredicates returns the predicates of r as they are written: one as path_regex, and the others in when.
func (r *rule) splitPredicates() (pathRegex string, conditions []predicate) {
	for _, p := range r.when {
		if p.isPath() && !p.not && pathRegex == "" {
			pathRegex = p.regex
		} else {
			conditions = append(conditions, p)
		}
	}
	return pathRegex, conditions
}

// ruleValues returns the YAML values that express the action.
func (a *action) ruleValues() (all []ruleValue) {
	defaults := map[string]string{"status": map[string]string{"reject": "404", "redirect": "302", "respond": "200"}[a.kind], "keep_path": "false", "index": "index.html"}
	for pair := range slices.Chunk([]string{"action", a.kind, "balancer", a.balancer, "status", a.status, "to", a.to, "keep_path", strconv.FormatBool(a.keep), "replace_prefix", a.replace,
		"rewrite_path", a.path, "rewrite_response", a.rewrite, "root", a.root, "index", a.index, "fallback", a.fallback}, 2) {
		if pair[1] != "" && pair[1] != defaults[pair[0]] {
			all = append(all, ruleValue{keys: pair[:1], value: pair[1]})
		}
	}
	if a.body != "" {
		all = append(all, ruleValue{keys: []string{"body"}, value: a.body, quoted: true})
	}
	if a.query != "" {
		all = append(all, ruleValue{keys: []string{"rewrite_query"}, value: a.query[1:]})
	}
	return all
}

// addTo adds the value to the given YAML mapping, creating intermediate keys as needed.
func (p *ruleValue) addTo(at *yaml.Node) {
	value := result.Scalar(p.value)
	switch {
	case p.fields != nil:
		value = result.Object(p.fields...)
	case strings.Contains(p.value, "\n"):
		value.Style = yaml.LiteralStyle
	case p.quoted:
		value.Style = yaml.DoubleQuotedStyle
	}
	at = result.Descend(at, p.keys)
	if p.item {
		value = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: append(at.Content, value)}
	}
	*at = *value
}
