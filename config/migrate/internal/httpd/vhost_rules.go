package httpd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"go.yaml.in/yaml/v3"
)

// port is a port for users, with its hosts. The first one answers for all names that no other one has. If hosts differ by
// address, each address is a port of its own for rules.
type port struct {
	number    string // in rules
	addresses []string
	tls       bool
	hosts     []*host
	owners    map[string]int // by name, the place of the first host that has it
	wild      []string       // the names *.DOMAIN
}

// port returns the port of an address that has these hosts.
func (s *server) port(address string, hosts []*host) *port {
	number := portOf(address)
	for _, p := range s.ports {
		if portOf(p.addresses[0]) != portOf(address) {
			continue
		}
		if slices.Equal(p.hosts, hosts) {
			p.addresses = append(p.addresses, address)
			return p
		}
		number = s.free("1")
	}
	p := &port{number: number, addresses: []string{address}, hosts: hosts}
	s.ports = append(s.ports, p)
	return p
}

// site is what hosts do with requests, on some ports and for some names.
type site struct {
	ports []string
	names []string // nil: all
	rules []rule
	text  string // the rules, to compare them
	place int    // among all sites
}

// sites returns what each host does on its ports. Names that no host of a port has come last: *.DOMAIN may be an alias on
// another port, and must not take the names of this one.
func (s *server) sites() (all []*site) {
	known := map[string]bool{} // names of all ports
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
		text := ""
		add := func(list []*site, p *port, names []string) []*site {
			if names != nil && len(names) == 0 {
				return list
			}
			if text == "" {
				text = written(s.rulesOf(h))
			}
			if i := slices.IndexFunc(list, func(x *site) bool { return slices.Equal(x.names, names) && (x.names == nil) == (names == nil) }); i >= 0 {
				list[i].ports = append(list[i].ports, p.number)
				return list
			}
			return append(list, &site{ports: []string{p.number}, names: names, rules: s.rulesOf(h), text: text})
		}
		for _, p := range s.ports {
			switch {
			case !slices.Contains(p.hosts, h):
			case len(p.hosts) == 1:
				mine = add(mine, p, nil)
			default:
				mine = add(mine, p, p.names(h))
				if h == p.hosts[0] {
					others = add(others, p, p.unowned(known))
				}
			}
		}
		all, last = append(all, mine...), append(last, others...)
	}
	return append(all, last...)
}

// names returns the names of a host that lead to it on a port.
func (p *port) names(h *host) []string {
	names := []string{}
	for _, n := range h.names {
		if p.owner(n) == h {
			names = append(names, n)
		}
	}
	return names
}

// unowned returns the names that no host of a port has. "*" does not stand for those that are in a rule for another port.
func (p *port) unowned(known map[string]bool) (names []string) {
	for n := range known {
		if p.owner(n) == nil {
			names = append(names, n)
		}
	}
	slices.Sort(names)
	return append(names, "*")
}

// owner is the first host of a port that has a name, or *.DOMAIN for it.
func (p *port) owner(name string) *host {
	if p.owners == nil {
		p.owners = map[string]int{}
		for i, h := range p.hosts {
			for _, n := range h.names {
				if _, taken := p.owners[n]; taken {
					continue
				}
				if p.owners[n] = i; strings.HasPrefix(n, "*") {
					p.wild = append(p.wild, n)
				}
			}
		}
	}
	first, ok := p.owners[name]
	for _, w := range p.wild {
		if i := p.owners[w]; (!ok || i < first) && strings.HasSuffix(name, w[1:]) {
			first, ok = i, true
		}
	}
	if !ok {
		return nil
	}
	return p.hosts[first]
}

