package route

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// A RuleBypass describes an application that a rule blocks for the hosts that the rule lists, but
// that clients can still reach under another host name.
type RuleBypass struct {
	Rule int    // index in shared.rules
	Key  string // the rule key that blocks the application
	Path string
	Host string // the other host name; "" means any name that is not listed anywhere
}

// Limits on the work of Table.Openings: the total number of paths checked, and the number of
// alternative host names tried per path.
const (
	maxBypassPaths = 20_000
	maxBypassHosts = 10
)

// Openings lists the rules that can be bypassed, with one example each. Operators tend to test a
// rule only with the site's usual host name, but a client can send any Host header.
func (t *Table) Openings() (list []RuleBypass) {
	var contexts []string
	t.paths.each(func(path string, _ *pathGroup) { contexts = append(contexts, path) })
	slices.Sort(contexts)
	others := []string{""}
	for i := range t.rules {
		if h := t.rules[i].hosts; len(h) > 0 && len(others) < maxBypassHosts && !slices.Contains(others, h[0]) {
			others = append(others, h[0])
		}
	}
	tried := 0
	for i := range t.rules {
		r := &t.rules[i]
		key, stranger := r.blockingKey()
		if key == "" || !r.listsHosts() || r.otherHosts {
			continue
		}
		for path := range r.coveredPaths(contexts) {
			if tried++; tried > maxBypassPaths {
				return list
			}
			if host, open := t.findBypass(r, stranger, path, others); open {
				list = append(list, RuleBypass{i, key, path, host})
				break
			}
		}
	}
	return list
}

// blockingKey returns the key with which the rule blocks clients, and the address of one blocked
// client. The key is "" if the rule blocks no one. A rule that rejects a whole host is treated as
// retiring the host name, not as access control.
func (r *rule) blockingKey() (key string, stranger netip.Addr) {
	addresses := []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, 1}), netip.AddrFrom4([4]byte{10, 0, 0, 1}), netip.MustParseAddr("2001:db8::1")}
	if len(r.clients) > 0 {
		addresses = []netip.Addr{r.clients[0].Addr()}
	}
	switch {
	case r.Action == "reject" && (len(r.clients) > 0 || r.Path != "" || strings.Trim(r.commonPrefix(), "/") != ""):
		return "action", addresses[0]
	case r.keys&(1<<keyAllowClients) != 0:
		if i := slices.IndexFunc(addresses, func(a netip.Addr) bool { return !containsAddr(r.allowed, a) }); i >= 0 {
			return "allow_clients", addresses[i]
		}
	case r.ClientCertificate == "required":
		return "client_certificate", addresses[0]
	}
	if r.auth != nil {
		return "auth", addresses[0]
	}
	return "", stranger
}

// coveredPaths yields the rule's own path and the context paths below it.
func (r *rule) coveredPaths(contexts []string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		begin := r.commonPrefix()
		if !yield(cmp.Or(begin, "/")) || r.Path != "" {
			return
		}
		at, _ := slices.BinarySearch(contexts, begin)
		for ; at < len(contexts) && strings.HasPrefix(contexts[at], begin); at++ {
			if ruletext.Within(contexts[at], r.pathPrefix) && !yield(contexts[at]) {
				return
			}
		}
	}
}

// findBypass returns another host name under which a client can reach the application that rule r
// blocks at path. The stranger argument is the address of a blocked client. findBypass tries the
// names in the others argument and the aliases of the application's workers.
func (t *Table) findBypass(r *rule, stranger netip.Addr, path string, others []string) (host string, open bool) {
	own := ruletext.SampleHost(displayAlias(slices.Concat(r.hosts, r.hostPatterns)[0]))
	here := t.probeRoute(r, stranger, own, path)
	if here.refusedBy != r || here.group == nil {
		return "", false
	}
	// If some workers list the host as an alias, the rule is meant for those workers, not for
	// workers that serve all hosts.
	_, known := t.aliasForHost(own)
	concerns := func(p *hostGroup) bool { return here.filter.admits(p) && !(known && p.aliases.matchesAll) }
	names := slices.Clone(others)
	for i := range here.group.hostGroups {
		if p := &here.group.hostGroups[i]; concerns(p) && len(names) < 2*maxBypassHosts {
			names = append(names, p.aliases.names[:min(maxBypassHosts, len(p.aliases.names))]...)
		}
	}
	for _, name := range names {
		if strings.HasPrefix(name, ".") || name == "*" || name != "" && r.listsHost(name) {
			continue
		}
		if there := t.probeRoute(r, stranger, name, path); there.refusedBy == nil && there.group == here.group &&
			slices.ContainsFunc(here.group.hostGroups, func(p hostGroup) bool { return concerns(&p) && there.filter.admits(&p) }) {
			return name, true
		}
	}
	return "", false
}

// A probeResult is the routing result of a simulated request.
type probeResult struct {
	refusedBy *rule // the rule that rejects or redirects the request, if any
	group     *pathGroup
	filter    contextFilter
}

// probeRoute routes a simulated request for the given client, host and path. Its method, scheme and
// port are chosen so that rule r matches them.
func (t *Table) probeRoute(r *rule, client netip.Addr, host, path string) (a probeResult) {
	f := Request{Method: "GET", Client: client, HTTPS: r.Scheme != "http", Port: t.probePort(r), host: host}
	if len(r.Methods) > 0 {
		f.Method = r.Methods[0]
	}
	f.Path = Path{Match: path, Target: path, sent: int32(len(path))}
	var m Matched
	var d Decision
	t.Match(&f, &m)
	d.byRules(&f, &m)
	if a.refusedBy = d.rule; d.rule == nil && m.Auth(0) != nil {
		a.refusedBy = m.ruleForKey[keyAuth]
	}
	a.group = t.findGroup(&a.filter, host, f.Path.Match, m.requiredBalancer()).flattened()
	return a
}

// probePort returns a port that r matches, preferring a port that some rule lists.
func (t *Table) probePort(r *rule) int {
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
