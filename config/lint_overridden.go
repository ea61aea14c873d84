package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// An OverriddenRestriction is an access key that never takes effect, because an earlier rule matches the same requests
// and admits more of them. It is no warning of this package: package sharedsettings reports it, together with the other
// access rules that do not protect.
type OverriddenRestriction struct {
	Rule, By int // indexes in shared.rules
	Key      string
}

// OverriddenRestrictions lists the overridden restrictions of valid rules.
func OverriddenRestrictions(rules []Rule) (list []OverriddenRestriction) {
	if !slices.ContainsFunc(rules, func(r Rule) bool { return r.RestrictsAccess() }) {
		return nil
	}
	for x := range shadowedKeys(rules) {
		if x.opensAccess {
			list = append(list, OverriddenRestriction{Rule: x.rule, By: x.by, Key: x.key.key})
		}
	}
	return list
}

// warnOfRestrictionsLostForHosts warns about each restriction of a path that does not apply under some of its hosts,
// because an earlier and weaker rule selects those hosts without being about that path. The cost for each rule is
// bounded, so the check can miss a host if there are more than maxIndexedRules.
func (l *loader) warnOfRestrictionsLostForHosts() {
	rules := l.cfg.Shared.Rules
	if !slices.ContainsFunc(rules, func(r Rule) bool { return r.RestrictsAccess() && r.selectsPaths() }) {
		return
	}
	c := hostCheck{rules: rules, earlier: scopeIndex{}, byPath: scopeIndex{}}
	for i, found := 0, 0; i < len(rules) && found < maxWarnings; i++ {
		s := newScope(&rules[i], i)
		if x, host := c.findLoss(s); host != "" {
			found++
			if host == "*" {
				host = "the hosts that no rule lists"
			}
			by := indexPath("shared.rules", x.by)
			l.warn(indexPath("shared.rules", i)+"."+x.key.path,
				fmt.Sprintf("does not apply to %s, because %s takes precedence and admits more requests; move this rule before %s", host, by, by))
		}
		c.add(s)
	}
}

// A hostCheck holds what warnOfRestrictionsLostForHosts knows about the earlier rules.
type hostCheck struct {
	shadowCheck
	rules   []Rule
	earlier scopeIndex
	byPath  scopeIndex // the rules that can lift a restriction for their hosts, indexed as if they had none
}

func (c *hostCheck) add(s *scope) {
	c.addAction(s)
	c.earlier.add(s)
	setsAccess := len(s.AllowClients) > 0 || s.ClientCertificate != "" || s.Auth != nil
	forwards := s.Action == "route" || s.Action == "files"
	if s.selectsOnlyByHost() && (setsAccess || forwards) {
		c.byPath.add(s.withHosts())
	}
}

// findLoss returns a host under which s loses a restriction, and the cause. The host is "" if there is none.
func (c *hostCheck) findLoss(s *scope) (x shadowedKey, host string) {
	if !s.RestrictsAccess() || !s.selectsPaths() {
		return x, ""
	}
	covering := c.earlier.covering(s)
	keys := slices.DeleteFunc(slices.Clone(s.keys), func(k ruleKey) bool {
		_, isShadowed := c.findCause(s, covering, k) // for all hosts, which other checks report
		return isShadowed
	})
	for _, host := range c.hostsToTry(s) {
		one := s.withHosts(host)
		before := c.earlier.covering(one)
		if host != "*" && exemptsHost(before) {
			continue
		}
		for _, k := range keys {
			x, _ = c.findCause(one, before, k)
			if by := &c.rules[x.by]; x.opensAccess && by.selectsOnlyByHost() && by.hasWiderPaths(s) {
				return x, host
			}
		}
	}
	return x, ""
}