// written is a text that is the same for the same rules.
func written(rules []rule) string {
	var b strings.Builder
	for _, r := range rules {
		fmt.Fprintf(&b, "%v %s %v", r.match, r.key, r.parts)
		if r.act != nil {
			fmt.Fprintf(&b, "%+v", *r.act)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// merged joins sites that do the same: first those for other names, then those on other ports.
func (s *server) merged(all []*site) []*site {
	byNames := map[string]*site{}
	var some []*site
	o := places{}
	for i, x := range all {
		x.place = i
		key := fmt.Sprint(x.ports, x.text)
		if old := byNames[key]; old != nil && x.names != nil && old.names != nil && o.free(x, old.place) {
			old.names = append(old.names, x.names...)
			o.add(x, old.place)
			continue
		}
		byNames[key] = x
		some = append(some, x)
		o.add(x, i)
	}
	alone := map[string]int{} // by port, how many sites it has
	for _, x := range some {
		for _, p := range x.ports {
			alone[p]++
		}
	}
	byPorts := map[string]*site{}
	var left []*site
	for _, x := range some {
		if !slices.ContainsFunc(x.ports, func(p string) bool { return alone[p] > 1 }) {
			x.names = nil
		}
		key := fmt.Sprintf("%q %t %s", x.names, x.names == nil, x.text)
		if old := byPorts[key]; old != nil && o.free(x, old.place) {
			old.ports = append(old.ports, x.ports...)
			continue
		}
		byPorts[key] = x
		left = append(left, x)
	}
	return left
}

// places has the place of the last site with a name in a domain, by port and domain.
type places map[[2]string]int

func (o places) add(x *site, place int) {
	for _, p := range x.ports {
		for _, n := range x.names {
			for _, domain, ok := strings.Cut(n, "."); ok; _, domain, ok = strings.Cut(domain, ".") {
				o[[2]string{p, domain}] = max(place, o[[2]string{p, domain}])
			}
		}
	}
}

// free says whether a site can go up to a place: no site from there on has a name in a domain that it has as *.DOMAIN.
func (o places) free(x *site, place int) bool {
	for _, n := range x.names {
		domain, wide := strings.CutPrefix(n, "*.")
		if wide && slices.ContainsFunc(x.ports, func(p string) bool { at := o[[2]string{p, domain}]; return at > place && at < x.place }) {
			return false
		}
	}
	return true
}

// shield keeps what is said for *.DOMAIN away from earlier hosts with a name in that domain: their rules say that nothing
// changes. It returns the keys for which no rule can say so.
func (s *server) shield(sites []*site) (leaks []string) {
	for i, wide := range sites {
		for _, w := range wide.names {
			if len(w) < 2 || w[0] != '*' {
				continue
			}
			for _, x := range sites[:i] {
				beside := slices.ContainsFunc(x.ports, func(p string) bool { return slices.Contains(wide.ports, p) })
				if !beside || !slices.ContainsFunc(x.names, func(n string) bool { return strings.HasSuffix(n, w[1:]) }) {
					continue
				}
				for _, r := range wide.rules {
					if r.key == keyAction || slices.ContainsFunc(x.rules, func(o rule) bool { return o.key == r.key && o.covers(&r.match) }) {
						continue
					}
					if neutralValues[r.key] == "" {
						leaks = append(leaks, r.key)
						continue
					}
					n, _ := r.neutral().narrowed(r.match)
					x.rules = append(slices.Clone(x.rules), n)
				}
				// The routes of x must also override the replace_prefix of the wildcard host's routes.
				both := slices.Concat(x.rules, wide.rules)
				s.keepPaths(both)
				x.rules = both[:len(x.rules)]
				x.text = written(x.rules)
			}
		}
	}
	slices.Sort(leaks)
	return slices.Compact(leaks)
}

// rules writes the rules of all hosts for users.
func (c *converter) rules(s *server) {
	all := s.sites()
	if leaks := s.shield(all); leaks != nil {
		c.Warn("the settings of a *.DOMAIN virtual host for %s also apply to other virtual hosts in that domain", strings.Join(leaks, ", "))
	}
	sites := s.merged(all)
	if len(sites) == 0 {
		return
	}
	common := shared(sites)
	var list []rule
	for _, x := range sites {
		var here []rule
		first := len(list)
		for i, r := range x.rules {
			if _, all := common[r.key]; all {
				continue
			}
			if more := func(o rule) bool { return o.key == keyAction }; len(sites) == 1 && more(r) && r.isNeutral() && !slices.ContainsFunc(x.rules[i+1:], more) {
				continue // workers' contexts decide anyway
			}
			if !s.limit(&r, x.ports) {
				continue
			}
			if i := slices.IndexFunc(here, func(o rule) bool { return o.key == r.key && o.covers(&r.match) }); i >= 0 {
				// On a port without TLS a rule for http hides all later ones. It may still ask where requests go.
				if here[i].act != nil && here[i].isNeutral() && r.act.kind == "route" && r.covers(&here[i].match) {
					here[i].act, list[first+i].act = r.act, r.act
				}
				continue
			}
			here = append(here, r)
			if r.hosts == nil {
				r.hosts = x.names
			}
			list = append(list, r)
		}
	}
	for _, r := range sites[0].rules {
		if _, all := common[r.key]; all {
			list = append(list, r)
		}
	}
	protectRewriting(list)
	w := ruleWriter{c: c, last: map[string]int{}}
	for _, r := range c.accepted(list) {
		w.add(r)
	}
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

// accepted returns the rules that quorate takes.
func (c *converter) accepted(all []rule) (kept []rule) {
	items := make([]*yaml.Node, len(all))
	for i := range all {
		r := all[i]
		r.hosts = nil // there may be thousands
		items[i] = r.node()
		items[i].HeadComment = r.from
		r.put(items[i])
	}
	wrong := c.RefusedItems("rules", items)
	for i, r := range all {
		if !wrong[i] {
			kept = append(kept, r)
		}
	}
	return kept
}

// shared returns the keys of rules that are the same for all sites. What happens to a request is always said for each
// host, as "*" stands for names that are in no rule.
func shared(sites []*site) map[string]string {
	common := map[string]string{}
	if len(sites) < 2 {
		return common
	}
	for i, x := range sites {
		keys := map[string]string{}
		for _, r := range x.rules {
			if r.key != keyAction && r.hosts == nil {
				keys[r.key] += written([]rule{r})
			} else {
				keys[r.key] = "\x00" + keys[r.key]
			}
		}
		if i == 0 {
			common = keys
		}
		for k, text := range common {
			if keys[k] != text || text[0] == 0 {
				delete(common, k)
			}
		}
	}
	return common
}

// limit makes a rule count on some ports alone. http and https say it shorter, and stay right if the ports change. It
// returns false if no request there is as the rule says.
func (s *server) limit(r *rule, ports []string) bool {
	byScheme := map[string][]string{}
	for _, p := range s.ports {
		scheme := map[bool]string{true: "https", false: "http"}[p.tls]
		byScheme[scheme] = append(byScheme[scheme], p.number)
	}
	if len(s.trusted) == 0 { // else a proxy in front says how a client has come
		for scheme, all := range byScheme {
			if !within(ports, all) {
				continue
			}
			if r.scheme != "" && r.scheme != scheme || r.key == keyToHTTPS && scheme == "https" {
				return false
			}
			if r.scheme = ""; len(ports) == len(s.ports) {
				return true
			}
			if len(ports) == len(all) {
				r.scheme = scheme
				return true
			}
		}
	}
	if len(ports) < len(s.ports) {
		r.ports = ports
	}
	return true
}

// ruleWriter writes rules. One for the same requests as an earlier one is added to it, if none between them has the
// same key.
type ruleWriter struct {
	c     *converter
	items []*item
	at    map[string]int // the last item for some requests
	last  map[string]int // the last item that has a key
	ports bool           // a rule is for some ports
}

// item is an item of shared.rules.
type item struct {
	node *yaml.Node
	from []string
}

func (w *ruleWriter) add(r rule) {
	w.ports = w.ports || len(r.ports) > 0
	key := fmt.Sprint(r.match)
	i, again := w.at[key]
	if last, has := w.last[r.key]; !again || has && last >= i {
		i = len(w.items)
		w.items = append(w.items, &item{node: r.node()})
		if w.at == nil {
			w.at = map[string]int{}
		}
		w.at[key] = i
	}
	w.last[r.key] = i
	in := w.items[i]
	if r.from != "" && !slices.Contains(in.from, r.from) {
		in.from = append(in.from, r.from)
	}
	r.put(in.node)
}

func (w *ruleWriter) write() {
	for _, in := range w.items {
		from := in.from
		if len(from) > 3 {
			from = append(slices.Clone(from[:3]), "…")
		}
		w.c.Doc.Add("shared.rules", in.node, strings.Join(from, ", "))
	}
}

// put adds what a rule says to an item.
func (r *rule) put(at *yaml.Node) {
	parts := r.parts
	if r.act != nil {
		parts = r.act.parts()
	}
	for _, p := range parts {
		p.put(at)
	}
}

// node begins an item with what the rule matches.
func (r *rule) node() *yaml.Node {
	prefix := r.prefix
	if prefix == "/" {
		prefix = ""
	}
	var clients []string
	if r.clients != nil {
		clients = r.clients.Strings()
	}
	return result.Object("hosts", r.hosts, "ports", r.ports, "scheme", r.scheme, "path", r.path, "path_prefix", prefix, "methods", r.methods, "clients", clients)
}

// parts are the keys of an action.
func (a *action) parts() []part {
	all := []part{{at: []string{"action"}, value: a.kind}}
	add := func(key, value string) {
		if value != "" {
			all = append(all, part{at: []string{key}, value: value})
		}
	}
	add("balancer", a.balancer)
	if a.status != map[string]string{"reject": "404", "redirect": "302"}[a.kind] { // the default
		add("status", a.status)
	}
	add("to", a.to)
	if a.keep {
		add("keep_path", "true")
	}
	add("replace_prefix", a.replace)
	add("rewrite_response", a.rewrite)
	return all
}

// put adds a value to an item.
func (p *part) put(at *yaml.Node) {
	keys := p.at
	if !p.item {
		keys = keys[:len(keys)-1]
	}
	for i, k := range keys {
		next := result.Child(at, k)
		if next == nil {
			next = &yaml.Node{Kind: yaml.MappingNode}
			if p.item && i == len(keys)-1 {
				next = result.Flow(nil)
			}
			at.Content = append(at.Content, result.Scalar(k), next)
		}
		at = next
	}
	value := result.Scalar(p.value)
	switch {
	case strings.Contains(p.value, "\n"):
		value.Style = yaml.LiteralStyle
	case p.text:
		value.Style = yaml.DoubleQuotedStyle
	}
	if !p.item {
		at.Content = append(at.Content, result.Scalar(p.at[len(p.at)-1]))
	}
	at.Content = append(at.Content, value)
}
