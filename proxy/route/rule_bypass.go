package route

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// Opening is an application that a rule closes for the hosts that it names, and that others reach by another name.
type Opening struct {
	Rule int    // its place in shared.rules
	Key  string // by which it closes the application
	Path string
	Host string // the other name; "": any that nobody has named
}

// These bound the work of Openings: applications in all, and other names for each.
const (
	mostTried = 20_000
	mostNames = 10
)

// Openings lists them, one for each rule. People who close a host see the site by its own name. Others can ask for any.
func (t *Table) Openings() (list []Opening) {
	var contexts []string
	t.paths.each(func(path string, _ *group) { contexts = append(contexts, path) })
	slices.Sort(contexts)
	others := []string{""}
	for i := range t.rules {
		if h := t.rules[i].hosts; len(h) > 0 && len(others) < mostNames && !slices.Contains(others, h[0]) {
			others = append(others, h[0])
		}
	}
	tried := 0
	for i := range t.rules {
		r := &t.rules[i]
		key, stranger := r.closes()
		if key == "" || len(r.hosts) == 0 || r.others {
			continue
		}
		for path := range r.entries(contexts) {
			if tried++; tried > mostTried {
				return list
			}
			if host, open := t.opening(r, stranger, path, others); open {
				list = append(list, Opening{i, key, path, host})
				break
			}
		}
	}
	return list
}

// closes returns the key by which a rule keeps users away, and the address of one whom it keeps away. The key is "" if
// it does not. A host that is rejected as a whole is not closed, but gone.
func (r *rule) closes() (key string, stranger netip.Addr) {
	addresses := []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, 1}), netip.AddrFrom4([4]byte{10, 0, 0, 1}), netip.MustParseAddr("2001:db8::1")}
	if len(r.clients) > 0 {
		addresses = []netip.Addr{r.clients[0].Addr()}
	}
	switch {
	case r.Action == "reject" && (len(r.clients) > 0 || r.Path != "" || strings.Trim(r.begin, "/*") != ""):
		return "action", addresses[0]
	case r.keys&(1<<keyAllowClients) != 0:
		if i := slices.IndexFunc(addresses, func(a netip.Addr) bool { return !contains(r.allowed, a) }); i >= 0 {
			return "allow_clients", addresses[i]
		}
	case r.ClientCertificate == "required":
		return "client_certificate", addresses[0]
	}
	return "", stranger
}

// entries yields where users come into the area of a rule: its own path, and the contexts in it.
func (r *rule) entries(contexts []string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		begin := strings.TrimSuffix(r.begin, "*")
		if !yield(cmp.Or(r.Path, begin, "/")) || r.Path != "" {
			return
		}
		at, _ := slices.BinarySearch(contexts, begin)
		for ; at < len(contexts) && strings.HasPrefix(contexts[at], begin); at++ {
			if ruletemplate.Within(contexts[at], r.begin) && !yield(contexts[at]) {
				return
			}
		}
	}
}

// opening returns another name by which a stranger gets to the application that r closes at a path: one of others, or
// of the names that its workers have.
func (t *Table) opening(r *rule, stranger netip.Addr, path string, others []string) (host string, open bool) {
	own := r.hosts[0]
	if strings.HasPrefix(own, ".") {
		own = "a" + own
	}
	here := t.arrive(r, stranger, own, path)
	if here.refusedBy != r || here.group == nil {
		return "", false
	}
	// If workers name the host, the rule is about these, and not about those that serve all hosts as well.
	_, known := t.alias(own)
	concerns := func(p *part) bool { return here.where.admits(p) && !(known && p.aliases.every) }
	names := slices.Clone(others)
	for i := range here.group.parts {
		if p := &here.group.parts[i]; concerns(p) && len(names) < 2*mostNames {
			names = append(names, p.aliases.names[:min(mostNames, len(p.aliases.names))]...)
		}
	}
	for _, name := range names {
		if strings.HasPrefix(name, ".") || name == "*" || name != "" && covers(r.hosts, name) {
			continue
		}
		if there := t.arrive(r, stranger, name, path); there.refusedBy == nil && there.group == here.group &&
			slices.ContainsFunc(here.group.parts, func(p part) bool { return concerns(&p) && there.where.admits(&p) }) {
			return name, true
		}
	}
	return "", false
}

// arrival is what a request finds.
type arrival struct {
	refusedBy *rule // it refuses or redirects the request; nil: none does
	group     *group
	where     search
}

// arrive looks up a request that r matches, but for the host.
func (t *Table) arrive(r *rule, client netip.Addr, host, path string) (a arrival) {
	f := Facts{Method: "GET", Client: client, HTTPS: r.Scheme != "http", Port: t.port(r), host: host}
	if len(r.Methods) > 0 {
		f.Method = r.Methods[0]
	}
	f.Path = Path{Match: path, Target: path, sent: len(path)}
	var m Matched
	var d Decision
	t.Match(&f, &m)
	d.byRules(&f, &m)
	a.refusedBy = d.rule
	a.group = t.find(&a.where, host, f.Path.Match, m.balancer()).flat()
	return a
}

// port is one that r is for, else one that another rule names.
func (t *Table) port(r *rule) int {
	if len(r.Ports) > 0 {
		return r.Ports[0]
	}
	for i := range t.rules {
		if p := t.rules[i].Ports; len(p) > 0 {
			return p[0]
		}
	}
	return 443
}