// exemptsHost reports whether the rules for a host exempt it from later restrictions on purpose: they allow all clients
// on all paths, and have a route that selects no balancer. `quorate migrate` writes such rules for a virtual host to
// which the filters of WildFly's default host do not apply.
func exemptsHost(rules []*scope) bool {
	allowsAll := func(e *scope) bool {
		return e.selectsOnlyByHost() && !e.selectsPaths() && slices.Contains(e.AllowClients, "all")
	}
	onlyRoutes := func(e *scope) bool { return e.selectsOnlyByHost() && e.Action == "route" && e.Balancer == "" }
	return slices.ContainsFunc(rules, allowsAll) && slices.ContainsFunc(rules, onlyRoutes)
}

// hostsToTry returns hosts of s for which an earlier rule might take precedence.
func (c *hostCheck) hostsToTry(s *scope) []string {
	hosts := slices.Clone(s.hosts[:min(len(s.hosts), maxIndexedRules)])
	wildcards := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return h == "*" || !strings.ContainsAny(h, "*?") })
	if len(s.hosts) > 0 && len(wildcards) == 0 {
		return hosts
	}
	for _, e := range c.byPath.covering(s.withHosts()) {
		for _, host := range e.Hosts[:min(len(e.Hosts), maxHostsPerRule)] {
			if host = strings.ToLower(host); coversAll(wildcards, []string{host}, coversHost) {
				hosts = append(hosts, host)
			}
		}
	}
	return hosts
}

// maxHostsPerRule limits the hosts of an earlier rule that hostsToTry considers.
const maxHostsPerRule = 4

// withHosts returns a copy of s that is compared as if it had the given hosts. Its Rule is unchanged.
func (s *scope) withHosts(hosts ...string) *scope {
	other := *s
	other.hosts = hosts
	return &other
}

// selectsOnlyByHost reports whether r lists hosts, and applies to all of their clients.
func (r *Rule) selectsOnlyByHost() bool {
	return len(r.Hosts) > 0 && len(r.When) == 0 && len(r.Clients) == 0
}

// selectsPaths reports whether r matches only some paths.
func (r *Rule) selectsPaths() bool {
	return r.Path != "" || r.PathRegex != "" || !ruletext.Within("/", r.PathPrefix)
}

// hasWiderPaths reports whether r, which matches all paths of s, is about other paths too. A prefix that differs
// only by a final "/" or "*" is about the same path.
func (r *Rule) hasWiderPaths(s *scope) bool {
	if r.Path != "" || r.PathRegex != "" {
		return false
	}
	return !r.selectsPaths() || strings.TrimRight(r.PathPrefix, "/*") != strings.TrimRight(s.pathOrPrefix(), "/*")
}

// admitsMore reports whether r's value of a key lets a request pass that the value of the other rule denies.
func (r *Rule) admitsMore(other *Rule, key string) bool {
	switch key {
	case "action":
		return other.rejects() && !r.respondsLocally() && r.Action != "respond"
	case "allow_clients":
		return r.admitsMoreClients(other)
	case "client_certificate":
		return other.ClientCertificate == "required" && r.ClientCertificate != "required"
	case "auth":
		return other.requiresLogin() && !r.Auth.isAsStrictAs(other.Auth)
	}
	return false
}

func (r *Rule) admitsMoreClients(other *Rule) bool {
	if slices.Contains(other.AllowClients, "all") {
		return false
	}
	allowed := ruletext.ParseNetworks(other.AllowClients)
	return slices.ContainsFunc(ruletext.ParseNetworks(r.AllowClients), func(network netip.Prefix) bool {
		isMatched := len(other.Clients) == 0 || slices.ContainsFunc(other.Clients, network.Overlaps)
		return isMatched && !slices.ContainsFunc(allowed, func(outer netip.Prefix) bool { return containsNetwork(outer, network) })
	})
}

func containsNetwork(outer, inner netip.Prefix) bool {
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}

// isAsStrictAs reports whether the other admits every user that a admits.
func (a *RuleAuth) isAsStrictAs(other *RuleAuth) bool {
	hasSameSource := a.Type == other.Type && a.File == other.File && a.URL == other.URL
	return hasSameSource && coversAll(other.Users, a.Users, func(x, y string) bool { return x == y })
}
