package rules

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// ruleBalancers holds the balancers that rules name. The value lists the rules that reserve the
// balancer for some clients, and is empty if it is meant for everyone.
type ruleBalancers map[string][]*Rule

// newRuleBalancers indexes the rules by balancer. A balancer is meant for everyone if a rule selects it
// by path alone, or if it is defaultBalancer, which workers join unless they name another.
func newRuleBalancers(rules []Rule, defaultBalancer string) ruleBalancers {
	named, open := ruleBalancers{}, []string{fsm.Lower(defaultBalancer)}
	for i := range rules {
		r := &rules[i]
		if r.BalancerName == "" {
			continue
		}
		reserving := named[r.BalancerName]
		if r.TestsRequest() || len(r.Clients) > 0 {
			reserving = append(reserving, r)
		} else if len(r.Hosts)+len(r.Ports)+len(r.Methods)+len(r.Scheme) == 0 {
			open = append(open, r.BalancerName)
		}
		named[r.BalancerName] = reserving
	}
	for _, name := range open {
		if len(named[name]) > 0 {
			named[name] = nil
		}
	}
	return named
}

// Covers reports whether the rule matches some requests for a host and a path.
func (r *Rule) Covers(host, path string) bool {
	if !ruletext.Within(path, r.pathPrefix) || (r.Path != "" && r.Path != path) {
		return false
	}
	coversHost := !r.ListsHosts() || r.OtherHosts || r.ListsHost(host)
	return coversHost && (r.pathRegex == nil || r.pathRegex.MatchString(path))
}
