package whatif

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// tcpRules reports each new access rule that is meant for a TCP listener, to which no rule applies.
func tcpRules(c *Change) (list []finding) {
	listeners, before, after := c.Listeners, c.Before, c.After()
	for i, r := range after.Settings().Rules {
		if !restrictsAccess(r) {
			continue
		}
		at := slices.IndexFunc(listeners, func(l config.TrafficListener) bool { return l.IsTCP() && isMeantFor(&r, l, listeners, after) })
		isPredecessor := func(old fsm.Rule) bool { return restrictsAccess(old) && haveSameConditions(&old, &r) }
		if at < 0 || slices.ContainsFunc(before.Settings().Rules, isPredecessor) {
			continue
		}
		effect := fmt.Sprintf("%s does not restrict the TCP listener %s, because rules apply only to HTTP", ruleName(i), listeners[at].Address)
		remedy := "Set allowed_cidrs of that listener on every replica, and let the rule match only HTTP. To admit all clients, list 0.0.0.0/0 and ::/0"
		list = append(list, hazard(ruleName(i), effect, remedy))
	}
	return list
}

func restrictsAccess(r fsm.Rule) bool { return new(sharedsettings.RuleInFile(r)).RestrictsAccess() }

// isMeantFor reports whether r names only the port or the balancer of a TCP listener. A rule for
// all requests is meant for it too, unless the listener has its own access control.
func isMeantFor(r *fsm.Rule, l config.TrafficListener, all []config.TrafficListener, s *fsm.State) bool {
	if slices.Contains(r.Ports, portOf(l)) {
		return !slices.ContainsFunc(all, func(other config.TrafficListener) bool {
			return !other.IsTCP() && other.RulesPort.Or(portOf(other)) == portOf(l)
		})
	}
	namesBalancer := slices.ContainsFunc(r.When, func(c fsm.Condition) bool {
		return c.Field == ruletext.RegisteredBalancer && !c.Not && strings.EqualFold(c.Equals, l.Balancer)
	})
	if namesBalancer && !servesHTTP(s, fsm.Lower(l.Balancer)) {
		return true
	}
	isForAll := haveSameConditions(r, &fsm.Rule{}) && len(r.AllowClients) > 0
	hasAccessControl := l.AllowedCIDRs.Given || (l.TLS != nil && l.TLS.ClientAuth == "require")
	return isForAll && !hasAccessControl
}

func portOf(l config.TrafficListener) int {
	_, text, _ := net.SplitHostPort(l.Address)
	port, _ := strconv.Atoi(text)
	return port
}

func servesHTTP(s *fsm.State, balancer string) bool {
	return len(s.SitesOf(balancer)) > 0 || slices.ContainsFunc(s.Nodes(), func(n *fsm.Node) bool {
		return !n.Config.IsTCP() && s.BalancerOfWorker(n.Route) == balancer
	})
}

// haveSameConditions reports whether two rules match the same requests, apart from their clients.
func haveSameConditions(a, b *fsm.Rule) bool {
	hasSamePaths := a.Path == b.Path && a.PathRegex == b.PathRegex && strings.TrimSuffix(a.PathPrefix, "/") == strings.TrimSuffix(b.PathPrefix, "/")
	hasSameListeners := a.Scheme == b.Scheme && slices.Equal(a.Ports, b.Ports) && slices.Equal(a.Hosts, b.Hosts)
	return hasSamePaths && hasSameListeners && slices.Equal(a.Methods, b.Methods) && slices.Equal(a.When, b.When)
}
