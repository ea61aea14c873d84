package route

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// This file finds out how the rules treat the hosts of a declared site. It also works while the site has no workers.

// A hostProbe is a simulated request of an anonymous client, and the rules that match it.
type hostProbe struct {
	site         *declaredSite // can be nil
	matching     []*rules.Rule // including the shadowed ones
	matched      *rules.Matched
	restrictions []rules.Restriction // those that deny the request
	isAnswered   bool                // a rule redirects or rejects it
}

// probeHost simulates a request with a client, method, scheme and port that the rule like matches. The host is
// one of a site.
func (t *Table) probeHost(like *rules.Rule, host, path string) hostProbe {
	client := t.proberFor(like)
	client.sample = rules.Sample{Method: client.sample.Method} // a BypassSearch reports the rules with conditions
	f, _ := client.request(sampleOfSiteHost(host), path)       // an invalid path matches no site
	p := hostProbe{site: t.sites.find(f.host, path)}
	if len(t.rules.List) > 0 {
		p.matching = t.rules.MatchingRules(f.forRules())
	}
	t.Match(&f, new(Matched))
	p.matched = f.matched
	action := p.matched.ActionRule()
	p.isAnswered = action != nil && action.HasOwnResponse()
	for _, r := range p.matching {
		for _, x := range r.Restrictions(f.Client) {
			if p.matched.Enforces(x) {
				p.restrictions = append(p.restrictions, x)
			}
		}
	}
	return p
}

func sampleOfSiteHost(host string) string { return hostname.NormalizeAlias(ruletext.SampleHost(host)) }

// ForwardsHost reports whether ordinary requests for a host of a declared site reach the site's balancer with
// that host. A rule can instead respond to them, select another balancer, or change their Host header.
func (t *Table) ForwardsHost(site *fsm.Site, host string) bool {
	m := t.probeHost(new(rules.Rule), host, strings.TrimSuffix(site.Path, "/")+"/-").matched
	action := m.ActionRule()
	if action != nil && !action.Forwards() {
		return false
	}
	changesHost := m.Request.Drops("Host") || m.Request.Edits("Host")
	return !changesHost && cmp.Or(m.RequiredBalancer(), site.Balancer) == site.Balancer
}

// replaces reports whether p is as well protected as the other request is by a key: a rule answers p, denies it
// with that key, or denies it without applying to the other request.
func (p *hostProbe) replaces(other *hostProbe, key string) bool {
	return p.isAnswered || slices.ContainsFunc(p.restrictions, func(x rules.Restriction) bool {
		return x.Key == key || !slices.Contains(other.matching, x.Rule)
	})
}

// BypassesByHosts lists the restrictions that t has under all hosts of its site old, and that the next table keeps,
// but not for the hosts that it adds to the site. The indexes of the rules are those of next.
func (t *Table) BypassesByHosts(old *fsm.Site, next *Table, site *fsm.Site, added []string) (list []RuleBypass) {
	var oldNames []string
	for _, host := range old.Hosts {
		oldNames = append(oldNames, sampleOfSiteHost(host))
	}
	allHosts := slices.Concat(old.Hosts, site.Hosts)
	for i := range t.rules.List {
		r := &t.rules.List[i]
		// A rule that leads elsewhere protects something that a host without the rule does not reach.
		leadsElsewhere := (r.Action == "files" && !r.Forwards()) || (r.Action == "respond" && !r.Rejects()) || cmp.Or(r.BalancerName, old.Balancer) != old.Balancer
		if leadsElsewhere || !slices.ContainsFunc(oldNames, r.MayMatchHost) {
			continue
		}
		for _, x := range r.Restrictions(r.Stranger()) {
			for _, path := range r.ExamplePaths(old.Path) {
				if t.restrictsSite(x, old, path) {
					list = append(list, next.bypassesOf(x, path, site, allHosts, added)...)
				}
			}
		}
	}
	return list
}

// restrictsSite reports whether x denies a path of a site, and none of the site's hosts leaves that path open.
func (t *Table) restrictsSite(x rules.Restriction, site *fsm.Site, path string) bool {
	var probes []hostProbe
	for _, host := range site.Hosts {
		if p := t.probeHost(x.Rule, host, path); p.isOf(site) {
			probes = append(probes, p)
		}
	}
	denied := slices.IndexFunc(probes, func(p hostProbe) bool { return slices.Contains(p.restrictions, x) })
	if denied < 0 {
		return false
	}
	isOpen := func(p hostProbe) bool { return !p.replaces(&probes[denied], x.Key) }
	return !slices.ContainsFunc(probes, isOpen)
}

func (p *hostProbe) isOf(site *fsm.Site) bool {
	return p.site != nil && p.site.Path == site.Path && p.site.Hosts[0] == site.Hosts[0]
}

// bypassesOf returns the added hosts of a site that escape the successor of x, a restriction of an earlier table.
func (t *Table) bypassesOf(x rules.Restriction, path string, site *fsm.Site, allHosts, added []string) (list []RuleBypass) {
	denied, successor := t.findSuccessor(x, path, allHosts)
	if successor == nil {
		return nil
	}
	for _, host := range added {
		if p := t.probeHost(x.Rule, host, path); p.isOf(site) && !p.replaces(&denied, x.Key) {
			list = append(list, RuleBypass{Rule: successor.Number, Key: x.Key, Path: path, Host: host})
		}
	}
	return list
}

// findSuccessor returns a rule that denies a path like x under one of the hosts, with that request. The rule
// counts even if the host is now redirected. It is nil if the operator has lifted the restriction.
func (t *Table) findSuccessor(x rules.Restriction, path string, hosts []string) (hostProbe, *rules.Rule) {
	for _, host := range hosts {
		p := t.probeHost(x.Rule, host, path)
		for _, r := range p.matching {
			same := rules.Restriction{Rule: r, Key: x.Key}
			isInForce := p.isAnswered || p.matched.Enforces(same)
			if isInForce && slices.Contains(r.Restrictions(x.Rule.Stranger()), same) {
				return p, r
			}
		}
	}
	return hostProbe{}, nil
}
