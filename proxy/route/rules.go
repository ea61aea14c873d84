package route

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/rewrite"
)

// rule is one of shared.rules. What all requests look at is together in memory.
type rule struct {
	begin  string // path_prefix
	number int    // its place in the list
	keys   keySet // the keys that it has
	named  bool   // it has headers or error pages: each name is a key of its own
	picky  bool   // it asks for more than host and path_prefix

	fsm.Rule

	hosts    []string // as nameOf returns them
	others   bool     // it is also for hosts that no rule names
	clients  []netip.Prefix
	allowed  []netip.Prefix
	balancer string

	prefix      string // what replace_prefix replaces, and what keep_path leaves out
	public      string // prefix as it is sent
	replacement string // without a slash at its end
	escaped     string // replacement as it is sent

	request, response rewrite.Headers
}

// key is a key that a rule may have, but for headers and error pages.
type key uint8

const (
	keyAction key = iota
	keyAllowClients
	keyClientCertificate
	keyRedirectToHTTPS
	keyReplacePrefix
	keyRewriteResponse
	keyBodyBytes
	keyResponseTimeout
	keys
)

// keySet has a bit for each key.
type keySet uint32

const _ = keySet(1) << (keys - 1) // does not compile if there are more keys than bits

func newRule(number int, r fsm.Rule) rule {
	c := rule{
		Rule:        r,
		begin:       r.PathPrefix,
		number:      number,
		picky:       r.Path != "" || r.Scheme != "" || len(r.Ports)+len(r.Methods)+len(r.Clients) > 0,
		clients:     networks(r.Clients),
		allowed:     networks(r.AllowClients),
		balancer:    fsm.Lower(r.Balancer),
		prefix:      cmp.Or(r.Path, strings.TrimSuffix(r.PathPrefix, "/")),
		replacement: strings.TrimSuffix(r.ReplacePrefix, "/"),
		request:     rewrite.ForRequests(&r.RequestHeaders),
		response:    rewrite.ForAnswers(&r.ResponseHeaders),
	}
	c.public, c.escaped = (&url.URL{Path: c.prefix}).EscapedPath(), (&url.URL{Path: c.replacement}).EscapedPath()
	for _, h := range r.Hosts {
		if h == "*" {
			c.others = true
		} else {
			c.hosts = append(c.hosts, nameOf(h))
		}
	}
	for k, has := range [keys]bool{
		keyAction:            r.Action != "",
		keyAllowClients:      len(r.AllowClients) > 0,
		keyClientCertificate: r.ClientCertificate != "",
		keyRedirectToHTTPS:   r.RedirectToHTTPS != nil,
		keyReplacePrefix:     r.ReplacePrefix != "" && !strings.HasSuffix(r.PathPrefix, "*"), // the check of a configuration refuses it
		keyRewriteResponse:   r.RewriteResponse != nil,
		keyBodyBytes:         r.BodyBytes != nil,
		keyResponseTimeout:   r.ResponseTimeout > 0,
	} {
		if has {
			c.keys |= 1 << k
		}
	}
	c.named = len(c.request)+len(c.response)+len(r.ErrorPages) > 0
	return c
}

// networks reads networks and addresses. "all" is every address, and "none" is no address.
func networks(list []string) (all []netip.Prefix) {
	for _, s := range list {
		if s == "all" {
			return []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
		}
		if a, err := netip.ParseAddr(s); err == nil {
			all = append(all, netip.PrefixFrom(a, a.BitLen()))
		} else if p, err := netip.ParsePrefix(s); err == nil {
			all = append(all, p)
		}
	}
	return all
}

func contains(list []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Contains(a) })
}

// matches says whether a rule that is for the host and the port of a request is for the rest of it, too.
func (r *rule) matches(f *Facts, path string) bool {
	return ruletext.Within(path, r.begin) && (!r.picky || r.picks(f, path))
}

func (r *rule) picks(f *Facts, path string) bool {
	return (r.Path == "" || r.Path == path) &&
		(len(r.Methods) == 0 || slices.Contains(r.Methods, f.Method)) &&
		(r.Scheme == "" || (r.Scheme == "https") == f.HTTPS) &&
		(len(r.Clients) == 0 || contains(r.clients, f.Client))
}

// listens says whether the rule is for a port.
func (r *rule) listens(port int) bool {
	return !r.picky || len(r.Ports) == 0 || slices.Contains(r.Ports, port)
}

// ruleHosts finds the rules that may concern a host. So a request does not pay for the rules of other hosts.
type ruleHosts struct {
	names   map[string]*ruleHost // by name, as nameOf returns it
	longest int                  // length of the longest one for all hosts of a domain
	rest    []*rule              // those for all hosts, or for hosts that no rule names
}

// ruleHost has the rules with one name.
type ruleHost struct {
	rules []*rule
	outer *ruleHost // those for the smallest domain around it; nil: none
}

func newRuleHosts(rules []rule) (x ruleHosts) {
	for i := range rules {
		r := &rules[i]
		if len(r.hosts) == 0 || r.others {
			x.rest = append(x.rest, r)
		}
		for _, name := range r.hosts {
			h := x.names[name]
			if h == nil {
				h = &ruleHost{}
				if x.names == nil {
					x.names = map[string]*ruleHost{}
				}
				x.names[name] = h
			}
			h.rules = append(h.rules, r)
			if strings.HasPrefix(name, ".") {
				x.longest = max(x.longest, len(name))
			}
		}
	}
	for name, h := range x.names {
		h.outer = x.around(name, 1)
	}
	return x
}

// of returns the rules that name a host. With outer they are all of them.
func (x *ruleHosts) of(host string) *ruleHost {
	if h := x.names[host]; h != nil {
		return h
	}
	return x.around(host, 0)
}

// around returns the rules for the smallest domain around a host whose name begins at from or behind it.
func (x *ruleHosts) around(host string, from int) *ruleHost {
	for dot := max(from, len(host)-x.longest); dot < len(host); dot++ {
		if host[dot] == '.' {
			if h := x.names[host[dot:]]; h != nil {
				return h
			}
		}
	}
	return nil
}

// matching adds the rules to list that match a request with this path, in their order.
func (t *Table) matching(f *Facts, path string, list []*rule) []*rule {
	named := false
	for h := t.ruleHosts.of(f.host); h != nil; h = h.outer {
		for _, r := range h.rules {
			if r.listens(f.Port) {
				named = true
				if r.matches(f, path) {
					list = append(list, r)
				}
			}
		}
	}
	sorted := len(list) == 0
	for _, r := range t.ruleHosts.rest {
		if !(r.others && named) && r.listens(f.Port) && r.matches(f, path) {
			list = append(list, r)
		}
	}
	if !sorted {
		slices.SortFunc(list, func(a, b *rule) int { return a.number - b.number })
		list = slices.Compact(list) // a rule may name a host and its domain
	}
	return list
}
