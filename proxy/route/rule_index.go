package route

import (
	"cmp"
	"slices"
	"strings"
)

// ruleHosts indexes rules by host and path, so that a request does not pay for the rules of other hosts and paths.
type ruleHosts struct {
	names   map[string]*ruleHost // by name, as nameOf returns it
	longest int                  // length of the longest name for all hosts of a domain
	rest    rulePaths            // rules for all hosts, or for hosts that no rule names
}

// ruleHost has the rules with one host name.
type ruleHost struct {
	paths    rulePaths
	allPorts bool      // one of the rules is for all ports
	ports    []int     // the ports of the other rules
	outer    *ruleHost // the rules for the smallest enclosing domain; nil: none
}

func newRuleHosts(rules []rule) (x ruleHosts) {
	for i := range rules {
		r := &rules[i]
		if len(r.hosts) == 0 || r.others {
			x.rest.add(r)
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
			h.paths.add(r)
			h.allPorts, h.ports = h.allPorts || len(r.Ports) == 0, append(h.ports, r.Ports...)
			if strings.HasPrefix(name, ".") {
				x.longest = max(x.longest, len(name))
			}
		}
	}
	for name, h := range x.names {
		slices.Sort(h.ports)
		h.outer, h.ports = x.around(name, 1), slices.Compact(h.ports)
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

// matching appends the rules that match a request with this path to an empty list, in their order.
func (t *Table) matching(f *Facts, path string, list []*rule) []*rule {
	named := false
	for h := t.ruleHosts.of(f.host); h != nil; h = h.outer {
		if h.allPorts || slices.Contains(h.ports, f.Port) {
			named = true
			list = h.paths.appendMatching(list, f, path, false)
		}
	}
	list = t.ruleHosts.rest.appendMatching(list, f, path, named)
	if len(list) > 1 {
		slices.SortFunc(list, func(a, b *rule) int { return a.number - b.number })
		list = slices.Compact(list) // a rule may name a host and its domain
	}
	return list
}

// rulePaths is a node of a radix tree. Each rule is stored under the text with which all paths that it matches start.
type rulePaths struct {
	label    string // the text between the parent and this node
	rules    []*rule
	initials string // first byte of the label of each child
	children []*rulePaths
}

func (n *rulePaths) add(r *rule) {
	for key := cmp.Or(r.Path, strings.TrimSuffix(r.begin, "*")); key != ""; key = key[len(n.label):] {
		i := strings.IndexByte(n.initials, key[0])
		if i < 0 {
			i = len(n.children)
			n.initials, n.children = n.initials+key[:1], append(n.children, &rulePaths{label: key})
		}
		n = n.children[i]
		common := 1
		for common < min(len(key), len(n.label)) && key[common] == n.label[common] {
			common++
		}
		if common < len(n.label) {
			tail := *n
			tail.label = n.label[common:]
			*n = rulePaths{label: n.label[:common], initials: tail.label[:1], children: []*rulePaths{&tail}}
		}
	}
	n.rules = append(n.rules, r)
}

// appendMatching appends the matching rules of the tree, those with shorter paths first. With skipOthers it omits the
// rules for hosts that no rule names.
func (n *rulePaths) appendMatching(list []*rule, f *Facts, path string, skipOthers bool) []*rule {
	for rest := path; ; {
		for _, r := range n.rules {
			if !(r.others && skipOthers) && r.listens(f.Port) && r.matches(f, path) {
				list = append(list, r)
			}
		}
		if rest == "" {
			return list
		}
		i := strings.IndexByte(n.initials, rest[0])
		if i < 0 || !strings.HasPrefix(rest, n.children[i].label) {
			return list
		}
		n = n.children[i]
		rest = rest[len(n.label):]
	}
}
