package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// A rule for the host "*" applies only to the names that no rule lists. Listing a name, even to turn on compression,
// therefore exempts it from an access rule for "*". That is often intended, so only a change can be judged.

// A LiftedRule is an access rule for "*" that no longer applies to the host of the bypass.
type LiftedRule struct {
	RuleBypass
	ListedBy int // index of the rule that lists the host
}

// LiftedSince lists the hosts that escape an access rule for "*" because a rule lists them, although they did not in
// an earlier table.
func (s *BypassSearch) LiftedSince(old *Table) (list []LiftedRule) {
	earlier := NewBypassSearch(old)
	added := addedListings(old, s.table)
	for i := range s.table.rules.List {
		r := &s.table.rules.List[i]
		if !r.OtherHosts {
			continue
		}
		for _, x := range r.Restrictions(r.Stranger()) {
			c := s.newTrial(x)
			for _, at := range added {
				if len(list) == maxBypassHosts || earlier.isExhausted() {
					return list
				}
				if len(r.Ports) == 0 {
					c.port = cmp.Or(at.port, s.table.probePort(r))
				}
				isLifted := func(path string) bool { return s.isLifted(earlier, c, at.host, path) }
				if k := slices.IndexFunc(c.paths, isLifted); k >= 0 {
					list = append(list, LiftedRule{RuleBypass{Rule: i, Key: x.Key, Path: c.paths[k], Host: at.host, Prefix: c.prefix()}, at.rule})
				}
			}
		}
	}
	return list
}

// isLifted reports whether an earlier rule for "*" denied a URL, the trial's rule still denies that path under other
// names, and nothing says that the URL is meant to be open.
func (s *BypassSearch) isLifted(earlier *BypassSearch, c *bypassTrial, host, path string) bool {
	before := earlier.probe(earlier.table, c, host, path)
	wasForOthers := func(x rules.Restriction) bool { return x.Key == c.Key && x.Rule.OtherHosts && !x.Rule.ListsHost(host) }
	if before == nil || !slices.ContainsFunc(before.matched.Restrictions(before.Client), wasForOthers) {
		return false
	}
	if !s.probe(s.table, c, "", path).matched.Enforces(c.Restriction) {
		return false
	}
	if c.isProtected(s.probe(s.table, c, host, path), s.matchingRules(c, "", path)) {
		return false
	}
	isExemption := func(r *rules.Rule) bool { return r.SelectsHosts() && exempts(r, c.Key, c.prefix()) }
	return !slices.ContainsFunc(s.matchingRules(c, host, path), isExemption)
}

// A listing is a name that a rule lists, and the rule's first port or 0.
type listing struct {
	host       string
	port, rule int
}

// addedListings returns the listings that only the next table has.
func addedListings(old, next *Table) []listing {
	isKnown := map[listing]bool{}
	unknownOf := func(t *Table) (list []listing) {
		for i := range t.rules.List {
			r := &t.rules.List[i]
			for _, name := range slices.Concat(r.HostNames, r.HostPatterns) {
				at := listing{host: sampleOfSiteHost(hostname.Display(name))}
				if len(r.Ports) > 0 {
					at.port = r.Ports[0]
				}
				if !isKnown[at] {
					isKnown[at] = true
					list = append(list, listing{at.host, at.port, i})
				}
			}
		}
		return list
	}
	unknownOf(old)
	return unknownOf(next)
}
